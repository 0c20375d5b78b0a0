#include "server/node/replicas/disk_space.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/bytes.h"
#include "server/partition/edit.h"
#include "server/partition/patch.h"

namespace kvd::node {
namespace {

constexpr size_t kNextToNothing = size_t{64} << 10U;

// What a patch or an edit replaces and stores. An edit that shrinks frees at least what it stores.
std::optional<partition::PatchSizes> RewrittenBy(const KeyWrite& write) {
  if (write.is_patch()) return partition::SizesOfPatch(write.value);
  const auto edit = write.has_edit() ? partition::DecodeEdit(write.value) : std::nullopt;
  if (!edit) return std::nullopt;
  const uint64_t stored = edit->stored_bytes();
  if (edit->shrinks) return partition::PatchSizes{stored, stored};
  return partition::PatchSizes{0, std::max(stored, write.bytes())};
}

bool DiscardsDraft(const KeyWrite& write) {
  if (write.action != KeyWrite::Action::kDraft) return false;
  const auto edit = partition::DecodeEdit(write.value);
  return edit && edit->draft != 0 && edit->parts.empty();
}

bool UsesReserve(const Operation& operation) {
  if (const auto* errand = std::get_if<Errand>(&operation)) return errand->uses_reserve;
  const auto* command = std::get_if<Command>(&operation);
  return command != nullptr && command->uses_reserve;
}

// Deletes need none, and neither do patches and edits that together do not grow their partition.
// But the old values stay until a compaction, so large ones need space once no room is left for
// that.
bool NeedsSpace(const Operation& operation, const Headroom& headroom) {
  const bool spans_partitions =
      std::holds_alternative<Command>(operation) && std::get<Command>(operation).is_transaction;
  partition::PatchSizes all;
  for (const KeyWrite& write : WritesOf(operation)) {
    if (write.traits().may_grow) return !DiscardsDraft(write);
    const auto sizes = RewrittenBy(write);
    if (!sizes) continue;
    if (spans_partitions && sizes->after > sizes->before) return true;
    all = {all.before + sizes->before, all.after + sizes->after};
  }
  return all.after > all.before || (headroom.takes_up_to == 0U && all.after > kNextToNothing);
}

// The reserve is for writes only while it still has room for a compaction.
bool IsFullFor(const Operation& operation, const Headroom& headroom) {
  return headroom.full && (!UsesReserve(operation) || headroom.takes_up_to == 0U);
}

Refusal DiskFull(PartitionId partition, const std::string& node, std::string message) {
  return RefusalOf(Reason::kDiskFull, partition, std::move(message), {{"node", node}});
}

// Whether `member` can catch up from the leader's log, without a snapshot. If `has_committed` is
// set, the member must also have all committed entries already.
bool IsNear(const raft::Replica& leader, ReplicaId member, bool has_committed) {
  const auto progress = leader.ProgressOf(member);
  if (!progress) return false;
  return progress->match + 1 >= leader.first() &&
         (!has_committed || progress->match >= leader.commit());
}

}  // namespace

bool DiskSpace::OnMeasured(uint64_t used_bytes, const topology::Disk& disk,
                           const Headroom& headroom) {
  disk_ = disk;
  used_bytes_ = used_bytes;
  const Headroom before = std::exchange(headroom_, headroom);
  if (headroom.full != before.full) {
    outbox_.LogOnce(
        {headroom.full ? LogLevel::kError : LogLevel::kInfo,
         "node",
         headroom.full
             ? "disk is full, puts are refused until it is not: delete something, or make room"
             : "disk has room again, puts are accepted",
         {}});
  }
  if (headroom.takes_up_to.has_value() != before.takes_up_to.has_value()) {
    outbox_.LogOnce({headroom.takes_up_to ? LogLevel::kError : LogLevel::kInfo,
                     "node",
                     headroom.takes_up_to
                         ? "disk is full even for what others put: the replicas here fall behind"
                         : "disk has room for what others put: the replicas here catch up",
                     {}});
  }
  return headroom.full && !before.full;
}

bool DiskSpace::LacksSpaceFor(const Request& request) const {
  return IsFullFor(request.operation, headroom_) && !request.is_system() &&
         NeedsSpace(request.operation, headroom_);
}

// Owners learn of the free space only with the next heartbeat, and a small disk fills faster than
// that. The snapshot of an emptied partition is always taken, because it frees space.
bool DiskSpace::LacksSpaceFor(const SnapshotChunk& chunk) const {
  return headroom_.takes_up_to == 0U && chunk.bytes.size() > kNextToNothing &&
         PartitionOf(chunk.group) != topology::kSystemPartition;
}

std::optional<Refusal> DiskSpace::Refuse(const Request& request, Instant now) const {
  if (!headroom_.full && !spares_) return std::nullopt;
  if (request.is_system() || !NeedsSpace(request.operation, headroom_)) return std::nullopt;
  const PartitionId partition = request.partition;
  if (IsFullFor(request.operation, headroom_)) {
    const std::string& self = context_.card.name;
    return DiskFull(
        partition, self,
        fmt::format("the disk of {} is full: {} of {} are free, and it keeps more free "
                    "than that, for storage.min_free and to go on working; not written, "
                    "deletes still work",
                    self, FormatBytes(disk_.capacity_bytes - disk_.used_bytes),
                    FormatBytes(disk_.capacity_bytes)));
  }
  const LocalReplica& replica = *replicas_->Get(partition);
  const auto is_up = [&](NodeId id) { return !peers_->IsDown(id, now); };
  const auto has_space = [&](NodeId id) {
    const Takes takes = TakesOf(partition, id);
    return takes == Takes::kAll || (takes == Takes::kNeeded && UsesReserve(request.operation));
  };
  const auto counts = [&](NodeId id) { return is_up(id) && has_space(id); };
  if (replica.HasMajority(counts)) return std::nullopt;
  if (!replica.HasMajority(is_up)) return std::nullopt;  // Full disks are not the cause.
  const auto members = replica.raft().configuration().All();
  const auto full = std::ranges::find_if(members, [&](const raft::ReplicaDescriptor& each) {
    return each.node != context_.self && is_up(each.node) && !has_space(each.node);
  });
  const std::string name = context_.NameOf(full->node);
  return DiskFull(
      partition, name,
      fmt::format("the disk of {} is full, and without it partition {} has no majority; "
                  "not written, deletes still work",
                  name, partition.value));
}

// Decides, from the free space that `peer` has reported, which entries it may be sent. The system
// group is written even to full disks, because otherwise the cluster could not be changed.
DiskSpace::Takes DiskSpace::TakesOf(PartitionId partition, NodeId peer) const {
  const auto most = peers_->TakesUpTo(peer);
  if (!most || partition == topology::kSystemPartition) return Takes::kAll;
  const LocalReplica* replica = replicas_->Get(partition);
  if (replica == nullptr || replica->size().bytes <= *most) return Takes::kAll;
  return *most > 0 ? Takes::kNeeded : Takes::kNewest;
}

// Pauses replication to peers whose disks are full, because more data would make them stop. Such a
// peer catches up when it has space again. Until then, it still gets the entries of any partition
// that has shrunk enough to fit, so that deletes reach it.
void DiskSpace::SpareFullDisks() {
  const std::vector<NodeId> peers = peers_->ids();
  const bool before = std::exchange(spares_, std::ranges::any_of(peers, [this](NodeId peer) {
                                      return peers_->TakesUpTo(peer).has_value();
                                    }));
  if (!spares_ && !before) return;
  for (const auto& [partition, replica] : replicas_->all()) {
    if (replica.Leads()) HoldBack(replica);
  }
}

// Pauses replication to members with full disks, except as far as the group's majority needs them.
void DiskSpace::HoldBack(const LocalReplica& leader) {
  const PartitionId partition = leader.partition();
  const bool has_majority = leader.HasMajority([&](NodeId node) {
    return peers_->IsReachable(node) && TakesOf(partition, node) == Takes::kAll;
  });
  for (const raft::ReplicaDescriptor& member : leader.raft().configuration().All()) {
    const Takes most = TakesOf(partition, member.node);
    const bool held = most != Takes::kAll &&
                      (has_majority || !IsNear(leader.raft(), member.id, most == Takes::kNewest));
    replicas_->HoldBack(partition, member.node, held);
  }
}

}  // namespace kvd::node
