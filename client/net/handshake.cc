#include "client/net/handshake.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>

#include "client/engine/nobody_answered.h"
#include "config/host_port.h"

namespace kvd::client {
namespace {

struct Free {
  void operator()(SSL_CTX* it) const { SSL_CTX_free(it); }
  void operator()(SSL* it) const { SSL_free(it); }
};

constexpr char kClosed[] = "connected, but it closes the connection: not kvd, or just stopping";
constexpr char kHttp[] =
    "speaks HTTP, like http_listen; clients use the address of a node, by default port 7400";

// A TLS connection made only to diagnose a failed handshake. It reads and writes the socket itself,
// because OpenSSL's socket I/O could raise SIGPIPE.
class Trial {
 public:
  Trial(const std::string& host, const std::optional<Tls>& tls)
      : given_certificate_(tls && !tls->cert_file.empty()), context_(SSL_CTX_new(TLS_method())) {
    SSL_CTX_set_client_cert_cb(context_.get(), &Trial::OnAskedForCertificate);
    if (tls) Use(*tls);
    ssl_.reset(SSL_new(context_.get()));
    SSL_set_app_data(ssl_.get(), this);
    SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    constexpr std::array<unsigned char, 3> kHttp2 = {2, 'h', '2'};
    SSL_set_alpn_protos(ssl_.get(), kHttp2.data(), kHttp2.size());
    if (!tls) return;
    SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER, nullptr);
    X509_VERIFY_PARAM* terms = SSL_get0_param(ssl_.get());
    if (X509_VERIFY_PARAM_set1_ip_asc(terms, host.c_str()) == 1) return;
    X509_VERIFY_PARAM_set1_host(terms, host.data(), host.size());
    SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
  }
  ~Trial() {
    if (fd_ >= 0) close(fd_);
    ERR_clear_error();
  }
  Trial(const Trial&) = delete;
  Trial& operator=(const Trial&) = delete;

  bool Connect(const std::string& target, Deadline deadline) {
    const auto at = config::HostPort::Parse(target.substr(target.find(':') + 1));
    if (!at.ok()) return false;
    const auto addresses = Resolve(*at, deadline);
    if (!addresses.ok()) return false;
    const machine::SocketAddress& address = addresses->front();
    fd_ = socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);  // NOLINT
    SetTimeout(std::chrono::seconds(1));
    const auto began = std::chrono::steady_clock::now();
    if (connect(fd_, reinterpret_cast<const sockaddr*>(&address.storage), address.length) != 0) {
      return false;
    }
    // This timeout applies to each of the few steps of the handshake.
    SetTimeout(std::chrono::milliseconds(200) + 2 * (std::chrono::steady_clock::now() - began));
    return true;
  }

  // Returns true if the handshake succeeded and the node then sent data. With TLS 1.3 the node
  // checks the client certificate last, so the handshake alone proves nothing.
  bool Shake() {
    char byte = 0;
    shaken_ = Carry([&] { return SSL_connect(ssl_.get()); });
    return shaken_ && Carry([&] { return SSL_read(ssl_.get(), &byte, 1); });
  }

  // Whether the node responded in TLS, even if with an alert.
  [[nodiscard]] bool SpeaksTls() const {
    const int reason = ERR_GET_REASON(ERR_peek_error());
    return shaken_ || asked_for_certificate_ || reason == SSL_R_CERTIFICATE_VERIFY_FAILED ||
           reason > SSL_AD_REASON_OFFSET;
  }

  // Whether the peer is a web server. A web server may still be waiting for the end of a request,
  // so if the peer has been silent, this sends an empty line to provoke a response.
  [[nodiscard]] bool SpeaksHttp() {
    constexpr std::string_view kEndOfRequest = "\r\n\r\n";
    if (heard_.empty()) {
      (void)send(fd_, kEndOfRequest.data(), kEndOfRequest.size(), MSG_NOSIGNAL);
      (void)Receive();
    }
    return heard_.starts_with("HTTP/");
  }

  [[nodiscard]] bool asked_for_certificate() const { return asked_for_certificate_; }

  [[nodiscard]] Trouble Explain(const std::string& host) const {
    const auto error = SSL_get_verify_result(ssl_.get());
    if (error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH) {
      return {
          fmt::format("has a certificate for another host than {}; dial it by a name that is in "
                      "the certificate",
                      host)};
    }
    if (error == X509_V_ERR_CERT_HAS_EXPIRED) return {kExpired};
    if (error != X509_V_OK) return {"has a certificate that the CA given (--cacert) did not sign"};
    if (!SpeaksTls()) return {ERR_peek_error() != 0 ? kPlaintext : kClosed};
    if (!pair_fits_) {
      return {.why =
                  "wants a client certificate, and the key given (--key) is of another one than "
                  "--cert",
              .not_authenticated = true};
    }
    if (asked_for_certificate_) {
      return {.why = "wants a client certificate; give one with --cert and --key",
              .not_authenticated = true};
    }
    if (!given_certificate_) return {kClosed};
    const X509* own = SSL_CTX_get0_certificate(context_.get());
    const bool expired = X509_cmp_current_time(X509_get0_notAfter(own)) < 0;
    return {.why = expired ? "wants a client certificate, and the one given (--cert) has expired"
                           : "does not accept the client certificate (--cert): is it of the "
                             "cluster's authority?",
            .not_authenticated = true};
  }

 private:
  void SetTimeout(Duration time) const {
    const auto us = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
    const timeval timeout{.tv_sec = us / 1'000'000, .tv_usec = us % 1'000'000};
    setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  }

  static int OnAskedForCertificate(SSL* ssl, X509** /*certificate*/, EVP_PKEY** /*key*/) {
    static_cast<Trial*>(SSL_get_app_data(ssl))->asked_for_certificate_ = true;
    return 0;  // No client certificate.
  }

  void Use(const Tls& tls) {
    if (tls.ca_file.empty()) {
      SSL_CTX_set_default_verify_paths(context_.get());
    } else {
      SSL_CTX_load_verify_file(context_.get(), tls.ca_file.c_str());
    }
    if (!given_certificate_) return;
    pair_fits_ =
        SSL_CTX_use_certificate_chain_file(context_.get(), tls.cert_file.c_str()) == 1 &&
        SSL_CTX_use_PrivateKey_file(context_.get(), tls.key_file.c_str(), SSL_FILETYPE_PEM) == 1;
    ERR_clear_error();
  }

  template <typename Step>
  bool Carry(Step step) {
    while (true) {
      const int result = step();
      Send();
      if (result > 0) return true;
      if (SSL_get_error(ssl_.get(), result) != SSL_ERROR_WANT_READ || !Receive()) return false;
    }
  }

  void Send() {
    char* bytes = nullptr;
    BIO* out = SSL_get_wbio(ssl_.get());
    const auto size = BIO_get_mem_data(out, &bytes);
    if (size > 0) (void)send(fd_, bytes, static_cast<size_t>(size), MSG_NOSIGNAL);
    (void)BIO_reset(out);
  }

  bool Receive() {
    std::array<char, 4096> bytes{};
    const ssize_t size = recv(fd_, bytes.data(), bytes.size(), 0);
    if (size > 0 && heard_.empty()) heard_.assign(bytes.data(), static_cast<size_t>(size));
    return size > 0 &&
           BIO_write(SSL_get_rbio(ssl_.get()), bytes.data(), static_cast<int>(size)) > 0;
  }

  const bool given_certificate_;
  const std::unique_ptr<SSL_CTX, Free> context_;
  std::unique_ptr<SSL, Free> ssl_;
  int fd_ = -1;
  std::string heard_;  // The first bytes received.
  bool pair_fits_ = true;
  bool shaken_ = false;
  bool asked_for_certificate_ = false;
};

}  // namespace

Trouble WhyNoHandshake(const std::string& target, const std::string& host,
                       const std::optional<Tls>& tls, Deadline deadline) {
  Trial trial(host, tls);
  if (!trial.Connect(target, deadline)) return {kClosed};
  if (trial.Shake() && tls) return {kClosed};
  if (!trial.SpeaksTls() && trial.SpeaksHttp()) return {kHttp};
  if (tls) return trial.Explain(host);
  if (!trial.SpeaksTls()) return {kClosed};
  return {trial.asked_for_certificate()
              ? "wants TLS, and a client certificate; give --cacert, --cert and --key"
              : "wants TLS; give the CA of the cluster with --cacert"};
}

bool IsUnexplained(const std::string& why) {
  return why == kClosed;
}

}  // namespace kvd::client
