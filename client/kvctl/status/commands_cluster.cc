#include "client/kvctl/status/commands_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/jobs/commands_jobs.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/refresh.h"
#include "client/kvctl/status/render_ring.h"
#include "client/kvctl/status/render_status.h"
#include "client/kvctl/term/layout.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kWaitInterval = std::chrono::milliseconds(100);

using JobList = std::vector<client::Job>;

constexpr Duration kWatchInterval = std::chrono::seconds(1);

// For what is shown beside what was asked for.
constexpr Duration kExtraLimit = std::chrono::seconds(1);

// Those under way; nullopt: nobody said.
std::optional<JobList> JobsOf(const Session& session, const client::Client& cluster) {
  const Duration limit = std::min(session.TimeLeft().value_or(kExtraLimit), kExtraLimit);
  auto jobs = client::Admin(cluster).ListJobs(std::nullopt, {.timeout = limit});
  if (!jobs.ok()) return std::nullopt;
  std::erase_if(*jobs, [](const client::Job& job) { return job.has_ended(); });
  return *std::move(jobs);
}

// What one more failure would do is worth a question once there is one.
std::optional<client::Ring> RingOf(const Session& session, const client::Client& cluster,
                                   const client::ClusterStatus& status) {
  if (JudgeHealth(status).state != Health::State::kDegraded) return std::nullopt;
  auto ring =
      cluster.GetRing({.timeout = std::min(session.TimeLeft().value_or(kExtraLimit), kExtraLimit)});
  if (!ring.ok()) return std::nullopt;
  return *std::move(ring);
}

Look Describe(Session& session, const client::ClusterStatus& status) {
  const client::Client& cluster = *session.Cluster();
  const auto under_way = JobsOf(session, cluster);
  const JobCount jobs = under_way ? JobCount(under_way->size()) : std::nullopt;
  const auto ring = RingOf(session, cluster, status);
  const Health health = JudgeHealth(status, ring ? &*ring : nullptr, under_way.value_or(JobList{}));
  Look look{.page = session.json() ? StatusJson(status, health, jobs)
                                   : RenderStatus(status, health, jobs,
                                                  session.settings().out_colour, session.columns()),
            .state = fmt::format("{} {}", HealthName(health.state), health.nodes_up)};
  if (health.state != Health::State::kHealthy) look.exit_code = ExitCode::kDegraded;
  return look;
}

Look LookAtStatus(Session& session) {
  const auto status = session.Cluster()->GetStatus({.timeout = LookTime(session)});
  return status.ok() ? Describe(session, *status) : Look{.error = status.error()};
}

// What groups consist of. Beside the ring, which any node knows, only the leader of the system
// group does: without it there is nothing to add.
std::vector<client::Group> GroupsOf(Session& session, std::optional<PartitionId> partition) {
  const Duration limit = std::min(session.TimeLeft().value_or(kExtraLimit), kExtraLimit);
  auto groups = client::Admin(*session.Cluster()).ListGroups(partition, {.timeout = limit});
  return groups.ok() ? *std::move(groups) : std::vector<client::Group>{};
}

// Why the wait is not over yet; nullopt: it is.
std::optional<Failure> NotReady(const client::ClusterStatus& status, uint64_t nodes) {
  const Health health = JudgeHealth(status);
  std::string why = fmt::format("{}/{} nodes up", health.nodes_up, status.nodes.size());
  if (health.state != Health::State::kHealthy) {
    for (const Problem& problem : health.problems) why += "; " + problem.message;
  } else if (health.nodes_up < nodes) {
    why += fmt::format(", {} wanted", nodes);
  } else if (status.settling) {
    why += "; just founded, some partitions still move to their owners";
  } else {
    return std::nullopt;
  }
  return Failure{.exit_code = ExitCode::kDegraded, .reason = "NOT_READY", .message = why};
}

ExitCode WaitUntilReady(Session& session, uint64_t nodes) {
  std::optional<Failure> last;
  while (true) {
    const auto status = session.Cluster()->GetStatus({.timeout = LookTime(session)});
    if (!status.ok()) {
      if (!IsPassing(status.error())) return session.Fail(status.error());
      // A look that was cut short by the end of the time says less than the one before it.
      if (!last || !session.IsOutOfTime()) last = FromError(status.error());
    } else if (auto not_ready = NotReady(*status, nodes)) {
      last = *std::move(not_ready);
    } else {
      return ExitCode::kDone;
    }
    if (session.IsOutOfTime()) {
      last->message =
          fmt::format("not ready after {}: {}",
                      config::FormatDuration(session.settings().client.timeout), last->message);
      return session.Fail(*last);
    }
    Rest(session, kWaitInterval);
  }
}

}  // namespace

ExitCode ShowStatus(Session& session, const CommandLine& line) {
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  if (line.Has("watch"))
    return Watch(session, kWatchInterval, [&] { return LookAtStatus(session); });
  const auto status = session.Cluster()->GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return session.Fail(status.error());
  const Look seen = Describe(session, *status);
  const ExitCode printed = session.PrintPage(seen.page);
  return printed != ExitCode::kDone ? printed : seen.exit_code;
}

ExitCode ShowRing(Session& session, const CommandLine& line) {
  std::optional<std::string> key;
  if (!line.arguments.empty()) {
    auto decoded = KeyOf(line.arguments[0], line);
    if (const auto* failure = std::get_if<Failure>(&decoded)) return session.Fail(*failure);
    key = std::get<std::string>(std::move(decoded));
    if (key->empty()) return session.Fail(UsageFailure("ring: the key is empty"));
  }
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;
  const auto ring = cluster->GetRing({.timeout = session.TimeLeft()});
  if (!ring.ok()) {
    const bool is_founding = ring.error().reason == Reason::kNodeJoining;
    if (is_founding && !key && !session.json()) ShowNodes(session, line);
    return session.Fail(ring.error());
  }

  const bool colour = session.settings().out_colour;
  if (key) {
    const auto groups = GroupsOf(session, ring->key_placement().PartitionOf(*key));
    const auto group = groups.empty() ? std::nullopt : std::optional(groups.front());
    return session.PrintPage(session.json() ? KeyPlaceJson(*ring, *key, group)
                                            : KeyPlace(*ring, *key, colour, group));
  }
  if (session.settings().output == Format::kTable)
    return session.PrintPage(RingTable(*ring, colour));
  const auto moving = GroupsOf(session, std::nullopt);
  return session.PrintPage(session.json() ? RingJson(*ring, moving)
                                          : RingPicture(*ring, colour, moving, session.columns()));
}

ExitCode ShowNodes(Session& session, const CommandLine& /*line*/) {
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;
  const auto status = cluster->GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return session.Fail(status.error());
  return session.PrintPage(
      session.json() ? NodesJson(*status)
                     : NodesTable(*status, session.settings().out_colour, session.columns()));
}

ExitCode Wait(Session& session, const CommandLine& line) {
  const std::string* job = line.Value("job");
  if (line.Has("ready") == (job != nullptr)) {
    return session.Fail(
        UsageFailure("wait: for what? kvctl wait --ready [--nodes N], or kvctl wait --job ID"));
  }
  if (job != nullptr) return WaitForJob(session, *job);
  uint64_t nodes = 1;
  if (const std::string* text = line.Value("nodes")) {
    const auto number = config::ParseNumber(*text);
    if (!number.ok()) return session.Fail(UsageFailure("--nodes: " + Message(number.status())));
    nodes = *number;
  }
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  return WaitUntilReady(session, nodes);
}

}  // namespace kvd::kvctl
