// Polls a job until it has ended, at any node and through short outages. The job continues even if
// kvctl is interrupted.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>

#include "client/change.h"
#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/result.h"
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

// Sleeps for `pause`, or for what is left of the command's time.
void Rest(const Session& session, Duration pause);

// Decides whether to continue polling after an error.
class PollRetry {
 public:
  void OnAnswer() { answer_timeout_.OnAnswer(); }

  // Returns a failure if the error is permanent, or if no node was reachable for too long.
  Result<> OnError(const client::Error& error);

 private:
  Stopwatch stopwatch_;
  AnswerTimeout answer_timeout_;
};

enum class ExpectedEnd : uint8_t { kDone, kAborted };

// Shows the progress of `job` until it ends. Fails with kDegraded if the command times out, or if
// the job is aborted unexpectedly. REQUIRES: the job has an id; the session is connected.
Result<> FollowJob(Session& session, client::Job job, ExpectedEnd expected = ExpectedEnd::kDone);

}  // namespace kvd::kvctl
