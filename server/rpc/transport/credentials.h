// Secures this node's connections: plaintext, or TLS with the certificate that is current when a
// connection starts. A renewed certificate needs no restart and does not affect open connections.
//
// Nodes always authenticate each other, by certificates that name them (server/security/identity);
// clients have certificates too if the cluster asks for them.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/security/auth_context.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/refusal.h"
#include "server/rpc/transport/handover.h"
#include "server/security/certificates.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::rpc {

// The node names in the certificate that the other side of a connection has presented.
struct Proof {
  // nullopt without TLS, in which case the other side may claim any name.
  std::optional<std::vector<std::string>> nodes = std::nullopt;

  [[nodiscard]] bool IsOf(const std::string& node) const;
  [[nodiscard]] bool IsOfSome() const { return !nodes || !nodes->empty(); }
};

struct PortCredentials {
  std::shared_ptr<grpc::ServerCredentials> grpc;
  Handover* handover = nullptr;  // Matches TLS handshakes to connections. Null without TLS.
};

class Credentials {
 public:
  struct Tls {
    security::Certificates certificates;
    std::string uri_prefix;
    bool asks_clients = true;  // Require client certificates (mutual TLS).
  };

  // If `tls` is nullopt, all connections are plaintext.
  explicit Credentials(std::optional<Tls> tls = std::nullopt);
  ~Credentials();
  Credentials(const Credentials&) = delete;
  Credentials& operator=(const Credentials&) = delete;

  // Replaces the certificates for new connections. REQUIRES: has_tls().
  void Renew(security::Certificates certificates) ABSL_LOCKS_EXCLUDED(mu_);

  // Credentials for the client port and the peer port. REQUIRES: this object outlives the servers.
  [[nodiscard]] PortCredentials ForClients();
  [[nodiscard]] PortCredentials ForNodes();

  // Credentials for connecting to the node `name`, or to any node of the cluster if `name` is
  // empty. The server's certificate must name that node. The host name is not checked.
  [[nodiscard]] std::shared_ptr<grpc::ChannelCredentials> ToNode(const std::string& name) const
      ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] Proof ProofOf(const grpc::AuthContext& other_end) const;

  // Adds the expiry of the current certificate and of its authorities to the metrics in `page`.
  void AddTo(observability::MetricsPage& page) const ABSL_LOCKS_EXCLUDED(mu_);

  // Null without TLS.
  [[nodiscard]] std::shared_ptr<const security::Certificates> current() const
      ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool has_tls() const { return tls_; }

  [[nodiscard]] bool asks_clients() const { return tls_ && asks_clients_; }
  [[nodiscard]] const std::string& uri_prefix() const { return uri_prefix_; }

 private:
  class Port;

  [[nodiscard]] PortCredentials ForPort(bool asks);

  const bool tls_;
  const bool asks_clients_;
  const std::string uri_prefix_;
  std::vector<std::unique_ptr<Port>> ports_;
  mutable absl::Mutex mu_;
  std::shared_ptr<const security::Certificates> certificates_ ABSL_GUARDED_BY(mu_);
};

// The refusal for a caller whose certificate does not identify it as `as`, such as "node n2".
[[nodiscard]] Refusal NotCertified(const std::string& as);

[[nodiscard]] std::vector<std::string> UrisOf(const grpc::AuthContext& other_end);

// The certificate in PEM, which lives as long as `other_end`; empty if there is none.
[[nodiscard]] std::string_view CertificateOf(const grpc::AuthContext& other_end);

}  // namespace kvd::rpc
