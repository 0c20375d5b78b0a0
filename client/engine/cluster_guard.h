// Decides which connections a client may use: those that lead to its cluster, and to a node at
// kLowestLevel or above. Unary calls, pipelines and watches all send a Ping on a new connection,
// and send nothing else before this class has admitted the answer. The answer holds as long as the
// connection does, because channels are sealed (seal.h).
//
// The client's cluster is Options::cluster_id, or else the first one found at a given endpoint. A
// learned address never decides it. Without Options::cluster_id, the client follows a given
// endpoint to another id, as `kvd recover` or a new founding draws one, if both of these hold:
//  - No other given endpoint still leads to the old id. A background thread asks them.
//  - The endpoint has led to the old id, or is the only one, or the cluster has the same name.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "client/net/access.h"
#include "client/net/connection.h"
#include "client/result.h"

namespace kvd::client {

class ClusterGuard {
 public:
  // How long the other given endpoints have to show that the old cluster still exists.
  static constexpr Duration kSurveyLimit = std::chrono::milliseconds(1500);

  ClusterGuard(const Access& access, const Options& options);

  // Rises whenever the client's cluster changes. A connection may be used while this is the number
  // that Admit() returned for it.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  // Judges the node that answered `ping` at `endpoint`. Waits for the other endpoints until `until`
  // at most. Fails with NODE_JOINING, WRONG_CLUSTER or NODE_TOO_OLD, and with kUnreachable if a
  // learned address does not lead to the client's cluster.
  [[nodiscard]] Result<uint64_t> Admit(const Endpoint& endpoint, const v1::PingResponse& ping,
                                       Deadline until) ABSL_LOCKS_EXCLUDED(mu_);

  // Admit() for blocking callers, which marks the connection. A given node without a cluster may be
  // asked for its state, unless Options::cluster_id is set. It is checked again before each call.
  [[nodiscard]] std::optional<Error> Check(const Connection& at, const v1::PingResponse& ping,
                                           Deadline until) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool IsChecked(const Connection& at) const { return at.checked_in == generation(); }

  // Whether the client may be about to follow an endpoint to another id.
  [[nodiscard]] bool IsSurveying() const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Cluster {
    Uuid id;
    std::string name;  // Empty if it is not known.
  };

  // Returns the survey to wait for; an invalid future if the matter is decided.
  std::shared_future<void> Consider(const Endpoint& endpoint, const Cluster& found)
      ABSL_LOCKS_EXCLUDED(mu_);
  void Survey(const std::string& except, const Uuid& old_id, const Cluster& found)
      ABSL_LOCKS_EXCLUDED(mu_);
  void MoveTo(const Cluster& found) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool IsSurveyingLocked() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const Access access_;
  const bool is_pinned_;
  std::vector<Endpoint> given_;
  std::atomic<uint64_t> generation_ = 1;  // 0 marks a connection that is not admitted.

  mutable absl::Mutex mu_;
  std::optional<Cluster> cluster_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> led_to_it_ ABSL_GUARDED_BY(mu_);  // Names of given endpoints.
  std::shared_future<void> survey_ ABSL_GUARDED_BY(mu_);  // Last: its destructor waits.
};

// Pings the node at `at`.
[[nodiscard]] grpc::Status Identify(const Connection& at, grpc::ClientContext& context,
                                    Deadline deadline, v1::PingResponse& ping);

}  // namespace kvd::client
