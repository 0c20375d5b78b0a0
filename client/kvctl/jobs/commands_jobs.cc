// jobs, wait --job: the changes of the cluster that are in progress.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/commands.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/refresh.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using client::Admin;
using client::Job;

Result<uint64_t> JobNumber(const std::string& text) {
  const auto number = config::ParseNumber(text);
  if (!number.ok()) return UsageFailure("job " + Message(number.status()));
  return *number;
}

std::string Render(const Session& session, const std::vector<Job>& jobs) {
  return session.json() ? JobsJson(jobs) : JobsTable(jobs, session.settings().out_colour);
}

Result<> Follow(Session& session, Job job, ExpectedEnd expected) {
  session.LiftDefaultTimeout();
  return FollowJob(session, std::move(job), expected);
}

// The ids and states of the jobs, to detect a change between two polls.
std::string StatesOf(const std::vector<Job>& jobs) {
  std::string states;
  for (const Job& job : jobs)
    states += fmt::format("{} {};", job.id, client::JobStateName(job.state));
  return states;
}

Result<> WatchAll(Session& session) {
  Retrier retrier = JobRetrier(session);  // The display pauses, because it also reads keys.
  return RefreshUntilDone(session, kJobInterval, [&]() -> Frame {
    const auto jobs =
        Admin(session.cluster()).ListJobs(std::nullopt, {.timeout = PollTimeout(session)});
    if (!jobs.ok()) {
      const Result<> result = retrier.CheckRetryable(jobs.error());
      return {.result = result, .is_last = !result.ok()};
    }
    retrier.Reset();
    return {.page = Render(session, *jobs),
            .state = StatesOf(*jobs),
            .is_last = std::ranges::all_of(*jobs, &Job::has_ended)};
  });
}

Result<> ListAll(Session& session) {
  const auto jobs =
      Admin(session.cluster()).ListJobs(std::nullopt, {.timeout = session.TimeLeft()});
  if (!jobs.ok()) return jobs.error();
  return session.Print(Render(session, *jobs));
}

Result<> ShowOne(Session& session, uint64_t number, bool watch) {
  const auto jobs = Admin(session.cluster()).ListJobs(number, {.timeout = session.TimeLeft()});
  if (!jobs.ok()) return jobs.error();
  if (watch) return Follow(session, jobs->front(), ExpectedEnd::kDone);
  return session.Print(Render(session, *jobs));
}

Result<> ShowAborted(Session& session, const client::Result<Job>& job, bool watch) {
  if (!job.ok()) return job.error();
  if (watch && !job->has_ended()) return Follow(session, *job, ExpectedEnd::kAborted);
  if (session.json()) return session.Print(JobJson(*job));
  return session.PrintUnlessQuiet(JobLine(*job) + "\n");
}

Result<> Abort(Session& session, uint64_t number, bool watch) {
  const auto job = Admin(session.cluster()).AbortJob(number, {.timeout = session.TimeLeft()});
  return ShowAborted(session, job, watch);
}

// Runs `jobs --node`, which selects jobs by node name. This also finds a job that has no id yet
// because the node that it adds has not contacted the cluster.
Result<> OfNode(Session& session, const std::string& node, bool watch, bool abort) {
  const Admin admin(session.cluster());
  auto jobs = admin.ListJobs(std::nullopt, {.timeout = session.TimeLeft()});
  if (!jobs.ok()) return jobs.error();
  std::erase_if(
      *jobs, [&](const Job& job) { return std::ranges::find(job.nodes, node) == job.nodes.end(); });
  const auto running = std::ranges::find_if_not(*jobs, &Job::has_ended);
  if (jobs->empty() || (abort && running == jobs->end())) {
    return FromReason(Reason::kNotFound,
                      fmt::format("no job{} concerns a node {}", abort ? " under way" : "",
                                  config::InQuotes(node)),
                      {{"node", node}});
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

Result<> Jobs(Session& session, const CommandLine& line) {
  const bool watch = line.Has("watch");
  const bool abort = line.Has("abort");
  // --node is an option because the name of a node may look like a job id.
  if (const std::string* node = line.Value("node")) {
    if (!line.arguments.empty()) return UsageFailure("jobs: an ID or --node NODE, not both");
    KVD_RETURN_IF_ERROR(session.Connect());
    return OfNode(session, *node, watch, abort);
  }
  if (line.arguments.empty()) {
    if (abort) {
      return UsageFailure(
          "jobs: which one? kvctl jobs ID --abort, or kvctl jobs --node NODE --abort");
    }
    KVD_RETURN_IF_ERROR(session.Connect());
    return watch ? WatchAll(session) : ListAll(session);
  }
  KVD_ASSIGN_OR_RETURN(const uint64_t job, JobNumber(line.arguments[0]));
  KVD_RETURN_IF_ERROR(session.Connect());
  return abort ? Abort(session, job, watch) : ShowOne(session, job, watch);
}

}  // namespace

CommandSpec JobsCommand() {
  return {.name = "jobs",
          .run = Jobs,
          .usage = "[ID|--node NODE] [--watch] [--abort]",
          .text = "list the running and recent changes of the cluster",
          .more =
              "A job is a change of the cluster that takes time, such as adding a node. Give\n"
              "an ID to select one job, or --node to select the jobs of one node. The exit\n"
              "code is 3 if there is no such job.\n"
              "\n"
              "Aborting a job returns the cluster to its state before the job. A job that is\n"
              "still waiting for a new node to connect has no ID yet. To cancel it, use --node\n"
              "with --abort.",
          .examples = {"kvctl jobs", "kvctl jobs 1 --watch", "kvctl jobs 1 --abort",
                       "kvctl jobs --node n4 --abort"},
          .max_arguments = 1,
          .choices = "JOB",
          .options = {{"node", 0, "NODE", "", "select the jobs that involve this node"},
                      {"watch", 0, "", "", "show progress until the selected jobs have ended"},
                      {"abort", 0, "", "", "abort the job, and revert what it has done"}}};
}

Result<> WaitForJob(Session& session, const std::string& number) {
  KVD_ASSIGN_OR_RETURN(const uint64_t job, JobNumber(number));
  KVD_RETURN_IF_ERROR(session.Connect());
  return ShowOne(session, job, /*watch=*/true);
}

}  // namespace kvd::kvctl
