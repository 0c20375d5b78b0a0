// What `status` and `doctor` say about an operator's choices that leave the cluster healthy.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "client/answers.h"

namespace kvd::kvctl {

struct ClusterAdvice {
  std::string what;
  std::string meaning;
  std::string next;
};

// Whether `node` keeps the cluster at a lower feature level than others accept, and nobody has
// heard why. It then holds the upgrade or runs an older release.
[[nodiscard]] bool MayHoldUpgrade(const client::ClusterStatus& status,
                                  const client::NodeStatus& node);

// nullopt unless a node holds an upgrade open, or may do so.
[[nodiscard]] std::optional<ClusterAdvice> AdviceOnHeldUpgrade(const client::ClusterStatus& status);

// nullopt unless the cluster has the nodes for three replicas, and is set to keep fewer.
[[nodiscard]] std::optional<ClusterAdvice> AdviceOnFewReplicas(const client::ClusterStatus& status);

// The next step of a cluster that has fewer than three replicas.
[[nodiscard]] std::string HowToGetThreeReplicas(const client::ClusterStatus& status);

}  // namespace kvd::kvctl
