// The two questions of `wait` and `rolling`: whether a node may stop now, and whether the cluster
// is ready. Each call looks at the cluster once, which takes a few seconds at most. The caller
// repeats it with the same object, which keeps its connections and the paths that it has tested.
//
// Threading: confined to the main thread; the calls run on threads of their own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/error.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/health/obstacle.h"
#include "client/kvctl/status/path_tester.h"

namespace kvd::kvctl {

// Use a new object for each wait, so that no evidence from before a restart counts after it.
class Readiness {
 public:
  // nullopt: the check has passed. An error means that no endpoint answered; see IsTransient().
  using Answer = client::Result<std::optional<Obstacle>>;

  // REQUIRES: session.Connect() has succeeded, and `session` outlives this object.
  explicit Readiness(Session& session);

  // Passes if every partition and the system group keep a majority of complete replicas without
  // `node`. A node that is down already passes on the same terms.
  [[nodiscard]] Answer CanStop(const std::string& node);

  // Passes if at least `nodes` members exist, and all members are up, steady and caught up. It does
  // not tell whether a node has restarted: see NodeLoad::uptime for that.
  [[nodiscard]] Answer IsReady(uint64_t nodes = 1);

 private:
  std::optional<Obstacle> Remember(std::optional<Obstacle> obstacle);

  Session& session_;
  PathTester paths_;
  std::optional<Obstacle> last_;
};

// The exit code is 12 for a temporary obstacle, 3 for an unknown node, 10 without a spare, and 2
// for settings with which the check cannot work.
[[nodiscard]] Failure FromObstacle(const Obstacle& obstacle);

}  // namespace kvd::kvctl
