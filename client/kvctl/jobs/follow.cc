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
    Retrier retrier = JobRetrier(session_);
    const Result<> ended = retrier.Await([this](Duration timeout) { return Poll(timeout); });
    if (ended.ok()) return End();
    line_.Finish();
    return retrier.ran_out_of_time() ? NotDone() : ended;
  }

 private:
  // The first poll shows the job as the caller has seen it.
  PollResult Poll(Duration timeout) {
    if (std::exchange(has_shown_job_, true)) {
      const auto jobs = admin_.ListJobs(job_.id, {.timeout = timeout});
      if (!jobs.ok()) return jobs.error();
      job_ = jobs->front();
    }
    const bool due = progress_.OnPoll(job_, stopwatch_.Elapsed());
    const Result<> printed = session_.json() && due ? session_.Print(JobJson(job_)) : Ok();
    if (!printed.ok()) return PollResult::Fail(printed.status());
    line_.Show(ProgressBar(job_, session_.console().err_columns()), JobLine(job_), due);
    const bool is_over = job_.has_ended() || job_.state == JobState::kUnknown;
    return is_over ? PollResult::Done() : PollResult::NotYet(NotDone());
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
  bool has_shown_job_ = false;
};

}  // namespace

client::ClusterStatus DiscoverNodes(Session& session) {
  const auto status = session.cluster().GetStatus({.timeout = PollTimeout(session)});
  if (!status.ok()) return {};
  session.Widen(*status);
  return *status;
}

Duration PollTimeout(const Session& session) {
  return CallTimeout(session, {.call_timeout = kPollLimit});
}

Duration Stopwatch::Elapsed() const {
  return std::chrono::steady_clock::now() - started_at_;
}

void Rest(const Session& session, Duration pause) {
  std::this_thread::sleep_for(std::min(pause, session.TimeLeft().value_or(pause)));
}

Retrier JobRetrier(const Session& session, Duration interval) {
  const RetryPolicy policy{
      .call_timeout = kPollLimit, .pause = interval, .max_unreachable = std::chrono::seconds(10)};
  const auto describe = [](const client::Error& error) {
    const bool is_unreachable = error.kind == client::ErrorKind::kUnreachable;
    return WithSuffix(FromError(error), is_unreachable ? "; what was begun goes on" : "");
  };
  return {session, policy, {.describe = describe}};
}

Result<> FollowJob(Session& session, client::Job job, ExpectedEnd expected) {
  DiscoverNodes(session);
  return Follower(session, std::move(job), expected).Run();
}

}  // namespace kvd::kvctl
