// Following a job until it has ended. What answers may change meanwhile, and nobody may answer for
// a while; the job goes on by itself, also when kvctl is interrupted.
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

// One look while following, connecting to another continent included: a node that is frozen must
// not use up the whole time.
inline constexpr Duration kLookLimit = std::chrono::seconds(3);

// From one look at a job to the next.
inline constexpr Duration kJobInterval = std::chrono::milliseconds(250);

// What the cluster says of itself; empty if it does not. From now on the session asks any of its
// nodes: whoever answers now may stop before the command has ended.
// REQUIRES: the session is connected.
client::ClusterStatus LookAround(Session& session);

// What one look may take of the command's time.
[[nodiscard]] Duration LookTime(const Session& session);

// Time since it was made.
class Stopwatch {
 public:
  [[nodiscard]] Duration Elapsed() const;

 private:
  std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
};

// Sleeps for `pause`, or for what is left of the command's time.
void Rest(const Session& session, Duration pause);

// What a look that failed means for who goes on looking.
class Looking {
 public:
  void OnAnswer() { answer_timeout_.OnAnswer(); }

  // nullopt: look again. Else why there is no sense in it.
  Result<> OnError(const client::Error& error);

 private:
  Stopwatch stopwatch_;
  AnswerTimeout answer_timeout_;
};

enum class ExpectedEnd : uint8_t { kDone, kAborted };

// Shows the job, last seen as `job`, until it has ended or the command's time is over, whichever
// node answers. kDone if it ended as expected; kDegraded, reported, if it ended otherwise or not in
// time. REQUIRES: the job has a number; the session is connected.
Result<> FollowJob(Session& session, client::Job job, ExpectedEnd expected = ExpectedEnd::kDone);

}  // namespace kvd::kvctl
