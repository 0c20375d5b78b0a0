#include "server/topology/reports.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kvd::topology {

std::string NameOfGroup(PartitionId partition) {
  if (partition == kSystemPartition) return "the system group";
  return "partition " + std::to_string(partition.value);
}

const MemberProgress* GroupReport::Find(ReplicaId id) const {
  const auto it = std::ranges::find(members, id, &MemberProgress::id);
  return it != members.end() ? &*it : nullptr;
}

bool GroupReport::IsActive(ReplicaId id) const {
  if (id == leader.id) return true;
  const MemberProgress* progress = Find(id);
  return progress != nullptr && progress->active;
}

uint64_t GroupReport::BytesToCopyTo(NodeId node) const {
  for (const raft::ReplicaDescriptor& member : configuration.All()) {
    if (member.node != node) continue;
    if (configuration.IsVoter(member.id)) return 0;
    const MemberProgress* progress = Find(member.id);
    if (progress != nullptr) return std::min(bytes, progress->behind_bytes.value_or(bytes));
  }
  return bytes;
}

bool Reports::Take(Term asked_in, GroupReport report) {
  if (asked_in != term_ || !raft::IsWellFormed(report.configuration)) return false;
  const PartitionId partition = report.partition;
  const auto [known, is_first] = reports_.try_emplace(partition, report);
  if (is_first) return true;
  const auto age = [](const GroupReport& one) {
    return std::tuple(one.term, one.configuration_index, one.settled);
  };
  if (age(report) < age(known->second)) return false;
  known->second = std::move(report);
  return true;
}

const GroupReport* Reports::Of(PartitionId partition) const {
  const auto it = reports_.find(partition);
  return it != reports_.end() ? &it->second : nullptr;
}

std::map<PartitionId, uint64_t> Reports::Sizes(uint32_t partitions) const {
  std::map<PartitionId, uint64_t> sizes;
  for (const auto& [partition, report] : reports_) {
    if (partition.value < partitions) sizes.emplace(partition, report.bytes);
  }
  return sizes;
}

}  // namespace kvd::topology
