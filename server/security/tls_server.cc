#include "server/security/tls_server.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "common/check.h"
#include "server/security/pem.h"

namespace kvd::security {

void FreeTls::operator()(SSL* connection) const {
  SSL_free(connection);
}

void FreeTls::operator()(SSL_CTX* context) const {
  SSL_CTX_free(context);
}

// Without the cache, the tickets that TLS 1.3 may still send refer to nothing.
void ForbidResumption(SSL_CTX* context) {
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
}

TlsServer::TlsServer(const Certificates& certificates, bool asks_clients)
    : context_(SSL_CTX_new(TLS_server_method())) {
  SSL_CTX* const context = context_.get();
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  ForbidResumption(context);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  const Chain chain = ReadChain(certificates.chain);
  const Key key(PEM_read_bio_PrivateKey(Reader(certificates.key).get(), nullptr, nullptr, nullptr));
  KVD_CHECK(SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
                SSL_CTX_use_PrivateKey(context, key.get()) == 1,
            "a certificate that was validated can be used");
  for (size_t i = 1; i < chain.size(); ++i) SSL_CTX_add1_chain_cert(context, chain[i].get());
  for (const Certificate& authority : ReadChain(certificates.authorities)) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
  }
  SSL_CTX_set_verify(context, asks_clients ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  ERR_clear_error();
}

TlsConnection TlsServer::Accept(int fd) const {
  TlsConnection connection(SSL_new(context_.get()));
  SSL_set_fd(connection.get(), fd);
  SSL_set_accept_state(connection.get());
  return connection;
}

std::optional<ClientCertificate> ClientCertificateOf(const SSL& connection,
                                                     std::string_view uri_prefix) {
  const Certificate certificate(SSL_get1_peer_certificate(&connection));
  if (certificate == nullptr) return std::nullopt;
  return AsClientCertificate(certificate, uri_prefix);
}

}  // namespace kvd::security
