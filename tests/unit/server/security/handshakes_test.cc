// Two ends of a connection in memory: a server's, whose handshakes are followed, and a client's.

#include "server/security/handshakes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/authority.h"
#include "tests/support/files.h"

namespace kvd::security {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using Context = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;
using Connection = std::unique_ptr<SSL, decltype(&SSL_free)>;

std::vector<std::string> told;

// As gRPC's server does: it takes HTTP/2, and goes on if the client offers something else.
int ChooseHttp2(SSL*, const unsigned char** chosen, unsigned char* size, const unsigned char* in,
                unsigned int in_size, void*) {
  const std::string_view offered(reinterpret_cast<const char*>(in), in_size);
  const size_t at = offered.find("\2h2");
  if (at == std::string_view::npos) return SSL_TLSEXT_ERR_NOACK;
  *chosen = in + at + 1;
  *size = 2;
  return SSL_TLSEXT_ERR_OK;
}

class HandshakesTest : public ::testing::TestWithParam<int> {
 protected:
  static void SetUpTestSuite() { EnableFollowingHandshakes(); }

  HandshakesTest() {
    told.clear();
    authority_.Issue("node", "n1", "DNS:localhost");
    SSL_CTX_use_certificate_chain_file(server_.get(), authority_.certificate("n1").c_str());
    SSL_CTX_use_PrivateKey_file(server_.get(), authority_.key("n1").c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_set_alpn_select_cb(server_.get(), ChooseHttp2, nullptr);
    SSL_CTX_set_max_proto_version(server_.get(), GetParam());
  }

  // `offered`: names of protocols, each after its length. Whether both ends finish.
  bool Shake(std::string_view offered) {
    FollowNextHandshake([](const std::string& why) { told.push_back(why); });
    const Connection server(SSL_new(server_.get()), SSL_free);
    const Connection client(SSL_new(client_.get()), SSL_free);
    SSL_set_accept_state(server.get());
    SSL_set_connect_state(client.get());
    SSL_clear_options(client.get(), SSL_OP_NO_TICKET);  // The hooks have set it at this end too.
    if (session_ != nullptr) SSL_set_session(client.get(), session_.get());
    if (!offered.empty()) {
      SSL_set_alpn_protos(client.get(), reinterpret_cast<const unsigned char*>(offered.data()),
                          static_cast<unsigned int>(offered.size()));
    }
    BIO* servers_end = nullptr;
    BIO* clients_end = nullptr;
    BIO_new_bio_pair(&servers_end, 0, &clients_end, 0);
    SSL_set_bio(server.get(), servers_end, servers_end);
    SSL_set_bio(client.get(), clients_end, clients_end);
    for (int i = 0; i < 10; ++i) {
      SSL_do_handshake(client.get());
      SSL_do_handshake(server.get());
    }
    char byte = 0;
    EXPECT_LE(SSL_read(client.get(), &byte, 1), 0);  // Receives the tickets of TLS 1.3.
    session_.reset(SSL_get1_session(client.get()));
    was_resumed_ = SSL_session_reused(server.get()) != 0;
    // OpenSSL discards the session of a connection that was not shut down.
    for (SSL* end : {client.get(), server.get()}) SSL_set_shutdown(end, SSL_SENT_SHUTDOWN);
    return SSL_is_init_finished(client.get()) != 0 && SSL_is_init_finished(server.get()) != 0;
  }

  bool was_resumed_ = false;

 private:
  std::unique_ptr<SSL_SESSION, decltype(&SSL_SESSION_free)> session_{nullptr, SSL_SESSION_free};
  const testing::TempFolder folder_;
  const testing::Authority authority_{folder_.path()};
  const Context server_{SSL_CTX_new(TLS_server_method()), SSL_CTX_free};
  const Context client_{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
};

TEST_P(HandshakesTest, AClientThatOffersHttp2IsNotToldOf) {
  EXPECT_TRUE(Shake("\2h2"));
  EXPECT_TRUE(Shake("\10http/1.1\2h2"));
  EXPECT_THAT(told, IsEmpty());
}

TEST_P(HandshakesTest, AClientThatDoesNotOfferHttp2IsToldOfOnceWithWhatToDo) {
  EXPECT_TRUE(Shake(""));
  EXPECT_THAT(told, ElementsAre(HasSubstr("does not offer HTTP/2 (ALPN h2); connect with gRPC")));
  told.clear();
  EXPECT_TRUE(Shake("\10http/1.1"));
  EXPECT_THAT(told, ElementsAre(HasSubstr("does not offer HTTP/2")));
}

TEST_P(HandshakesTest, AClientThatOffersItsLastSessionGetsAFullHandshake) {
  ASSERT_TRUE(Shake("\2h2"));
  ASSERT_TRUE(Shake("\2h2"));
  EXPECT_FALSE(was_resumed_);
}

INSTANTIATE_TEST_SUITE_P(Versions, HandshakesTest,
                         ::testing::Values(TLS1_2_VERSION, TLS1_3_VERSION), [](const auto& tested) {
                           return tested.param == TLS1_2_VERSION ? "Tls12" : "Tls13";
                         });

}  // namespace
}  // namespace kvd::security
