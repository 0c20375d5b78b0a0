// Asks all nodes in parallel which keys and clients keep them busy.
//
// Threading: confined to one thread at a time.
#pragma once

#include <map>
#include <string>

#include "client/kvctl/cli/session.h"
#include "client/kvctl/status/cluster_activity.h"

namespace kvd::kvctl {

class ActivityPoller {
 public:
  explicit ActivityPoller(const Session& session) : session_(session) {}

  // Fails only if no node answers, with the error of the one that has told `status`.
  client::Result<ClusterActivity> Poll(const client::ClusterStatus& status);

 private:
  const Session& session_;
  std::map<std::string, Kept<client::Client>> clients_;  // By node.
};

}  // namespace kvd::kvctl
