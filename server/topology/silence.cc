#include "server/topology/silence.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/check.h"
#include "server/topology/decision.h"
#include "server/topology/plan.h"

namespace kvd::topology {
namespace {

// The member to remove: down for the longest time, and in no job or maintenance. May be nullptr.
const Member* FindLost(const Topology& topology, const Silences& silences, Duration remove_after) {
  const Member* lost = nullptr;
  for (const auto& [node, silence] : silences) {
    if (silence < std::max(remove_after, kDownAfter)) continue;
    const Member* member = topology.Find(node);
    if (member == nullptr || !member->TakesReplicas() || topology.FindJobOf(node) != nullptr) {
      continue;
    }
    if (member->maintenance_until != 0) continue;
    if (lost == nullptr || silence > silences.at(lost->id)) lost = member;
  }
  return lost;
}

// Blocks the removal of `lost` if its whole zone is down, or if another member is down. Members
// that are leaving do not count.
std::optional<RemovalHalted> CheckOthers(const Topology& topology, const std::set<NodeId>& down,
                                         const Member& lost) {
  bool zone_is_down = !lost.card.zone.empty();
  for (const Member& member : topology.members) {
    if (!member.TakesReplicas() || member.id == lost.id) continue;
    const bool is_down = down.contains(member.id);
    if (is_down) return RemovalHalted{RemovalHalted::Why::kOthersDown, lost.id, member.id};
    if (member.card.zone == lost.card.zone) zone_is_down = false;
  }
  if (zone_is_down) return RemovalHalted{RemovalHalted::Why::kZoneDown, lost.id};
  return std::nullopt;
}

std::optional<RemovalHalted> CheckDisks(const Plan& plan, const std::map<NodeId, Disk>& disks,
                                        uint64_t fullest_percent, NodeId lost) {
  for (const auto& [node, bytes] : plan.bytes_to_take) {
    const auto disk = disks.find(node);
    if (disk == disks.end()) return RemovalHalted{RemovalHalted::Why::kDiskUnknown, lost, node};
    const uint64_t allowed = disk->second.capacity_bytes / 100 * fullest_percent;
    if (disk->second.used_bytes + bytes > allowed) {
      return RemovalHalted{RemovalHalted::Why::kDiskFull, lost, node};
    }
  }
  return std::nullopt;
}

}  // namespace

std::set<NodeId> DownNodes(const Silences& silences) {
  std::set<NodeId> down;
  for (const auto& [node, silence] : silences) {
    if (silence >= kDownAfter) down.insert(node);
  }
  return down;
}

RemovalDecision DecideRemoval(const Topology& topology, const Silences& silences,
                              const std::map<NodeId, Disk>& disks,
                              const std::map<PartitionId, uint64_t>& sizes,
                              const RemovalRules& rules) {
  if (rules.remove_after == Duration::zero()) return NoRemoval{};
  const Member* lost = FindLost(topology, silences, rules.remove_after);
  if (lost == nullptr) return NoRemoval{};
  if (auto halted = CheckOthers(topology, DownNodes(silences), *lost)) return *halted;
  const StartRemove command{
      .node = lost->id, .accept_fewer_copies = false, .asked_by = std::string(kAskedByRemoveAfter)};
  const Decision decision = Decide(topology, 0, command);
  const auto* next = std::get_if<Topology>(&decision);
  if (next == nullptr) return RemovalHalted{RemovalHalted::Why::kNoTarget, lost->id};
  const Plan plan = MakePlan(topology, *next, sizes);
  if (auto halted = CheckDisks(plan, disks, rules.fullest_percent, lost->id)) return *halted;
  return command;
}

std::string Describe(const RemovalHalted& halted, const Topology& topology) {
  const auto name = [&](NodeId node) {
    const Member* member = topology.Find(node);
    return member != nullptr ? member->card.name : fmt::format("node {}", node.value);
  };
  const std::string node = name(halted.node);
  const std::string other = halted.other ? name(*halted.other) : "";
  switch (halted.why) {
    case RemovalHalted::Why::kOthersDown:
      return fmt::format("{} is not removed by itself: {} is down too", node, other);
    case RemovalHalted::Why::kZoneDown:
      return fmt::format("{} is not removed by itself: its whole zone is down", node);
    case RemovalHalted::Why::kNoTarget:
      return fmt::format("replicas of {} cannot be rebuilt: no other node can take them", node);
    case RemovalHalted::Why::kDiskFull:
      return fmt::format("replicas of {} cannot be rebuilt: the disk of {} would be too full", node,
                         other);
    case RemovalHalted::Why::kDiskUnknown:
      return fmt::format("replicas of {} cannot be rebuilt yet: the disk of {} is not known", node,
                         other);
  }
  KVD_UNREACHABLE("every reason is described");
}

ReturnDecision DecideReturn(const Topology& topology, const NodeCard& card,
                            const Silences& silences, const Reconciliation& pass) {
  const Member* namesake = topology.FindName(card.name);
  const Member* same = topology.Find(card.uuid);
  if (same != nullptr && same->card.name == card.name) {
    if (card.feature_level < topology.feature_level) {
      return Explain({.why = Rejection::Why::kTooOld}, topology);
    }
    if (same->card == card) return Known{same->id};
    return NoteCard{same->id, card};
  }
  if (namesake == nullptr) {
    const Decision decision = Decide(topology, 0, AddMembers{{card}, card.name});
    if (const auto* no = std::get_if<Rejection>(&decision)) return Explain(*no, topology);
    return Stranger{};
  }
  const auto silence = silences.find(namesake->id);
  const bool is_down = silence != silences.end() && silence->second >= kDownAfter;
  const bool is_protected =
      namesake->maintenance_until != 0 && card.peer_address != namesake->card.peer_address;
  if ((!is_down || is_protected) && !topology.AwaitsRenewalOf(namesake->id)) {
    return Explain({.why = Rejection::Why::kNameInUse, .node = namesake->id}, topology);
  }
  const bool is_awaited = std::ranges::any_of(pass.obstacles, [&](const auto& of_group) {
    return of_group.second == Obstacle{Obstacle::Why::kNodeSilent, namesake->id};
  });
  ReplaceWiped command{namesake->id, card, is_awaited};
  const Decision decision = Decide(topology, 0, command);
  if (const auto* no = std::get_if<Rejection>(&decision)) return Explain(*no, topology);
  return command;
}

}  // namespace kvd::topology
