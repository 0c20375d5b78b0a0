#include "server/security/handshakes.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "common/check.h"
#include "server/security/tls_server.h"

namespace kvd::security {
namespace {

// The OpenSSL ex_data index of a connection's failure callback. Set once, before any connection.
int index_of_listener = -1;

thread_local OnHandshakeFailed next_listener;

// Detects a handshake that finishes without ALPN, after which gRPC silently closes the connection.
// ALPN is settled by the time of the client's Finished message.
bool EndsWithoutHttp2(const SSL* connection, int type, std::span<const uint8_t> message) {
  if (type != SSL3_RT_HANDSHAKE || message[0] != SSL3_MT_FINISHED) return false;
  const unsigned char* protocol = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(connection, &protocol, &size);
  return size == 0;
}

// Returns why the handshake fails, if `message` shows it: a fatal alert, bytes that are not TLS, or
// a Finished message without HTTP/2.
std::optional<std::string> WhyOver(const SSL* connection, bool is_ours, int type,
                                   std::span<const uint8_t> message) {
  if (type == SSL3_RT_HEADER && !is_ours) {
    const bool is_tls =
        message[0] >= SSL3_RT_CHANGE_CIPHER_SPEC && message[0] <= SSL3_RT_APPLICATION_DATA;
    return is_tls ? std::nullopt : std::optional("it does not speak TLS");
  }
  if (!is_ours && EndsWithoutHttp2(connection, type, message)) {
    return "it does not offer HTTP/2 (ALPN h2); connect with gRPC, and let a proxy in between "
           "offer it, too";
  }
  if (type != SSL3_RT_ALERT || message[0] != SSL3_AL_FATAL) return std::nullopt;
  const char* alert = SSL_alert_desc_string_long(message[1]);
  if (!is_ours) return std::string("it refuses this node: ") + alert;
  const auto verified = SSL_get_verify_result(connection);
  if (verified != X509_V_OK) return X509_verify_cert_error_string(verified);
  const char* error = ERR_reason_error_string(ERR_peek_last_error());
  return error != nullptr ? error : alert;
}

// OpenSSL's message callback, which reports failed handshakes. It runs even after the handshake, as
// it cannot safely remove itself. OpenSSL's info callback would suit better, but gRPC uses it.
void OnMessage(int is_ours, int /*version*/, int type, const void* data, size_t size,
               SSL* connection, void* /*unused*/) {
  auto* listener = static_cast<OnHandshakeFailed*>(SSL_get_ex_data(connection, index_of_listener));
  if (listener == nullptr || !*listener || size < 2) return;
  OnHandshakeFailed& on_failed = *listener;
  const std::span message(static_cast<const uint8_t*>(data), size);
  const auto why = WhyOver(connection, is_ours != 0, type, message);
  if (why) on_failed(*why);
  if (why || SSL_is_init_finished(connection) != 0) on_failed = nullptr;
}

// Installs OnMessage() on each new TLS context. Since OpenSSL 3.2, the callback cannot be installed
// on a connection while that connection is being created.
void OnNewContext(void* context, void* /*value*/, CRYPTO_EX_DATA* /*data*/, int /*index*/,
                  long /*unused*/, void* /*unused*/) {
  SSL_CTX_set_msg_callback(static_cast<SSL_CTX*>(context), &OnMessage);
  ForbidResumption(static_cast<SSL_CTX*>(context));
}

void OnNew(void* /*connection*/, void* /*value*/, CRYPTO_EX_DATA* data, int index, long /*unused*/,
           void* /*unused*/) {
  if (!next_listener) return;
  CRYPTO_set_ex_data(data, index, new OnHandshakeFailed(std::exchange(next_listener, nullptr)));
}

void OnFree(void* /*connection*/, void* value, CRYPTO_EX_DATA* /*data*/, int /*index*/,
            long /*unused*/, void* /*unused*/) {
  delete static_cast<OnHandshakeFailed*>(value);
}

}  // namespace

void EnableFollowingHandshakes() {
  static const bool kIsEnabled = [] {
    index_of_listener = SSL_get_ex_new_index(0, nullptr, &OnNew, nullptr, &OnFree);
    return index_of_listener >= 0 &&
           SSL_CTX_get_ex_new_index(0, nullptr, &OnNewContext, nullptr, nullptr) >= 0;
  }();
  KVD_CHECK(kIsEnabled, "OpenSSL has room for values of ours");
}

void FollowNextHandshake(OnHandshakeFailed on_failed) {
  next_listener = std::move(on_failed);
}

}  // namespace kvd::security
