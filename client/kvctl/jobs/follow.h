// Polls a job until it has ended, at any node and through short outages. The job continues even if
// kvctl is interrupted.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>

#include "client/change.h"
#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/jobs/progress.h"

namespace kvd::kvctl {

// The timeout of one poll. It allows for connecting to another continent, and keeps a frozen node
// from using up the command's timeout.
inline constexpr Duration kPollLimit = std::chrono::seconds(3);

inline constexpr Duration kJobInterval = std::chrono::milliseconds(250);

// Returns the status of the cluster, empty after an error, and adds its nodes to the session's
// endpoints. REQUIRES: the session is connected.
client::ClusterStatus DiscoverNodes(Session& session);

// kPollLimit, or what is left of the command's timeout if that is less.
[[nodiscard]] Duration PollTimeout(const Session& session);

class Stopwatch {
 public:
  [[nodiscard]] Duration Elapsed() const;

 private:
  std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
};

// Sleeps for `pause`, or for what is left of the command's time. This paces work; to wait for the
// cluster, use a Retrier.
void Rest(const Session& session, Duration pause);

// Polls a change of the cluster every `interval`. It gives up if no node is reachable for 10 s.
[[nodiscard]] Retrier JobRetrier(const Session& session, Duration interval = kJobInterval);

enum class ExpectedEnd : uint8_t { kDone, kAborted };

// Shows the progress of `job` until it ends. Fails with kDegraded if the command times out, or if
// the job is aborted unexpectedly. REQUIRES: the job has an id; the session is connected.
Result<> FollowJob(Session& session, client::Job job, ExpectedEnd expected = ExpectedEnd::kDone);

}  // namespace kvd::kvctl
