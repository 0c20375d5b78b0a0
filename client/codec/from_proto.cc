#include "client/codec/from_proto.h"

#include <algorithm>
#include <bit>
#include <chrono>

#include "common/standby_message.h"
#include "kvd/v1/admin.pb.h"
#include "kvd/v1/cluster.pb.h"
#include "kvd/v1/kv.pb.h"

namespace kvd::client {
namespace {

using std::chrono::milliseconds;

// The protocol's enums count from 1, in the order of the library's, which end with kUnknown.
template <typename Enum>
constexpr Enum EnumOf(int number) {
  const bool is_known = number >= 1 && number <= static_cast<int>(Enum::kUnknown);
  return is_known ? static_cast<Enum>(number - 1) : Enum::kUnknown;
}
static_assert(EnumOf<NodeState>(v1::NodeState_MAX) == NodeState::kDraining);
static_assert(EnumOf<JobState>(v1::JobState_MAX) == JobState::kAborted);
static_assert(EnumOf<Group::Role>(v1::Group::Role_MAX) == Group::Role::kMissing);
static_assert(EnumOf<Verification::State>(v1::VerifyPartitionResponse::State_MAX) ==
              Verification::State::kUnreachable);

Duration FromMilliseconds(uint64_t count) {
  // Caps the value at 250 years, so that a bogus one cannot overflow a Duration.
  constexpr uint64_t kMost = 1000ULL * 365 * 24 * 3600 * 1000 / 4;
  return milliseconds(static_cast<int64_t>(std::min(count, kMost)));
}

std::optional<Traffic> TrafficFromProto(const v1::GetStatusResponse& response) {
  if (!response.has_traffic()) return std::nullopt;
  const v1::Traffic& traffic = response.traffic();
  return Traffic{.reads = {traffic.reads().begin(), traffic.reads().end()},
                 .writes = {traffic.writes().begin(), traffic.writes().end()}};
}

std::vector<PartitionId> PartitionIdsOf(const google::protobuf::RepeatedField<uint32_t>& numbers) {
  std::vector<PartitionId> partitions;
  for (const uint32_t number : numbers) partitions.push_back(PartitionId{number});
  return partitions;
}

NodeStatus NodeFromProto(const v1::NodeStatus& node) {
  NodeStatus status{
      .name = node.name(),
      .uuid = Uuid::FromBytes(node.uuid()),
      .address = node.address(),
      .peer_address = node.peer_address(),
      .zone = node.zone(),
      .state = EnumOf<NodeState>(node.state()),
      .silent = FromMilliseconds(node.silent_ms()),
      .silent_reason = node.silent_reason(),
      .owned = node.owned(),
      .replicas = node.replicas(),
      .load = std::nullopt,
      .behind = std::nullopt,
  };
  if (node.has_behind()) status.behind = node.behind();
  if (node.has_clock_ahead_ms()) status.clock_ahead = milliseconds(node.clock_ahead_ms());
  status.maintenance_left = FromMilliseconds(node.maintenance_left_ms());
  status.feature_level = node.feature_level();
  if (node.has_large_ms_ago()) status.large_ago = FromMilliseconds(node.large_ms_ago());
  if (node.has_load()) {
    status.load = NodeLoad{.keys = node.load().keys(),
                           .disk_bytes = node.load().disk_bytes(),
                           .uptime = FromMilliseconds(node.load().uptime_ms()),
                           .version = node.load().version(),
                           .disk_free_bytes = node.load().disk_free_bytes(),
                           .disk_capacity_bytes = node.load().disk_capacity_bytes(),
                           .disk_full = node.load().disk_full(),
                           .disk_stalled = node.load().disk_stalled(),
                           .largest_partition = node.load().largest_partition(),
                           .largest_partition_keys = node.load().largest_partition_keys(),
                           .awaited_snapshots = node.load().awaited_snapshots(),
                           .damaged = node.load().damaged(),
                           .wall_clock_ahead = milliseconds(node.load().wall_clock_ahead_ms())};
    status.load->catch_up_bytes = node.load().catch_up_bytes();
    status.load->catch_up_bytes_per_second = node.load().catch_up_bytes_per_second();
    const v1::Locks& locks = node.load().locks();
    status.load->locks = {.intents = locks.intents(),
                          .waiters = locks.waiters(),
                          .oldest = FromMilliseconds(locks.oldest_ms()),
                          .partition = PartitionId{locks.partition()},
                          .home = PartitionId{locks.home()},
                          .has_transactions = locks.has_transactions()};
    status.load->standby_revision = node.load().standby_revision();
    status.load->rules_variant = node.load().rules_variant();
    status.load->users_variant = node.load().users_variant();
    status.load->reload_failed = node.load().reload_failed();
    status.load->shutdown_scheduled = node.load().shutdown_scheduled();
    status.load->damaged_partitions = PartitionIdsOf(node.load().damaged_partitions());
    status.load->halted_partitions = PartitionIdsOf(node.load().halted_partitions());
    status.load->renewal_obstacle = node.load().renewal_obstacle();
    status.load->held_feature_level = node.load().held_feature_level();
    status.load->memory_needed_bytes = node.load().memory_needed_bytes();
    status.load->memory_limit_bytes = node.load().memory_limit_bytes();
    status.load->access_revision = node.load().access_revision();
    status.load->ignores_file_access = node.load().ignores_file_access();
    status.load->stall_cause = node.load().stall_cause();
    status.load->started_by = node.load().started_by();
    if (node.load().has_slowness()) {
      status.load->slowness = Slowness::FromMessage(node.load().slowness());
    }
    for (const v1::Incident& each : node.load().incidents()) {
      status.load->incidents.push_back(Incident::FromMessage(each));
    }
  }
  return status;
}

std::optional<RingPartition> PartitionFromProto(const v1::RingPartition& partition,
                                                uint32_t nodes) {
  if (partition.owner() >= nodes) return std::nullopt;
  RingPartition result{.replicas = {},
                       .owner = partition.owner(),
                       .term = partition.term(),
                       .base = partition.base(),
                       .leaderless = partition.leaderless()};
  for (const uint32_t replica : partition.replicas()) {
    if (replica >= nodes) return std::nullopt;
    result.replicas.push_back(replica);
  }
  return result;
}

// kReplicas was added behind kUnknown.
JobKind KindOf(v1::JobKind kind) {
  static_assert(EnumOf<JobKind>(v1::JOB_KIND_REBALANCE) == JobKind::kRebalance);
  return kind == v1::JOB_KIND_REPLICAS ? JobKind::kReplicas : EnumOf<JobKind>(kind);
}

Group GroupFromProto(const v1::Group& message) {
  Group group{.partition = PartitionId{message.partition()},
              .owner = message.owner(),
              .copies = {},
              .bytes = message.bytes(),
              .keys = message.keys(),
              .reason = message.reason()};
  for (const v1::Group::Copy& copy : message.copies()) {
    group.copies.push_back({.node = copy.node(),
                            .role = EnumOf<Group::Role>(copy.role()),
                            .wished = copy.wished(),
                            .active = copy.active(),
                            .behind = copy.behind()});
  }
  return group;
}

std::optional<Job> JobFromProto(const v1::Job& message) {
  Job job{.id = message.id(),
          .kind = KindOf(message.kind()),
          .state = EnumOf<JobState>(message.state()),
          .nodes = {message.nodes().begin(), message.nodes().end()},
          .asked_by = message.asked_by(),
          .copies = message.copies(),
          .copies_left = message.copies_left(),
          .bytes_done = message.bytes_done(),
          .bytes_left = message.bytes_left(),
          .bytes_per_second = message.bytes_per_second(),
          .age = FromMilliseconds(message.age_ms()),
          .left = std::nullopt,
          .reason = message.reason(),
          .replicas = message.replicas(),
          .started_at = message.started_at_ms(),
          .ended_at = message.ended_at_ms()};
  if (message.has_left_ms()) job.left = FromMilliseconds(message.left_ms());
  if (std::ranges::find(job.nodes, "") != job.nodes.end()) return std::nullopt;
  return job;
}

std::optional<Plan::Transfer> TransferFromProto(const v1::PlanResponse::Transfer& transfer) {
  if (transfer.to().empty() || transfer.to() == transfer.from()) return std::nullopt;
  return Plan::Transfer{.from = transfer.from(),
                        .to = transfer.to(),
                        .copies = transfer.copies(),
                        .bytes = transfer.bytes()};
}

std::optional<Plan::Exposure> ExposureFromProto(const v1::PlanResponse::Exposure& message) {
  using Of = Plan::Exposure::Of;
  Plan::Exposure exposure{
      .of = Of::kUnknown, .name = {}, .lost = message.lost(), .stopped = message.stopped()};
  if (message.has_node()) exposure.of = Of::kNode;
  if (message.has_zone()) exposure.of = Of::kZone;
  exposure.name = message.has_node() ? message.node() : message.zone();
  if (exposure.lost > exposure.stopped) return std::nullopt;
  return exposure;
}

std::optional<Plan::Side> SideFromProto(
    const google::protobuf::RepeatedPtrField<v1::PlanResponse::Share>& shares,
    const google::protobuf::RepeatedPtrField<v1::PlanResponse::Exposure>& exposures) {
  Plan::Side side;
  for (const auto& share : shares) {
    if (share.node().empty()) return std::nullopt;
    side.shares.push_back({.node = share.node(),
                           .zone = share.zone(),
                           .replicas = share.replicas(),
                           .owned = share.owned()});
  }
  for (const auto& message : exposures) {
    auto exposure = ExposureFromProto(message);
    if (!exposure) return std::nullopt;
    side.exposures.push_back(*std::move(exposure));
  }
  return side;
}

}  // namespace

Served FromProto(const v1::Served& served) {
  return {.partition = PartitionId{served.partition()},
          .owner = served.owner(),
          .hops = served.hops(),
          .endpoint = {},
          .took = {}};
}

ClusterStatus FromProto(const v1::GetStatusResponse& response) {
  ClusterStatus status{
      .cluster = response.cluster(),
      .epoch = Epoch{response.epoch()},
      .partitions = response.partitions(),
      .replication = response.replication(),
      .replication_wished = response.replication_wished(),
      .answered_by = response.answered_by(),
      .nodes = {},
      .waiting_for = response.waiting_for(),
      .leaderless = response.leaderless(),
      .halted = response.halted(),
      .endpoint = {},
      .weakened_partitions = response.weakened_partitions(),
      .weakened_system_group = response.weakened_system_group(),
      .traffic = TrafficFromProto(response),
      .settling = response.settling(),
      .cluster_id = Uuid::FromBytes(response.cluster_id()),
      .first_index = response.first_index(),
      .clock = response.clock_ms(),
      .max_key_bytes = response.max_key_bytes(),
      .max_value_bytes = response.max_value_bytes(),
      .allows_parts = response.allows_parts(),
      .stalled_partitions = response.stalled_partitions(),
      .awaits_admission = response.awaits_admission(),
      .preference = {response.preferred_node(), response.preferred_zone()},
      .checks_paths = response.checks_paths(),
  };
  for (const auto& node : response.nodes()) status.nodes.push_back(NodeFromProto(node));
  for (const auto& each : response.standbys()) status.standbys.push_back(StandbyFromMessage(each));
  for (const auto& cut : response.cut_links()) {
    status.cut_links.emplace_back(cut.first(), cut.second());
  }
  return status;
}

PingAnswer FromProto(const v1::PingResponse& response) {
  return {
      .cluster = response.cluster(),
      .node = response.node(),
      .cluster_id = Uuid::FromBytes(response.cluster_id()),
      .node_uuid = Uuid::FromBytes(response.node_uuid()).value_or(Uuid{}),
      .version = response.version(),
      .feature_level = response.feature_level(),
      .endpoint = {},
      .took = {},
  };
}

std::optional<Ring> FromProto(const v1::GetRingResponse& response) {
  if (!std::has_single_bit(static_cast<unsigned>(response.partitions_size()))) return std::nullopt;
  Ring ring{.cluster = response.cluster(),
            .epoch = Epoch{response.epoch()},
            .replication = response.replication(),
            .nodes = {},
            .partitions = {},
            .endpoint = {},
            .key_tags = response.key_tags(),
            .preference = {response.preferred_node(), response.preferred_zone()}};
  for (const auto& node : response.nodes()) {
    ring.nodes.push_back({.name = node.name(),
                          .address = node.address(),
                          .zone = node.zone(),
                          .state = EnumOf<NodeState>(node.state()),
                          .silent = FromMilliseconds(node.silent_ms())});
  }
  const auto nodes = static_cast<uint32_t>(response.nodes_size());
  for (const auto& message : response.partitions()) {
    auto partition = PartitionFromProto(message, nodes);
    if (!partition) return std::nullopt;
    ring.partitions.push_back(*std::move(partition));
  }
  return ring;
}

std::optional<Plan> FromProto(const v1::PlanResponse& response) {
  auto before = SideFromProto(response.before(), response.exposures_before());
  auto after = SideFromProto(response.after(), response.exposures_after());
  if (!before || !after) return std::nullopt;
  Plan plan{.transfers = {},
            .copies = response.copies(),
            .minimum_copies = response.minimum_copies(),
            .bytes = response.bytes(),
            .time = FromMilliseconds(response.time_ms()),
            .before = *std::move(before),
            .after = *std::move(after)};
  plan.before.fullest = response.fullest_before();
  plan.before.replication = response.replication_before();
  plan.after.fullest = response.fullest_after();
  plan.after.replication = response.replication_after();
  for (const auto& message : response.transfers()) {
    auto transfer = TransferFromProto(message);
    if (!transfer) return std::nullopt;
    plan.transfers.push_back(*std::move(transfer));
  }
  return plan;
}

std::optional<Job> FromProto(const v1::JobResponse& response) {
  return response.has_job() ? JobFromProto(response.job()) : std::nullopt;
}

std::optional<std::vector<Job>> FromProto(const v1::ListJobsResponse& response) {
  std::vector<Job> jobs;
  for (const auto& message : response.jobs()) {
    auto job = JobFromProto(message);
    if (!job) return std::nullopt;
    jobs.push_back(*std::move(job));
  }
  return jobs;
}

std::vector<Group> FromProto(const v1::ListGroupsResponse& response) {
  std::vector<Group> groups;
  for (const v1::Group& group : response.groups()) groups.push_back(GroupFromProto(group));
  return groups;
}

std::optional<std::vector<CopyClaim>> FromProto(const v1::ListCopyClaimsResponse& response) {
  std::vector<CopyClaim> claims;
  for (const v1::CopyClaim& claim : response.claims()) {
    const auto source = Uuid::FromBytes(claim.source());
    if (!source) return std::nullopt;
    claims.push_back({.prefix = claim.prefix(),
                      .source = *source,
                      .copier = claim.copier(),
                      .lapses_in = FromMilliseconds(claim.lapses_in_ms())});
    for (const v1::CopyClaim::Upstream& upstream : claim.upstream()) {
      const auto cluster = Uuid::FromBytes(upstream.cluster_id());
      if (!cluster) return std::nullopt;
      claims.back().upstream.push_back({.cluster = *cluster, .prefix = upstream.prefix()});
    }
  }
  return claims;
}

std::optional<Verification> FromProto(const v1::VerifyPartitionResponse& response) {
  if (response.done() && response.replicas().empty()) return std::nullopt;
  Verification verification{.done = response.done()};
  for (const auto& replica : response.replicas()) {
    verification.replicas.push_back({.node = replica.node(),
                                     .state = EnumOf<Verification::State>(replica.state()),
                                     .keys = replica.keys(),
                                     .bytes = replica.bytes(),
                                     .damaged_files = replica.damaged_files()});
  }
  return verification;
}

}  // namespace kvd::client
