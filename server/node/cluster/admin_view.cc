#include "server/node/cluster/admin_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "server/topology/decision.h"

namespace kvd::node {
namespace {

using topology::Topology;

uint32_t Thousandths(const ring::Ratio& ratio) {
  const uint64_t whole = std::max<uint64_t>(ratio.denominator, 1);
  return static_cast<uint32_t>((ratio.numerator * 1000 + whole - 1) / whole);
}

PlanView::Failure ViewOf(const topology::Exposure& exposure, const Topology& topology) {
  PlanView::Failure view{.name = {}, .lost = exposure.lost, .stopped = exposure.stopped};
  if (const auto* zone = std::get_if<topology::Zone>(&exposure.failure)) {
    view.name = zone->name;
    view.is_zone = true;
  } else {
    view.name = NameIn(topology, std::get<NodeId>(exposure.failure));
  }
  return view;
}

PlanView::Side ViewOf(const Topology& topology, const std::map<NodeId, ring::RingLoad>& loads,
                      const ring::Ratio& fullest,
                      const std::vector<topology::Exposure>& exposures) {
  PlanView::Side side{.fullest = Thousandths(fullest), .replication = topology.replication};
  for (const topology::Member& member : topology.members) {
    if (!member.TakesReplicas()) continue;
    const auto load = loads.find(member.id);
    PlanView::Share& share = side.shares.emplace_back();
    share.node = member.card.name;
    share.zone = member.card.zone;
    if (load == loads.end()) continue;
    share.replicas = load->second.replicas;
    share.owned = load->second.owned;
  }
  std::ranges::sort(side.shares, {}, &PlanView::Share::node);
  for (const topology::Exposure& exposure : exposures) {
    side.failures.push_back(ViewOf(exposure, topology));
  }
  return side;
}

Duration TimeFor(const topology::Plan& plan, uint64_t bytes_per_second) {
  constexpr uint64_t kLongestSeconds = uint64_t{365} * 24 * 3600;
  uint64_t most = 0;
  for (const auto& [node, bytes] : plan.bytes_to_take) most = std::max(most, bytes);
  const uint64_t rate = std::max<uint64_t>(bytes_per_second, 1);
  return std::chrono::seconds(std::min(most / rate + (most % rate != 0 ? 1 : 0), kLongestSeconds));
}

using Copy = GroupView::Copy;

// Returns the replicas in `report` by node id. Names would be ambiguous: a node that returns with
// an empty disk gets a new id, but keeps its name.
std::map<NodeId, Copy> CopiesIn(const topology::GroupReport& report, const Topology& topology) {
  const auto& learners = report.configuration.learners;
  std::map<NodeId, Copy> copies;
  for (const raft::ReplicaDescriptor& member : report.configuration.All()) {
    const bool learns = std::ranges::find(learners, member) != learners.end();
    const topology::MemberProgress* progress = report.Find(member.id);
    copies.insert_or_assign(member.node,
                            Copy{.node = NameIn(topology, member.node),
                                 .role = learns ? ReplicaRole::kLearner : ReplicaRole::kVoter,
                                 .active = report.IsActive(member.id),
                                 .behind = progress != nullptr ? progress->behind : 0});
  }
  return copies;
}

// Waiting does not end damage, because a node repairs itself only while no job runs.
std::string ReasonOfJob(const topology::Job& job, const topology::JobProgress::Waiting& waiting,
                        const Topology& topology) {
  std::string cause = Describe(waiting, topology);
  if (waiting.obstacle.why != topology::Obstacle::Why::kVoterDamaged) return cause;
  const bool can_abort = std::holds_alternative<Topology>(
      topology::Decide(topology, /*at=*/0, topology::StartAbort{job.id}));
  return fmt::format("{}; {}replace {}", cause, can_abort ? "abort the job, or " : "",
                     NameIn(topology, waiting.obstacle.node.value_or(NodeId{})));
}

JobStage StageOf(const topology::Job& job, bool is_stuck) {
  switch (job.state) {
    case topology::JobState::kRunning:
      return is_stuck ? JobStage::kWaiting : JobStage::kRunning;
    case topology::JobState::kAborting:
      return JobStage::kAborting;
    case topology::JobState::kDone:
      return JobStage::kDone;
    case topology::JobState::kAborted:
      return JobStage::kAborted;
  }
  return JobStage::kRunning;
}

}  // namespace

std::string NameIn(const Topology& topology, NodeId node) {
  if (const topology::Member* member = topology.Find(node)) return member->card.name;
  const auto removed = std::ranges::find(topology.removed, node, &topology::Removed::id);
  return removed != topology.removed.end() ? removed->name : fmt::format("node {}", node.value);
}

PlanView ViewOf(const topology::Plan& plan, const Topology& before, const Topology& after,
                uint64_t bytes_per_second) {
  PlanView view{
      .copies = plan.copies,
      .minimum_copies = plan.minimum_copies,
      .bytes = plan.bytes,
      .time = TimeFor(plan, bytes_per_second),
      .before = ViewOf(before, plan.loads_before, plan.fullest_before, plan.exposures_before),
      .after = ViewOf(after, plan.loads_after, plan.fullest_after, plan.exposures_after),
  };
  for (const topology::Transfer& transfer : plan.transfers) {
    view.transfers.push_back({.from = transfer.from ? NameIn(after, *transfer.from) : "",
                              .to = NameIn(after, transfer.to),
                              .copies = transfer.copies,
                              .bytes = transfer.bytes});
  }
  std::ranges::sort(view.transfers, {}, [](const PlanView::Transfer& transfer) {
    return std::pair(transfer.from, transfer.to);
  });
  return view;
}

GroupView ViewOf(PartitionId partition, const Topology& topology,
                 const topology::GroupReport* report,
                 const std::optional<topology::Obstacle>& obstacle) {
  GroupView view{.partition = partition};
  std::map<NodeId, Copy> there;
  if (report != nullptr) {
    view.owner = NameIn(topology, report->leader.node);
    view.bytes = report->bytes;
    view.keys = report->keys;
    there = CopiesIn(*report, topology);
  }
  if (obstacle) view.reason = Describe({partition, *obstacle}, topology);
  for (const raft::ReplicaDescriptor& desired : topology.ring[partition.value]) {
    auto found = there.extract(desired.node);
    Copy copy = found ? std::move(found.mapped())
                      : Copy{.node = NameIn(topology, desired.node), .role = ReplicaRole::kMissing};
    copy.desired = true;
    view.copies.push_back(std::move(copy));
  }
  for (auto& [node, copy] : there) view.copies.push_back(std::move(copy));
  return view;
}

JobView ViewOf(const topology::Job& job, const Topology& topology,
               const std::optional<topology::JobProgress>& progress, const JobWatch::Pace& pace) {
  JobView view{.id = job.id,
               .kind = job.kind,
               .asked_by = job.asked_by,
               .copies = job.copies_to_add,
               .bytes_per_second = pace.bytes_per_second,
               .age = pace.age,
               .replicas = job.replication_after,
               .started_at = job.started_at,
               .ended_at = job.ended_at};
  for (const NodeId node : job.nodes) view.nodes.push_back(NameIn(topology, node));
  if (progress) {
    view.copies = std::max(view.copies, progress->copies_left);
    view.copies_left = progress->copies_left;
    view.bytes_left = progress->bytes_left;
    view.bytes_done = pace.bytes_total - std::min(pace.bytes_total, progress->bytes_left);
    if (progress->waiting) view.reason = ReasonOfJob(job, *progress->waiting, topology);
    if (view.reason.empty()) view.left = pace.left;
  }
  view.stage = StageOf(job, !view.reason.empty());
  return view;
}

}  // namespace kvd::node
