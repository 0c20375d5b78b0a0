// Decides which nodes a client may use: those of its cluster that are at kLowestLevel or above. It
// judges the answer to the Ping that every new connection begins with.
//
// The client's cluster is the pinned one, or else the first one found at a given endpoint. A
// learned address never decides it. Without a pinned id, the client follows a given endpoint to
// another id, as `kvd recover` or a new founding draws one, if both of these hold:
//  - No other given endpoint still leads to the old id. A survey asks them.
//  - The endpoint has led to the old id, or is the only one, or the cluster has the same name.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/engine/events.h"

namespace kvd::client {

struct KnownCluster {
  Uuid id;
  std::string name{};  // Empty if it is not known.
};

class ClusterGuard {
 public:
  ClusterGuard(std::optional<KnownCluster> cluster, bool is_pinned, size_t given_endpoints)
      : is_pinned_(is_pinned), given_endpoints_(given_endpoints), cluster_(std::move(cluster)) {}

  // Says whether the answer makes the client change its cluster.
  enum class Move : uint8_t { kStay, kAtOnce, kAfterSurvey };
  [[nodiscard]] Move Consider(const Endpoint& endpoint, const PingResult& ping) const;
  void MoveTo(const KnownCluster& found);

  // Returns why the node may not be used, or nullopt if it may.
  [[nodiscard]] std::optional<ConnectFailure> Judge(const Endpoint& endpoint,
                                                    const PingResult& ping);

  [[nodiscard]] bool IsOurs(const PingResult& ping) const {
    return cluster_ && ping.cluster_id == cluster_->id;
  }
  [[nodiscard]] bool is_pinned() const { return is_pinned_; }

 private:
  const bool is_pinned_;
  const size_t given_endpoints_;
  std::optional<KnownCluster> cluster_;
  std::set<std::string> led_to_it_;  // The names of the given endpoints that have led to it.
};

}  // namespace kvd::client
