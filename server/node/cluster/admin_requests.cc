#include "server/node/cluster/admin_requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/node/cluster/access_fence.h"
#include "server/node/cluster/admin_view.h"
#include "server/topology/decision.h"
#include "server/topology/job_progress.h"

namespace kvd::node {
namespace {

using topology::Topology;

// How long a request waits for fresh group reports.
constexpr Duration kForReports = std::chrono::milliseconds(100);

Refusal NotFound(std::string_view field, std::string value, std::string message) {
  return {.reason = Reason::kNotFound,
          .message = std::move(message),
          .metadata = {{std::string(field), std::move(value)}}};
}

Refusal NoSuchNode(const std::string& name, const Topology& topology) {
  return NotFound(
      "node", name,
      fmt::format("{} is no member of cluster {}", Quoted(name), topology.cluster_name));
}

Refusal NoSuchJob(topology::JobId job) {
  return NotFound("job", fmt::to_string(job.value), fmt::format("there is no job {}", job.value));
}

Refusal NoSuchPartition(PartitionId partition) {
  return NotFound("partition", fmt::to_string(partition.value),
                  fmt::format("there is no partition {}", partition.value));
}

// Makes up a NodeCard for a node that has not contacted the cluster. Never written to a topology.
topology::NodeCard PlaceholderCard(const std::string& name, const std::string& zone) {
  const std::string bytes = ByteWriter().U64(Hash64(name)).U64(Hash64(name + "'")).Take();
  return {.name = name,
          .uuid = *Uuid::FromBytes(bytes),
          .address = {},
          .peer_address = "unknown",
          .zone = zone};
}

// Returns the running join or replace job that already makes `change`, or nullptr. Repeated leave
// and remove requests are detected by topology::Decide() instead.
const topology::Job* FindArrival(const Change& change, const Topology& topology) {
  const std::string* name = NewcomerOf(change);
  const topology::Member* member = name != nullptr ? topology.FindName(*name) : nullptr;
  const topology::Job* job = member != nullptr ? topology.FindJobOf(member->id) : nullptr;
  if (job == nullptr || member->state != topology::MemberState::kJoining) return nullptr;
  const auto* replace = std::get_if<ReplaceNode>(&change);
  if (replace == nullptr) return job;
  const topology::Member* old = topology.FindName(replace->node);
  return old != nullptr && job->Concerns(old->id) ? job : nullptr;
}

// Returns the newest job if it has set the same number of replicas, or nullptr. Such a job can be
// done before a client has repeated its call.
const topology::Job* FindFinished(const Change& change, const Topology& topology) {
  const auto* set = std::get_if<SetReplicas>(&change);
  if (set == nullptr || topology.jobs.empty()) return nullptr;
  const topology::Job& job = topology.jobs.back();
  const bool is_same =
      job.kind == topology::JobKind::kReplication && job.replication_after == set->replicas;
  return is_same && job.state == topology::JobState::kDone ? &job : nullptr;
}

using Wanted = std::variant<topology::Command, Refusal>;

struct ToCommand {
  const Topology& topology;
  const std::set<NodeId>& silent;
  const std::string& asked_by;

  Wanted operator()(const JoinNode& join) const {
    return topology::AddMembers{.cards = {PlaceholderCard(join.node, join.zone)},
                                .asked_by = asked_by};
  }
  Wanted operator()(const LeaveNode& leave) const {
    const topology::Member* member = topology.FindName(leave.node);
    if (member == nullptr) return NoSuchNode(leave.node, topology);
    return topology::StartLeave{member->id, leave.accept_fewer_copies, asked_by};
  }
  Wanted operator()(const RemoveNode& remove) const {
    const topology::Member* member = topology.FindName(remove.node);
    if (member == nullptr) return NoSuchNode(remove.node, topology);
    if (!silent.contains(member->id) && topology.FindJobOf(member->id) == nullptr) {
      return Refusal{.reason = Reason::kUnsafeChange,
                     .message = fmt::format("{} is up: let it leave, so that it hands over what it "
                                            "has, or stop it first",
                                            remove.node),
                     .metadata = {{"node", remove.node}}};
    }
    return topology::StartRemove{member->id, remove.accept_fewer_copies, asked_by};
  }
  Wanted operator()(const ReplaceNode& replace) const {
    const topology::Member* old = topology.FindName(replace.node);
    if (old == nullptr) return NoSuchNode(replace.node, topology);
    return topology::StartReplace{old->id, PlaceholderCard(replace.by, replace.zone), asked_by};
  }
  Wanted operator()(const Rebalance&) const {
    return topology::StartRebalance{.asked_by = asked_by};
  }
  Wanted operator()(const SetReplicas& set) const {
    const auto is_silent = [this](const topology::Member& member) {
      return silent.contains(member.id);
    };
    const auto away = std::ranges::find_if(topology.members, is_silent);
    if (set.replicas < topology.replication && away != topology.members.end()) {
      return Refusal{
          .reason = Reason::kUnsafeChange,
          .message = fmt::format(
              "{} is silent, and fewer replicas might depend on it; start or remove it first",
              away->card.name),
          .metadata = {{"node", away->card.name}}};
    }
    return topology::StartReplication{set.replicas, set.accept_fewer_copies, asked_by};
  }
};

GroupView View(PartitionId partition, const AdminRequests::Known& known) {
  const auto obstacle = known.pass.obstacles.find(partition);
  const bool is_held = obstacle != known.pass.obstacles.end();
  return ViewOf(partition, known.topology, known.reports.Of(partition),
                is_held ? std::optional(obstacle->second) : std::nullopt);
}

Result FindGroups(const ListGroups& list, const AdminRequests::Known& known) {
  Groups groups;
  if (list.partition) {
    if (list.partition->value >= known.topology.partitions()) {
      return NoSuchPartition(*list.partition);
    }
    groups.groups.push_back(View(*list.partition, known));
    return groups;
  }
  for (uint32_t p = 0; p < known.topology.partitions(); ++p) {
    if (known.pass.obstacles.contains(PartitionId{p})) {
      groups.groups.push_back(View(PartitionId{p}, known));
    }
  }
  return groups;
}

Version VersionOfSetting(const Administer& asked, const Topology& topology) {
  if (std::holds_alternative<SetAccess>(asked.request)) return topology.access.revision;
  if (std::holds_alternative<SetStandby>(asked.request)) return topology.standbys.revision;
  return topology.epoch.value;
}

std::variant<Result, Topology> DecideSetting(const topology::Command& command,
                                             const Topology& topology) {
  auto decision = topology::Decide(topology, topology.epoch.value + 1, command);
  if (auto* next = std::get_if<Topology>(&decision)) return std::move(*next);
  return topology::Explain(std::get<topology::Rejection>(decision), topology);
}

// The asked node has checked the policy against that of `access_revision`.
std::variant<Result, Topology> DecideAccess(const SetAccess& set, uint32_t access_revision,
                                            const Topology& topology) {
  const topology::HeldAccess& held = topology.access;
  if (access_revision == 0) return AccessNeedsMutualTls();
  if (set.policy == held.policy) return Result(Written{.version = held.revision});
  if (set.if_revision != held.revision) {
    return Refusal{.reason = Reason::kJobConflict,
                   .message = fmt::format("somebody else has changed the access: it is at revision "
                                          "{}, not {}; see kvctl access show, and try again",
                                          held.revision, set.if_revision)};
  }
  if (access_revision != held.revision) return AccessChanged();
  return DecideSetting(topology::ChangeAccess{set.policy}, topology);
}

std::variant<Result, Topology> DecideStandby(const SetStandby& set, const Topology& topology) {
  const auto changed = topology::WithStandby(topology.standbys, set.standby);
  if (const auto* refusal = std::get_if<Refusal>(&changed)) return Result(*refusal);
  const auto& standbys = std::get<topology::Standbys>(changed);
  if (standbys == topology.standbys) return Result(Written{.version = standbys.revision});
  return DecideSetting(topology::ChangeStandbys{standbys}, topology);
}

std::variant<Result, Topology> DecideMaintenance(const SetMaintenance& set,
                                                 const AdminRequests::Known& known) {
  const Topology& topology = known.topology;
  const topology::Member* member = topology.FindName(set.node);
  if (member == nullptr) return NoSuchNode(set.node, topology);
  if (known.time == 0) {
    return Refusal{.reason = Reason::kOverloaded,
                   .message = "the cluster's time is not known yet; try again",
                   .retry_after = kForReports};
  }
  const auto ms = static_cast<UnixMillis>(set.duration / std::chrono::milliseconds(1));
  const topology::ChangeMaintenance change{member->id, ms == 0 ? 0 : known.time + ms};
  if (change.until == member->maintenance_until)
    return Result(Written{.version = topology.epoch.value});
  return DecideSetting(change, topology);
}

Refusal NoSuchZone(const std::string& zone, const Topology& topology) {
  std::set<std::string> zones;
  for (const topology::Member& member : topology.members) {
    if (!member.card.zone.empty()) zones.insert(Quoted(member.card.zone));
  }
  const std::string advice = zones.empty()
                                 ? "its nodes have no zones, so prefer a node"
                                 : fmt::format("its zones are {}", fmt::join(zones, ", "));
  return NotFound(
      "zone", zone,
      fmt::format("cluster {} has no zone {}; {}", topology.cluster_name, Quoted(zone), advice));
}

std::optional<Refusal> RefusePreference(const OwnerPreference& preference,
                                        const Topology& topology) {
  if (!preference.is_set()) return std::nullopt;
  bool is_leaving = false;
  for (const topology::Member& member : topology.members) {
    if (!preference.Matches(member.card)) continue;
    if (member.TakesReplicas()) return std::nullopt;
    is_leaving = true;
  }
  if (is_leaving) {
    return Refusal{.reason = Reason::kJobConflict,
                   .message = preference.ToString() +
                              " is leaving the cluster; prefer another, or see kvctl jobs"};
  }
  return preference.zone.empty() ? NoSuchNode(preference.node, topology)
                                 : NoSuchZone(preference.zone, topology);
}

std::variant<Result, Topology> DecidePreference(const SetPreference& set,
                                                const Topology& topology) {
  if (auto refusal = RefusePreference(set.preference, topology)) return *std::move(refusal);
  if (set.validate_only || set.preference == topology.preference) {
    return Result(Written{.version = topology.epoch.value});
  }
  return DecideSetting(topology::ChangePreference{set.preference}, topology);
}

}  // namespace

// A plan needs current partition sizes, and a listing of groups needs their current members. Both
// kinds of request therefore wait for the groups' leaders to report.
bool AdminRequests::Add(Ticket ticket, Administer asked, Instant now) {
  const bool needs_reports = std::holds_alternative<PlanChange>(asked.request) ||
                             std::holds_alternative<ListGroups>(asked.request);
  asks_.push_back({.ticket = ticket,
                   .asked = std::move(asked),
                   .due = needs_reports ? now + kForReports : now});
  return needs_reports;
}

std::optional<Topology> AdminRequests::Answer(const Known& known, const std::set<NodeId>& silent,
                                              const std::optional<std::string>& undecidable,
                                              Instant now) {
  while (!asks_.empty() && asks_.front().due <= now) {
    Ask ask = std::move(asks_.front());
    asks_.pop_front();
    Outcome outcome = Decide(ask.asked, known, silent, undecidable, now);
    if (auto* next = std::get_if<Topology>(&outcome)) {
      const auto* abort = std::get_if<AbortJob>(&ask.asked.request);
      const topology::JobId job = abort != nullptr ? abort->job : known.topology.next_job;
      deciding_ = Deciding{.ask = std::move(ask), .job = job};
      return std::move(*next);
    }
    answers_.emplace_back(ask.ticket, std::get<Result>(std::move(outcome)));
  }
  return std::nullopt;
}

void AdminRequests::OnWritten(const Known& known, Instant now) {
  if (!deciding_) return;
  const auto [ask, job] = *std::exchange(deciding_, std::nullopt);
  const Topology& topology = known.topology;
  answers_.emplace_back(ask.ticket,
                        ask.asked.is_setting()
                            ? Result(Written{.version = VersionOfSetting(ask.asked, topology)})
                            : OnlyJob(*topology.FindJob(job), known, now));
}

void AdminRequests::OnNotWritten() {
  if (deciding_) asks_.push_front(std::exchange(deciding_, std::nullopt)->ask);
}

// The change that was being written is retried too, because it may not have been committed.
void AdminRequests::OnDeposed() {
  if (deciding_) asks_.push_back(std::move(deciding_->ask));
  deciding_.reset();
  for (const Ask& ask : std::exchange(asks_, {})) answers_.emplace_back(ask.ticket, std::nullopt);
  awaited_ = {};
  watch_ = {};
}

void AdminRequests::WatchJobs(const Known& known, Instant now) {
  watch_.Retain(known.topology);
  for (const topology::Job& job : known.topology.jobs) {
    if (job.HasEnded()) continue;
    const auto progress = topology::ProgressOf(job, known.topology, known.reports, known.pass);
    watch_.Look(job.id, progress.bytes_left, now);
  }
}

std::optional<topology::StartReplace> AdminRequests::ReplacementBy(const topology::NodeCard& card,
                                                                   const Topology& topology,
                                                                   Instant now) {
  awaited_.Forget(topology, now);
  return awaited_.ReplacementBy(card, topology);
}

AdminRequests::Outcome AdminRequests::Decide(const Administer& asked, const Known& known,
                                             const std::set<NodeId>& silent,
                                             const std::optional<std::string>& undecidable,
                                             Instant now) {
  if (const auto* list = std::get_if<ListJobs>(&asked.request)) return List(*list, known, now);
  if (const auto* list = std::get_if<ListGroups>(&asked.request)) return FindGroups(*list, known);
  if (undecidable && undecidable->empty() && asked.is_setting()) {
    return Refusal{.reason = Reason::kOverloaded,
                   .message = "the cluster is being founded; try again",
                   .retry_after = kForReports};
  }
  if (undecidable) {
    return Refusal{
        .reason = Reason::kUnsafeChange,
        .message = undecidable->empty() ? "the cluster is being founded; try again" : *undecidable};
  }
  if (const auto* plan = std::get_if<PlanChange>(&asked.request)) {
    return MakePlan(plan->change, known, silent);
  }
  if (const auto* set = std::get_if<SetAccess>(&asked.request)) {
    return DecideAccess(*set, asked.access_revision, known.topology);
  }
  if (IsFenced(asked.access_revision, known.topology)) return AccessChanged();
  if (const auto* set = std::get_if<SetStandby>(&asked.request)) {
    return DecideStandby(*set, known.topology);
  }
  if (const auto* set = std::get_if<SetMaintenance>(&asked.request)) {
    return DecideMaintenance(*set, known);
  }
  if (const auto* set = std::get_if<SetPreference>(&asked.request)) {
    return DecidePreference(*set, known.topology);
  }
  if (const auto* abort = std::get_if<AbortJob>(&asked.request)) return Abort(*abort, known, now);
  return Start(std::get<StartChange>(asked.request), known, silent, now);
}

Result AdminRequests::List(const ListJobs& list, const Known& known, Instant now) {
  Jobs jobs;
  if (list.job) {
    const topology::Job* job = known.topology.FindJob(*list.job);
    if (job == nullptr) return NoSuchJob(*list.job);
    return OnlyJob(*job, known, now);
  }
  for (const topology::Job& job : known.topology.jobs) jobs.jobs.push_back(View(job, known, now));
  awaited_.Forget(known.topology, now);
  awaited_.List(jobs);
  return jobs;
}

Result AdminRequests::MakePlan(const Change& change, const Known& known,
                               const std::set<NodeId>& silent) const {
  const Topology& topology = known.topology;
  const auto wanted = std::visit(ToCommand{topology, silent, ""}, change);
  if (const auto* refusal = std::get_if<Refusal>(&wanted)) return *refusal;
  const auto& command = std::get<topology::Command>(wanted);
  const auto decision = topology::Decide(topology, topology.epoch.value + 1, command);
  const auto* no = std::get_if<topology::Rejection>(&decision);
  if (no != nullptr && no->why != topology::Rejection::Why::kNothingToDo) {
    return topology::Explain(*no, topology);
  }
  const auto* next = std::get_if<Topology>(&decision);
  const Topology& after = next != nullptr ? *next : topology;  // kNothingToDo: an empty plan.
  const auto sizes = known.reports.Sizes(topology.partitions());
  return ViewOf(topology::MakePlan(topology, after, sizes), topology, after, bytes_per_second_);
}

AdminRequests::Outcome AdminRequests::Start(const StartChange& start, const Known& known,
                                            const std::set<NodeId>& silent, Instant now) {
  const Topology& topology = known.topology;
  if (const topology::Job* job = FindArrival(start.change, topology)) {
    return OnlyJob(*job, known, now);
  }
  if (const topology::Job* job = FindFinished(start.change, topology)) {
    return OnlyJob(*job, known, now);
  }
  const auto wanted = std::visit(ToCommand{topology, silent, start.asked_by}, start.change);
  if (const auto* refusal = std::get_if<Refusal>(&wanted)) return *refusal;
  const auto& command = std::get<topology::Command>(wanted);
  auto decision = topology::Decide(topology, topology.epoch.value + 1, command);
  if (const auto* no = std::get_if<topology::Rejection>(&decision)) {
    if (no->why == topology::Rejection::Why::kAlreadyInProgress) {
      return OnlyJob(*topology.FindJob(*no->job), known, now);
    }
    return topology::Explain(*no, topology);
  }
  if (NewcomerOf(start.change) != nullptr) {
    awaited_.Forget(topology, now);
    return awaited_.Await(start, now);
  }
  return std::get<Topology>(std::move(decision));
}

AdminRequests::Outcome AdminRequests::Abort(const AbortJob& abort, const Known& known,
                                            Instant now) {
  const Topology& topology = known.topology;
  if (abort.job == topology::JobId{} && !abort.node.empty()) {
    awaited_.Forget(topology, now);
    return awaited_.Withdraw(abort.node, now);
  }
  const topology::Job* job = topology.FindJob(abort.job);
  if (job == nullptr) return NoSuchJob(abort.job);
  auto decision =
      topology::Decide(topology, topology.epoch.value + 1, topology::StartAbort{abort.job});
  if (const auto* no = std::get_if<topology::Rejection>(&decision)) {
    if (no->why == topology::Rejection::Why::kAlreadyInProgress) return OnlyJob(*job, known, now);
    return topology::Explain(*no, topology);
  }
  return std::get<Topology>(std::move(decision));
}

JobView AdminRequests::View(const topology::Job& job, const Known& known, Instant now) const {
  std::optional<topology::JobProgress> progress;
  if (!job.HasEnded()) {
    progress = topology::ProgressOf(job, known.topology, known.reports, known.pass);
  }
  return ViewOf(job, known.topology, progress, watch_.PaceOf(job.id, now));
}

Result AdminRequests::OnlyJob(const topology::Job& job, const Known& known, Instant now) const {
  return Jobs{.jobs = {View(job, known, now)}};
}

}  // namespace kvd::node
