// The server's side of TLS, for a port that does not use gRPC.
//
// Threading: immutable. A connection is confined to one thread, and may outlive its server.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "server/security/certificates.h"
#include "server/security/identity.h"

struct ssl_st;
struct ssl_ctx_st;

namespace kvd::security {

struct FreeTls {
  void operator()(ssl_st* connection) const;
  void operator()(ssl_ctx_st* context) const;
};
using TlsConnection = std::unique_ptr<ssl_st, FreeTls>;

// Makes every handshake a full one. A resumed session checks no certificate, so it would outlive
// the certificate's expiry and a change of the authorities.
void ForbidResumption(ssl_ctx_st* context);

class TlsServer {
 public:
  // `asks_clients`: a client may present a certificate, which must then be valid.
  // REQUIRES: ReadCertificates() has returned `certificates`.
  TlsServer(const Certificates& certificates, bool asks_clients);

  // The handshake happens when the connection is first read. `fd` stays the caller's.
  [[nodiscard]] TlsConnection Accept(int fd) const;

 private:
  std::unique_ptr<ssl_ctx_st, FreeTls> context_;
};

// nullopt if the client has presented no certificate.
[[nodiscard]] std::optional<ClientCertificate> ClientCertificateOf(const ssl_st& connection,
                                                                   std::string_view uri_prefix);

}  // namespace kvd::security
