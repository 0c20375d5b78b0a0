// Implements EncodeTopology() and DecodeTopology() of topology.h.
#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <functional>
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

void WriteReplica(ByteWriter& out, const raft::ReplicaDescriptor& replica) {
  out.U64(replica.id.value).U32(replica.node.value);
}

std::optional<raft::ReplicaDescriptor> ReadReplica(ByteReader& in) {
  const auto id = in.U64();
  const auto node = in.U32();
  if (!in.ok()) return std::nullopt;
  return raft::ReplicaDescriptor{ReplicaId{*id}, NodeId{*node}};
}

void WriteRing(ByteWriter& out, const Topology& topology) {
  out.U32(topology.partitions());
  for (const auto& replicas : topology.ring) {
    KVD_CHECK_OP(<=, replicas.size(), size_t{255});
    out.U8(static_cast<uint8_t>(replicas.size()));
    for (const raft::ReplicaDescriptor& replica : replicas) WriteReplica(out, replica);
  }
}

std::optional<std::vector<raft::ReplicaDescriptor>> ReadReplicas(ByteReader& in) {
  const auto count = in.U8();
  if (!count) return std::nullopt;
  return ReadEach(*count, [&in] { return ReadReplica(in); });
}

void WriteMember(ByteWriter& out, const Member& member, uint8_t format) {
  out.U32(member.id.value);
  WriteCard(out, member.card, format > kFormatWithoutLevels);
  out.U8(static_cast<uint8_t>(member.state));
}

std::optional<MemberState> ReadMemberState(ByteReader& in) {
  const auto state = in.U8();
  if (!state || *state < 1 || *state > 3) return std::nullopt;
  return static_cast<MemberState>(*state);
}

std::optional<Member> ReadMember(ByteReader& in, uint8_t format) {
  const auto id = in.U32();
  auto card = ReadCard(in, format > kFormatWithoutLevels);
  if (!card) return std::nullopt;
  const auto state = ReadMemberState(in);
  if (!state) return std::nullopt;
  return Member{NodeId{*id}, *std::move(card), *state};
}

// The removed members are the only part of the record that grows with the cluster's age.
void WriteRemoved(ByteWriter& out, const Removed& removed) {
  out.Raw(removed.uuid.ToBytes());
  WriteVarint(removed.id.value, out);
  WriteVarint(removed.at.value, out);
  WriteVarint(removed.name.size(), out);
  out.Raw(removed.name);
}

std::optional<Removed> ReadRemoved(ByteReader& in) {
  const auto uuid = in.Raw(16);
  const uint64_t id = ReadVarint(in);
  const uint64_t at = ReadVarint(in);
  const auto name = in.Raw(ReadVarint(in));
  if (!in.ok() || !std::in_range<uint32_t>(id)) return std::nullopt;
  return Removed{NodeId{static_cast<uint32_t>(id)}, *Uuid::FromBytes(*uuid), std::string(*name),
                 Epoch{at}};
}

void WriteFixedRemoved(ByteWriter& out, const Removed& removed) {
  out.U32(removed.id.value).Raw(removed.uuid.ToBytes()).String(removed.name).U64(removed.at.value);
}

std::optional<Removed> ReadFixedRemoved(ByteReader& in) {
  const auto id = in.U32();
  const auto uuid = in.Raw(16);
  const auto name = in.String();
  const auto at = in.U64();
  if (!in.ok()) return std::nullopt;
  return Removed{NodeId{*id}, *Uuid::FromBytes(*uuid), std::string(*name), Epoch{*at}};
}

void WriteJob(ByteWriter& out, const Job& job) {
  out.U64(job.id.value).U8(static_cast<uint8_t>(job.kind)).U8(static_cast<uint8_t>(job.state));
  out.String(job.asked_by).U64(job.asked_at);
  WriteNodes(out, job.nodes);
  out.U64(job.copies_to_add);
  if (job.kind == JobKind::kReplication) out.U32(job.replication_before).U32(job.replication_after);
}

std::optional<uint32_t> ReadReplication(ByteReader& in) {
  const uint32_t replicas = in.U32().value_or(0);
  if (replicas < 1 || replicas > kMaxReplication) return std::nullopt;
  return replicas;
}

std::optional<Job> ReadJob(ByteReader& in, uint8_t format) {
  const auto id = in.U64();
  const auto kind = in.U8();
  const auto state = in.U8();
  const auto asked_by = in.String();
  const auto asked_at = in.U64();
  auto nodes = ReadNodes(in);
  const auto copies_to_add = in.U64();
  if (!in.ok() || *kind < 1 || *kind > 6 || *state < 1 || *state > 4) return std::nullopt;
  Job job{.id = JobId{*id},
          .kind = static_cast<JobKind>(*kind),
          .state = static_cast<JobState>(*state),
          .asked_by = std::string(*asked_by),
          .asked_at = *asked_at,
          .nodes = *std::move(nodes),
          .copies_to_add = *copies_to_add};
  if (job.kind != JobKind::kReplication) return job;
  const auto before = ReadReplication(in);
  const auto after = ReadReplication(in);
  if (format <= kFormatWithoutMaintenance || !before || !after) return std::nullopt;
  job.replication_before = *before;
  job.replication_after = *after;
  return job;
}

bool ReadJobTimes(ByteReader& in, std::vector<Job>& jobs) {
  for (Job& job : jobs) {
    job.started_at = in.U64().value_or(0);
    job.ended_at = in.U64().value_or(0);
  }
  return in.ok();
}

bool ReadPreference(ByteReader& in, OwnerPreference& preference) {
  preference.node = in.String().value_or("");
  preference.zone = in.String().value_or("");
  return in.ok() && (preference.node.empty() || preference.zone.empty());
}

bool ReadChanges(ByteReader& in, uint8_t format, Topology& topology) {
  auto voters = ReadCounted(in, [&in] { return ReadReplica(in); });
  const auto read_removed = format > kFormatWithoutVarints ? ReadRemoved : ReadFixedRemoved;
  auto removed = ReadCounted(in, [&] { return read_removed(in); });
  auto jobs = ReadCounted(in, [&] { return ReadJob(in, format); });
  const auto next_node = in.U32();
  const auto next_replica = in.U64();
  const auto next_job = in.U64();
  if (!in.ok() || !voters || !removed || !jobs) return false;
  topology.system_voters = *std::move(voters);
  topology.removed = *std::move(removed);
  topology.jobs = *std::move(jobs);
  topology.next_node = NodeId{*next_node};
  topology.next_replica = ReplicaId{*next_replica};
  topology.next_job = JobId{*next_job};
  return true;
}

std::optional<Topology> ReadFields(ByteReader& in, uint8_t format) {
  Topology topology;
  const auto cluster_id = in.Raw(16);
  const auto name = in.String();
  const auto epoch = in.U64();
  const auto feature_level = in.U32();
  const auto desired = in.U32();
  const auto replication = in.U32();
  if (!in.ok()) return std::nullopt;
  topology.cluster_id = *Uuid::FromBytes(*cluster_id);
  topology.cluster_name = *name;
  topology.epoch = Epoch{*epoch};
  topology.feature_level = *feature_level;
  topology.key_tags = format > kFormatWithoutTags;
  topology.desired_replication = *desired;
  topology.replication = *replication;
  auto members = ReadCounted(in, [&] { return ReadMember(in, format); });
  auto ring = ReadCounted(in, [&] { return ReadReplicas(in); });
  if (!members || !ring) return std::nullopt;
  topology.members = *std::move(members);
  topology.ring = *std::move(ring);
  if (!ReadChanges(in, format, topology)) return std::nullopt;
  if (format <= kFormatWithoutFirstIndex) return topology;
  const auto first_index = in.U64();
  if (!first_index) return std::nullopt;
  topology.first_index = *first_index;
  if (format > kFormatWithoutFoundingLevel) topology.founding_level = in.U32().value_or(0);
  if (format <= kFormatWithoutAccess) return topology;
  const auto key_tags = in.U8();
  const auto revision = in.U32();
  const auto policy = in.String();
  if (!in.ok() || *key_tags > 1) return std::nullopt;
  topology.key_tags = *key_tags == 1;
  topology.access = {*revision, std::string(*policy)};
  if (format <= kFormatWithoutMaintenance) return topology;
  for (Member& member : topology.members) member.maintenance_until = in.U64().value_or(0);
  if (!in.ok()) return std::nullopt;
  if (format <= kFormatWithoutStandbys) return topology;
  auto standbys = ReadStandbys(in);
  if (!standbys) return std::nullopt;
  topology.standbys = *std::move(standbys);
  if (format > kFormatWithoutJobTimes && !ReadJobTimes(in, topology.jobs)) return std::nullopt;
  if (format > kFormatWithoutPreference && !ReadPreference(in, topology.preference))
    return std::nullopt;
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
  return topology.feature_level >= kFirstFeatureLevel &&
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

uint8_t FormatOf(const Topology& topology) {
  if (!topology.removed.empty() && topology.Permits(Feature::kCompactRemovals)) {
    return kTopologyFormat;
  }
  if (topology.preference.is_set() && topology.Permits(Feature::kOwnerPreference)) {
    return kFormatWithoutVarints;
  }
  const bool has_job_times = std::ranges::any_of(
      topology.jobs, [](const Job& job) { return job.started_at != 0 || job.ended_at != 0; });
  if (has_job_times && topology.Permits(Feature::kJobTimes)) return kFormatWithoutPreference;
  if (topology.standbys.revision > 0 && topology.Permits(Feature::kStandby))
    return kFormatWithoutJobTimes;
  const bool has_maintenance = std::ranges::any_of(
      topology.members, [](const Member& member) { return member.maintenance_until != 0; });
  if (has_maintenance && topology.Permits(Feature::kMaintenance)) return kFormatWithoutStandbys;
  // In an older format, earlier releases would take such a job for damage.
  if (std::ranges::count(topology.jobs, JobKind::kReplication, &Job::kind) > 0 &&
      topology.Permits(Feature::kReplicationJobs)) {
    return kFormatWithoutStandbys;
  }
  if (topology.access.revision > 1 && topology.Permits(Feature::kAccess)) {
    return kFormatWithoutMaintenance;
  }
  if (topology.founding_level != 0 && topology.Permits(Feature::kFoundingLevel)) {
    return kFormatWithoutAccess;
  }
  if (topology.first_index != 0 && topology.Permits(Feature::kFirstIndex)) {
    return kFormatWithoutFoundingLevel;
  }
  if (topology.key_tags && topology.Permits(Feature::kKeyTags)) return kFormatWithoutFirstIndex;
  return topology.Permits(Feature::kLevelInCards) ? kFormatWithoutTags : kFormatWithoutLevels;
}

}  // namespace

std::string EncodeTopology(const Topology& topology) {
  const uint8_t format = FormatOf(topology);
  ByteWriter out;
  out.U8(format).Raw(topology.cluster_id.ToBytes()).String(topology.cluster_name);
  out.U64(topology.epoch.value).U32(topology.feature_level);
  out.U32(topology.desired_replication).U32(topology.replication);
  const auto write_each = [&out](const auto& elements, auto write) {
    out.U32(static_cast<uint32_t>(elements.size()));
    for (const auto& element : elements) write(out, element);
  };
  write_each(topology.members,
             [format](ByteWriter& to, const Member& member) { WriteMember(to, member, format); });
  WriteRing(out, topology);
  write_each(topology.system_voters, WriteReplica);
  write_each(topology.removed, format > kFormatWithoutVarints ? WriteRemoved : WriteFixedRemoved);
  write_each(topology.jobs, WriteJob);
  out.U32(topology.next_node.value).U64(topology.next_replica.value).U64(topology.next_job.value);
  if (format > kFormatWithoutFirstIndex) out.U64(topology.first_index);
  if (format > kFormatWithoutFoundingLevel) out.U32(topology.founding_level);
  if (format > kFormatWithoutAccess) {
    out.U8(topology.key_tags ? 1 : 0).U32(topology.access.revision).String(topology.access.policy);
  }
  if (format > kFormatWithoutMaintenance) {
    for (const Member& member : topology.members) out.U64(member.maintenance_until);
  }
  if (format > kFormatWithoutStandbys) WriteStandbys(out, topology.standbys);
  if (format > kFormatWithoutJobTimes) {
    for (const Job& job : topology.jobs) out.U64(job.started_at).U64(job.ended_at);
  }
  if (format > kFormatWithoutPreference) {
    out.String(topology.preference.node).String(topology.preference.zone);
  }
  out.U32(Checksum32(out.bytes()));
  return out.Take();
}

StatusOr<Topology> DecodeTopology(std::string_view bytes) {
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
  auto topology = ReadFields(in, format);
  if (!topology || !in.exhausted()) return damaged("fields are missing or too many");
  if (topology->feature_level > kFeatureLevel) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("topology record is of a cluster at feature level {}, this kvd "
                                  "knows {}; run a newer kvd",
                                  topology->feature_level, kFeatureLevel));
  }
  if (format > FormatOf(*topology)) return damaged("its format is newer than its feature level");
  if (!IsConsistent(*topology)) return damaged("members and ring contradict each other");
  if (!IdsAreConsistent(*topology)) return damaged("ids contradict each other");
  return *std::move(topology);
}

}  // namespace kvd::topology
