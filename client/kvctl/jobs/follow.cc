#include "client/kvctl/jobs/follow.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/cli/live_line.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using client::Job;
using client::JobState;

std::string DetachedText(const Session& session, const Job& job) {
  // On a terminal the cursor is at the end of the progress line, so begin a new line.
  return fmt::format("{}kvctl: detached; the job goes on: kvctl jobs {}\n",
                     session.settings().animated ? "\n" : "", job.id);
}

class Follower {
 public:
  Follower(Session& session, Job job, ExpectedEnd expected)
      : session_(session),
        admin_(session.cluster()),
        job_(std::move(job)),
        expected_(expected),
        line_(session) {}

  Result<> Run() {
    const LastWords words(DetachedText(session_, job_));
    while (true) {
      const bool due = progress_.OnPoll(job_, stopwatch_.Elapsed());
      if (session_.json() && due) KVD_RETURN_IF_ERROR(session_.Print(JobJson(job_)));
      line_.Show(ProgressBar(job_, session_.console().err_columns()), JobLine(job_), due);
      if (job_.has_ended() || job_.state == JobState::kUnknown) return End();
      if (Result<> polled = PollAgain(); !polled.ok()) {
        line_.Finish();
        return polled;
      }
    }
  }

 private:
  // Polls until a node answers, the command times out, or an error is permanent.
  Result<> PollAgain() {
    while (true) {
      if (session_.IsOutOfTime()) return NotDone();
      Rest(session_, kJobInterval);
      const auto jobs = admin_.ListJobs(job_.id, {.timeout = PollTimeout(session_)});
      if (jobs.ok()) {
        retry_.OnAnswer();
        job_ = jobs->front();
        return Ok();
      }
      KVD_RETURN_IF_ERROR(retry_.OnError(jobs.error()));
    }
  }

  Result<> End() {
    line_.Finish();
    if (job_.state == JobState::kUnknown) {
      return Failure{.exit_code = ExitCode::kError,
                     .reason = "UNKNOWN_STATE",
                     .message = fmt::format("{} is in a state this kvctl does not know; a "
                                            "newer kvctl does",
                                            JobTitle(job_)),
                     .metadata = Metadata()};
    }
    const bool aborted = job_.state == JobState::kAborted;
    if (aborted && expected_ == ExpectedEnd::kDone) return Aborted();
    if (session_.json() || session_.settings().quiet) return Ok();
    std::string text = aborted ? "aborted" : "done";
    if (progress_.age() > Duration::zero()) text += " in " + FormatAge(progress_.age());
    return session_.Print(text + "\n");
  }

  [[nodiscard]] Failure Aborted() const {
    std::string message = JobTitle(job_) + " aborted";
    if (const auto& forward = progress_.forward()) {
      message +=
          fmt::format(" at {} of {}", forward->copies_done(), Plural(forward->copies, "replica"));
    }
    return {.exit_code = ExitCode::kDegraded,
            .reason = "JOB_ABORTED",
            .message = std::move(message),
            .metadata = Metadata()};
  }

  [[nodiscard]] Failure NotDone() const {
    return {.exit_code = ExitCode::kDegraded,
            .reason = "NOT_DONE",
            .message = fmt::format("not done after {}, it goes on: {}",
                                   config::FormatDuration(session_.settings().client.timeout),
                                   JobLine(job_)),
            .metadata = Metadata()};
  }

  [[nodiscard]] std::map<std::string, std::string> Metadata() const {
    return {{"job", std::to_string(job_.id)}};
  }

  Session& session_;
  const client::Admin admin_;
  Job job_;  // As last seen.
  const ExpectedEnd expected_;
  LiveLine line_;
  Stopwatch stopwatch_;
  JobTracker progress_;
  PollRetry retry_;
};

}  // namespace

client::ClusterStatus DiscoverNodes(Session& session) {
  const auto status = session.cluster().GetStatus({.timeout = PollTimeout(session)});
  if (!status.ok()) return {};
  session.Widen(*status);
  return *status;
}

Duration PollTimeout(const Session& session) {
  return std::min(session.TimeLeft().value_or(kPollLimit), kPollLimit);
}

Duration Stopwatch::Elapsed() const {
  return std::chrono::steady_clock::now() - started_at_;
}

void Rest(const Session& session, Duration pause) {
  std::this_thread::sleep_for(std::min(pause, session.TimeLeft().value_or(pause)));
}

Result<> PollRetry::OnError(const client::Error& error) {
  if (!IsTransient(error)) return error;
  if (error.kind != client::ErrorKind::kUnreachable) {
    answer_timeout_.OnAnswer();
    return Ok();
  }
  if (!answer_timeout_.OnSilence(stopwatch_.Elapsed())) return Ok();
  return WithSuffix(FromError(error), "; what was begun goes on");
}

Result<> FollowJob(Session& session, client::Job job, ExpectedEnd expected) {
  DiscoverNodes(session);
  return Follower(session, std::move(job), expected).Run();
}

}  // namespace kvd::kvctl
