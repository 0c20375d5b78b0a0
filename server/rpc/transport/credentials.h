// How this node's connections are secured: not at all, or by TLS with the certificate that is in
// force when a connection begins. A new one changes no connection that is open, and needs no
// restart.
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

// Which nodes whoever is at the other end of a connection can prove to be.
struct Proof {
  std::optional<std::vector<std::string>> nodes = std::nullopt;  // nullopt: without TLS, anybody.

  [[nodiscard]] bool IsOf(const std::string& node) const;
  [[nodiscard]] bool IsOfSome() const { return !nodes || !nodes->empty(); }
};

// How one port is secured.
struct PortCredentials {
  std::shared_ptr<grpc::ServerCredentials> grpc;
  Handover* handover = nullptr;  // Null without TLS.
};

class Credentials {
 public:
  struct Tls {
    security::Certificates certificates;
    std::string uri_prefix;
    bool asks_clients = true;  // For a certificate: mutual TLS.
  };

  // Plaintext without `tls`.
  explicit Credentials(std::optional<Tls> tls = std::nullopt);
  ~Credentials();
  Credentials(const Credentials&) = delete;
  Credentials& operator=(const Credentials&) = delete;

  // For connections that begin from now on. REQUIRES: there is TLS.
  void Renew(security::Certificates certificates) ABSL_LOCKS_EXCLUDED(mu_);

  // Of the two ports. REQUIRES: this object outlives their servers.
  [[nodiscard]] PortCredentials ForClients();
  [[nodiscard]] PortCredentials ForNodes();

  // To connect to the node `name`, or to any node of the cluster if it is empty: whoever is there
  // and has no certificate that says so is not spoken to. The host it is dialled at does not
  // matter.
  [[nodiscard]] std::shared_ptr<grpc::ChannelCredentials> ToNode(const std::string& name) const
      ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] Proof ProofOf(const grpc::AuthContext& other_end) const;

  // When what is in force expires.
  void AddTo(observability::MetricsPage& page) const ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool has_tls() const { return tls_; }

  // Clients have to prove who they are.
  [[nodiscard]] bool asks_clients() const { return tls_ && asks_clients_; }
  [[nodiscard]] const std::string& uri_prefix() const { return uri_prefix_; }

 private:
  class Port;

  [[nodiscard]] std::shared_ptr<const security::Certificates> current() const
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] PortCredentials ForPort(bool asks);

  const bool tls_;
  const bool asks_clients_;
  const std::string uri_prefix_;
  std::vector<std::unique_ptr<Port>> ports_;
  mutable absl::Mutex mu_;
  std::shared_ptr<const security::Certificates> certificates_ ABSL_GUARDED_BY(mu_);
};

// What is said to whoever cannot prove to be what it says: "node n2", "a node".
[[nodiscard]] Refusal NotCertified(const std::string& as);

// The URIs in the certificate of whoever is at the other end.
[[nodiscard]] std::vector<std::string> UrisOf(const grpc::AuthContext& other_end);

}  // namespace kvd::rpc
