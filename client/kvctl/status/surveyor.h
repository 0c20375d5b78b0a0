// Collects the Survey of a cluster. It asks the nodes that seem down at their client addresses, all
// at once. It then asks the other nodes too, if they may know more than the one that answered.
//
// Threading: confined to the main thread; the calls run on threads of their own.
#pragma once

#include <vector>

#include "client/answers.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/health/health.h"
#include "client/kvctl/jobs/follow.h"
#include "common/clock.h"

namespace kvd::kvctl {

// Of a healthy cluster only the jobs are fetched, unless `scope` is kDoctor.
// Each of the two rounds of calls takes at most `limit`, and what is left of the command's timeout.
// If links are just opening or owners changing, it first waits up to a second for a newer status.
[[nodiscard]] Survey TakeSurvey(Session& session, client::ClusterStatus status, CheckScope scope,
                                Duration limit);

// Pings the address of each of `probes`, all at once.
void PingAll(const Session& session, Duration limit, std::vector<Probe>& probes);

}  // namespace kvd::kvctl
