// Implements the encoding and decoding of topology.h.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/check.h"
#include "common/hash.h"
#include "server/ring/ring.h"
#include "server/topology/fields.h"
#include "server/topology/topology.h"

namespace kvd::topology {
namespace {

constexpr uint8_t kTopologyFormat = 12;
constexpr uint8_t kFormatWithoutVarints = 11;
constexpr uint8_t kFormatWithoutPreference = 10;
constexpr uint8_t kFormatWithoutJobTimes = 9;
constexpr uint8_t kFormatWithoutStandbys = 8;
constexpr uint8_t kFormatWithoutMaintenance = 7;
constexpr uint8_t kFormatWithoutAccess = 6;
constexpr uint8_t kFormatWithoutFoundingLevel = 5;
constexpr uint8_t kFormatWithoutFirstIndex = 4;
constexpr uint8_t kFormatWithoutTags = 3;
// The first release's format. Its NodeCards have no feature levels.
constexpr uint8_t kFormatWithoutLevels = 2;
constexpr uint32_t kLevelOfFirstRelease = 1;

// Marks the record as malformed, by reading beyond its end.
void Reject(ByteReader& in) {
  (void)in.Raw(in.rest().size() + 1);
}

// Returns `field`, which was just read from `in`. Rejects the record unless it is in the bounds.
uint32_t Within(ByteReader& in, std::optional<uint32_t> field, uint32_t low, uint32_t high) {
  if (field < low || field > high) Reject(in);
  return field.value_or(0);
}

void WriteReplica(ByteWriter& out, const raft::ReplicaDescriptor& replica) {
  out.U64(replica.id.value).U32(replica.node.value);
}

raft::ReplicaDescriptor ReadReplica(ByteReader& in) {
  return {ReplicaId{in.U64().value_or(0)}, NodeId{in.U32().value_or(0)}};
}

void WriteReplicas(ByteWriter& out, const std::vector<raft::ReplicaDescriptor>& replicas) {
  KVD_CHECK_OP(<=, replicas.size(), size_t{255});
  out.U8(static_cast<uint8_t>(replicas.size()));
  for (const raft::ReplicaDescriptor& replica : replicas) WriteReplica(out, replica);
}

std::vector<raft::ReplicaDescriptor> ReadReplicas(ByteReader& in) {
  return ReadEach(in, in.U8().value_or(0), ReadReplica);
}

void WriteMember(ByteWriter& out, const Member& member) {
  const NodeCard& card = member.card;
  out.U32(member.id.value).Raw(card.uuid.ToBytes()).String(card.name);
  out.String(card.address).String(card.peer_address).String(card.zone);
  out.U32(card.feature_level).U8(static_cast<uint8_t>(member.state));
}

Member ReadMember(ByteReader& in, uint8_t format) {
  const NodeId id{in.U32().value_or(0)};
  const Uuid uuid = ReadUuid(in);
  NodeCard card{
      .name = ReadText(in),
      .uuid = uuid,
      .address = ReadText(in),
      .peer_address = ReadText(in),
      .zone = ReadText(in),
      .feature_level = format > kFormatWithoutLevels ? in.U32().value_or(0) : kLevelOfFirstRelease};
  return {id, std::move(card), static_cast<MemberState>(Within(in, in.U8(), 1, 3))};
}

// The removed members are the only part of the record that grows with the cluster's age.
void WriteRemoved(ByteWriter& out, const Removed& removed) {
  out.Raw(removed.uuid.ToBytes());
  WriteVarint(removed.id.value, out);
  WriteVarint(removed.at.value, out);
  WriteVarint(removed.name.size(), out);
  out.Raw(removed.name);
}

Removed ReadRemoved(ByteReader& in) {
  const Uuid uuid = ReadUuid(in);
  const uint64_t id = ReadVarint(in);
  const Epoch at{ReadVarint(in)};
  if (!std::in_range<uint32_t>(id)) Reject(in);
  return {NodeId{static_cast<uint32_t>(id)}, uuid, std::string(in.Raw(ReadVarint(in)).value_or("")),
          at};
}

Removed ReadFixedRemoved(ByteReader& in) {
  return {NodeId{in.U32().value_or(0)}, ReadUuid(in), ReadText(in), Epoch{in.U64().value_or(0)}};
}

void WriteStandby(ByteWriter& out, const Standby& standby) {
  out.String(standby.prefix).U64(standby.copy_id).Raw(standby.source.ToBytes());
  out.String(standby.source_name).U8(standby.is_promoted ? 1 : 0);
}

Standby ReadStandby(ByteReader& in) {
  Standby standby{.prefix = ReadText(in),
                  .copy_id = in.U64().value_or(0),
                  .source = ReadUuid(in),
                  .source_name = ReadText(in),
                  .is_promoted = Within(in, in.U8(), 0, 1) == 1};
  if (standby.copy_id == 0) Reject(in);
  return standby;
}

void WriteJob(ByteWriter& out, const Job& job) {
  out.U64(job.id.value).U8(static_cast<uint8_t>(job.kind)).U8(static_cast<uint8_t>(job.state));
  out.String(job.asked_by).U64(job.asked_at);
  WriteCounted(out, job.nodes, [](ByteWriter& to, NodeId node) { to.U32(node.value); });
  out.U64(job.copies_to_add);
  if (job.kind == JobKind::kReplication) out.U32(job.replication_before).U32(job.replication_after);
}

Job ReadJob(ByteReader& in, uint8_t format) {
  Job job{.id = JobId{in.U64().value_or(0)},
          .kind = static_cast<JobKind>(Within(in, in.U8(), 1, 6)),
          .state = static_cast<JobState>(Within(in, in.U8(), 1, 4)),
          .asked_by = ReadText(in),
          .asked_at = in.U64().value_or(0),
          .nodes = ReadCounted(in, [](ByteReader& from) { return NodeId{from.U32().value_or(0)}; }),
          .copies_to_add = in.U64().value_or(0)};
  if (job.kind != JobKind::kReplication) return job;
  if (format <= kFormatWithoutMaintenance) Reject(in);
  job.replication_before = Within(in, in.U32(), 1, kMaxReplication);
  job.replication_after = Within(in, in.U32(), 1, kMaxReplication);
  return job;
}

// Reads the fields that follow those of the first release.
void ReadLaterFields(ByteReader& in, uint8_t format, Topology& topology) {
  if (format > kFormatWithoutFirstIndex) topology.first_index = in.U64().value_or(0);
  if (format > kFormatWithoutFoundingLevel) topology.founding_level = in.U32().value_or(0);
  if (format > kFormatWithoutAccess) {
    topology.key_tags = Within(in, in.U8(), 0, 1) == 1;
    topology.access = {in.U32().value_or(0), ReadText(in)};
  }
  if (format > kFormatWithoutMaintenance) {
    for (Member& member : topology.members) member.maintenance_until = in.U64().value_or(0);
  }
  if (format > kFormatWithoutStandbys) {
    topology.standbys.revision = in.U32().value_or(0);
    topology.standbys.entries = ReadCounted(in, ReadStandby);
    topology.standbys.barred =
        ReadCounted(in, [](ByteReader& from) { return from.U64().value_or(0); });
  }
  if (format > kFormatWithoutJobTimes) {
    for (Job& job : topology.jobs) {
      job.started_at = in.U64().value_or(0);
      job.ended_at = in.U64().value_or(0);
    }
  }
  if (format > kFormatWithoutPreference) {
    topology.preference = {.node = ReadText(in), .zone = ReadText(in)};
    if (!topology.preference.node.empty() && !topology.preference.zone.empty()) Reject(in);
  }
}

Topology ReadFields(ByteReader& in, uint8_t format) {
  Topology topology;
  topology.cluster_id = ReadUuid(in);
  topology.cluster_name = ReadText(in);
  topology.epoch = Epoch{in.U64().value_or(0)};
  topology.feature_level = in.U32().value_or(0);
  topology.key_tags = format > kFormatWithoutTags;
  topology.desired_replication = in.U32().value_or(0);
  topology.replication = in.U32().value_or(0);
  topology.members = ReadCounted(in, [&](ByteReader& from) { return ReadMember(from, format); });
  topology.ring = ReadCounted(in, ReadReplicas);
  topology.system_voters = ReadCounted(in, ReadReplica);
  topology.removed =
      ReadCounted(in, format > kFormatWithoutVarints ? ReadRemoved : ReadFixedRemoved);
  topology.jobs = ReadCounted(in, [&](ByteReader& from) { return ReadJob(from, format); });
  topology.next_node = NodeId{in.U32().value_or(0)};
  topology.next_replica = ReplicaId{in.U64().value_or(0)};
  topology.next_job = JobId{in.U64().value_or(0)};
  ReadLaterFields(in, format, topology);
  return topology;
}

bool RingIsConsistent(const Topology& topology) {
  std::vector<std::vector<NodeId>> lists(topology.ring.size());
  for (size_t p = 0; p < lists.size(); ++p) {
    for (const raft::ReplicaDescriptor& replica : topology.ring[p]) {
      lists[p].push_back(replica.node);
    }
  }
  const auto ring = ring::Ring::FromLists(lists);
  return ring.ok() && ring->replication() == topology.replication;
}

template <typename List, typename Projection>
bool Ascends(const List& list, Projection id) {
  return std::ranges::adjacent_find(list, std::ranges::greater_equal{}, id) == list.end();
}

// Whether every id in the topology has been allocated, and no replica id occurs twice.
bool IdsAreConsistent(const Topology& topology) {
  std::set<ReplicaId> seen;
  const auto known = [&](const raft::ReplicaDescriptor& replica) {
    return topology.Find(replica.node) != nullptr && replica.id != ReplicaId{} &&
           replica.id < topology.next_replica && seen.insert(replica.id).second;
  };
  const auto all_known = [&](const auto& replicas) { return std::ranges::all_of(replicas, known); };
  return std::ranges::all_of(topology.ring, all_known) && all_known(topology.system_voters) &&
         topology.members.back().id < topology.next_node &&
         (topology.jobs.empty() || topology.jobs.back().id < topology.next_job);
}

bool LevelsAreConsistent(const Topology& topology) {
  return topology.feature_level >= kLevelOfFirstRelease &&
         std::ranges::all_of(topology.members, [&](const Member& member) {
           return member.card.feature_level >= topology.feature_level;
         });
}

bool IsConsistent(const Topology& topology) {
  if (topology.epoch.value == 0 || topology.members.empty()) return false;
  if (!LevelsAreConsistent(topology)) return false;
  if (topology.members.front().id == NodeId{}) return false;
  return Ascends(topology.members, &Member::id) && Ascends(topology.jobs, &Job::id) &&
         RingIsConsistent(topology);
}

// The oldest format that holds all of `topology`. 0.13.0 takes a newer one for damage.
uint8_t FormatOf(const Topology& topology) {
  if (!topology.removed.empty()) return kTopologyFormat;
  if (topology.preference.is_set()) return kFormatWithoutVarints;
  const bool has_job_times = std::ranges::any_of(
      topology.jobs, [](const Job& job) { return job.started_at != 0 || job.ended_at != 0; });
  if (has_job_times) return kFormatWithoutPreference;
  if (topology.standbys.revision > 0) return kFormatWithoutJobTimes;
  const bool has_maintenance = std::ranges::any_of(
      topology.members, [](const Member& member) { return member.maintenance_until != 0; });
  if (has_maintenance || std::ranges::count(topology.jobs, JobKind::kReplication, &Job::kind) > 0) {
    return kFormatWithoutStandbys;
  }
  if (topology.access.revision > 1) return kFormatWithoutMaintenance;
  if (topology.founding_level != 0) return kFormatWithoutAccess;
  if (topology.first_index != 0) return kFormatWithoutFoundingLevel;
  return topology.key_tags ? kFormatWithoutFirstIndex : kFormatWithoutTags;
}

}  // namespace

std::string EncodeTopology(const Topology& topology) {
  const uint8_t format = FormatOf(topology);
  ByteWriter out;
  out.U8(format).Raw(topology.cluster_id.ToBytes()).String(topology.cluster_name);
  out.U64(topology.epoch.value).U32(topology.feature_level);
  out.U32(topology.desired_replication).U32(topology.replication);
  WriteCounted(out, topology.members, WriteMember);
  WriteCounted(out, topology.ring, WriteReplicas);
  WriteCounted(out, topology.system_voters, WriteReplica);
  WriteCounted(out, topology.removed, WriteRemoved);
  WriteCounted(out, topology.jobs, WriteJob);
  out.U32(topology.next_node.value).U64(topology.next_replica.value).U64(topology.next_job.value);
  if (format > kFormatWithoutFirstIndex) out.U64(topology.first_index);
  if (format > kFormatWithoutFoundingLevel) out.U32(topology.founding_level);
  if (format > kFormatWithoutAccess) {
    out.U8(topology.key_tags ? 1 : 0).U32(topology.access.revision).String(topology.access.policy);
  }
  if (format > kFormatWithoutMaintenance) {
    for (const Member& member : topology.members) out.U64(member.maintenance_until);
  }
  if (format > kFormatWithoutStandbys) {
    out.U32(topology.standbys.revision);
    WriteCounted(out, topology.standbys.entries, WriteStandby);
    WriteCounted(out, topology.standbys.barred,
                 [](ByteWriter& to, uint64_t copy) { to.U64(copy); });
  }
  if (format > kFormatWithoutJobTimes) {
    for (const Job& job : topology.jobs) out.U64(job.started_at).U64(job.ended_at);
  }
  if (format > kFormatWithoutPreference) {
    out.String(topology.preference.node).String(topology.preference.zone);
  }
  out.U32(Checksum32(out.bytes()));
  return out.Take();
}

StatusOr<Topology> DecodeAsStored(std::string_view bytes) {
  const auto damaged = [](std::string_view what) {
    return MakeStatus(StatusCode::kDataLoss, fmt::format("topology record: {}", what));
  };
  if (bytes.size() < 5) return damaged("too short");
  const std::string_view body = bytes.substr(0, bytes.size() - 4);
  if (ByteReader(bytes.substr(body.size())).U32() != Checksum32(body)) {
    return damaged("checksum mismatch");
  }
  ByteReader in(body);
  const uint8_t format = *in.U8();
  if (format > kTopologyFormat) {
    return MakeStatus(
        StatusCode::kFailedPrecondition,
        fmt::format("topology record has format {}, this kvd reads {}; run a newer kvd", format,
                    kTopologyFormat));
  }
  if (format < kFormatWithoutLevels) return damaged("a format that no release writes");
  Topology topology = ReadFields(in, format);
  if (!in.exhausted()) return damaged("fields are missing or too many");
  if (topology.feature_level > kFeatureLevel) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("topology record is of a cluster at feature level {}, this kvd "
                                  "knows {}; run a newer kvd",
                                  topology.feature_level, kFeatureLevel));
  }
  if (format > FormatOf(topology)) return damaged("its format is newer than its content needs");
  if (!IsConsistent(topology)) return damaged("members and ring contradict each other");
  if (!IdsAreConsistent(topology)) return damaged("ids contradict each other");
  return topology;
}

Topology Lifted(Topology topology) {
  topology.feature_level = std::max(topology.feature_level, kLowestLevel);
  for (Member& member : topology.members) {
    member.card.feature_level = std::max(member.card.feature_level, kLowestLevel);
  }
  return topology;
}

StatusOr<Topology> DecodeStoredTopology(std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(Topology topology, DecodeAsStored(bytes));
  return Lifted(std::move(topology));
}

StatusOr<Topology> DecodeTopology(std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(Topology topology, DecodeAsStored(bytes));
  if (topology.feature_level >= kLowestLevel) return topology;
  return MakeStatus(
      StatusCode::kFailedPrecondition,
      fmt::format("cluster {} is at feature level {}, and this kvd needs {}; finish the cluster's "
                  "upgrade to {} first, as manual/upgrade.md says",
                  topology.cluster_name, topology.feature_level, kLowestLevel, kLowestRelease));
}

}  // namespace kvd::topology
