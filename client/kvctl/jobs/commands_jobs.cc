#include "client/kvctl/jobs/commands_jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/refresh.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using client::Admin;
using client::Job;

std::variant<uint64_t, Failure> JobNumber(const std::string& text) {
  const auto number = config::ParseNumber(text);
  if (!number.ok()) return UsageFailure("job " + Message(number.status()));
  return *number;
}

std::string Render(const Session& session, const std::vector<Job>& jobs) {
  return session.json() ? JobsJson(jobs) : JobsTable(jobs, session.settings().out_colour);
}

ExitCode Follow(Session& session, Job job, ExpectedEnd expected) {
  session.LiftDefaultTimeout();
  return FollowJob(session, std::move(job), expected);
}

// Which jobs there are, and how each is.
std::string StatesOf(const std::vector<Job>& jobs) {
  std::string states;
  for (const Job& job : jobs)
    states += fmt::format("{} {};", job.id, client::JobStateName(job.state));
  return states;
}

// The list, until nothing is under way.
ExitCode WatchAll(Session& session) {
  Looking looking;
  return Watch(session, kJobInterval, [&]() -> Look {
    const auto jobs =
        Admin(*session.Cluster()).ListJobs(std::nullopt, {.timeout = LookTime(session)});
    if (!jobs.ok()) {
      const auto failure = looking.OnError(jobs.error());
      if (!failure) return {};
      return {.exit_code = session.Fail(*failure), .is_last = true};
    }
    looking.OnAnswer();
    return {.page = Render(session, *jobs),
            .state = StatesOf(*jobs),
            .is_last = std::ranges::all_of(*jobs, &Job::has_ended)};
  });
}

ExitCode ListAll(Session& session) {
  const auto jobs =
      Admin(*session.Cluster()).ListJobs(std::nullopt, {.timeout = session.TimeLeft()});
  if (!jobs.ok()) return session.Fail(jobs.error());
  return session.Print(Render(session, *jobs));
}

ExitCode ShowOne(Session& session, uint64_t number, bool watch) {
  const auto jobs = Admin(*session.Cluster()).ListJobs(number, {.timeout = session.TimeLeft()});
  if (!jobs.ok()) return session.Fail(jobs.error());
  if (watch) return Follow(session, jobs->front(), ExpectedEnd::kDone);
  return session.Print(Render(session, *jobs));
}

ExitCode ShowAborted(Session& session, const client::Result<Job>& job, bool watch) {
  if (!job.ok()) return session.Fail(job.error());
  if (watch && !job->has_ended()) return Follow(session, *job, ExpectedEnd::kAborted);
  if (session.json()) return session.Print(JobJson(*job));
  return session.settings().quiet ? ExitCode::kDone : session.Print(JobLine(*job) + "\n");
}

ExitCode Abort(Session& session, uint64_t number, bool watch) {
  const auto job = Admin(*session.Cluster()).AbortJob(number, {.timeout = session.TimeLeft()});
  return ShowAborted(session, job, watch);
}

// What concerns a node is found by its name: until it has called in there is no number.
ExitCode OfNode(Session& session, const std::string& node, bool watch, bool abort) {
  const Admin admin(*session.Cluster());
  auto jobs = admin.ListJobs(std::nullopt, {.timeout = session.TimeLeft()});
  if (!jobs.ok()) return session.Fail(jobs.error());
  std::erase_if(
      *jobs, [&](const Job& job) { return std::ranges::find(job.nodes, node) == job.nodes.end(); });
  const auto running = std::ranges::find_if_not(*jobs, &Job::has_ended);
  if (jobs->empty() || (abort && running == jobs->end())) {
    return session.Fail({.exit_code = ExitCode::kNotFound,
                         .reason = "NOT_FOUND",
                         .message = fmt::format("no job{} concerns a node {}",
                                                abort ? " under way" : "", config::InQuotes(node)),
                         .metadata = {{"node", node}}});
  }
  const bool has_begun = running != jobs->end() && running->id != 0;
  if (abort && has_begun) return Abort(session, running->id, watch);
  if (abort) {
    const auto withdrawn = admin.Withdraw(running->nodes.back(), {.timeout = session.TimeLeft()});
    return ShowAborted(session, withdrawn, watch);
  }
  if (watch && has_begun) return Follow(session, *running, ExpectedEnd::kDone);
  return session.Print(Render(session, *jobs));
}

}  // namespace

ExitCode Jobs(Session& session, const CommandLine& line) {
  const bool watch = line.Has("watch");
  const bool abort = line.Has("abort");
  // A node may be called 4, as a job is.
  if (const std::string* node = line.Value("node")) {
    if (!line.arguments.empty()) {
      return session.Fail(UsageFailure("jobs: an ID or --node NODE, not both"));
    }
    return session.Cluster() == nullptr ? ExitCode::kUsage : OfNode(session, *node, watch, abort);
  }
  if (line.arguments.empty()) {
    if (abort) {
      return session.Fail(UsageFailure(
          "jobs: which one? kvctl jobs ID --abort, or kvctl jobs --node NODE --abort"));
    }
    if (session.Cluster() == nullptr) return ExitCode::kUsage;
    return watch ? WatchAll(session) : ListAll(session);
  }
  const auto number = JobNumber(line.arguments[0]);
  if (const auto* failure = std::get_if<Failure>(&number)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  const auto job = std::get<uint64_t>(number);
  return abort ? Abort(session, job, watch) : ShowOne(session, job, watch);
}

ExitCode WaitForJob(Session& session, const std::string& number) {
  const auto job = JobNumber(number);
  if (const auto* failure = std::get_if<Failure>(&job)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  return ShowOne(session, std::get<uint64_t>(job), /*watch=*/true);
}

}  // namespace kvd::kvctl
