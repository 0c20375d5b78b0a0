#include "server/node/replicas/kept_cuts.h"

#include <algorithm>
#include <chrono>

#include <utility>
#include "server/partition/reads/scan_snapshots.h"

namespace kvd::node {

using partition::ScanSnapshots;

// A cut that is tried again keeps its id, and its later Mark replaces the earlier one.
void KeptCuts::Keep(PartitionId partition, const partition::CutState& state) {
  if (!kept_.contains(state.cut) && kept_.size() == kMaxKept) {
    const auto worth = [](const auto& one) {
      return std::pair(one.second.is_read, one.second.until);
    };
    kept_.erase(std::ranges::min_element(kept_, {}, worth));
  }
  const Kept fresh{context_.now, context_.now + ScanSnapshots::kMaxIdle, ScanSnapshots::kMaxAge};
  kept_.try_emplace(state.cut, fresh).first->second.states[partition] = state.snapshot;
}

bool KeptCuts::KeepOfSnapshot(uint64_t id, PartitionId partition, State state) {
  if (!snapshots_.contains(id) && !HasRoomForSnapshot()) return false;
  const Kept fresh{context_.now, context_.now + ScanSnapshots::kMaxIdle, kMaxSnapshotAge};
  snapshots_.try_emplace(id, fresh).first->second.states[partition] = std::move(state);
  return true;
}

KeptCuts::State KeptCuts::FindOfSnapshot(uint64_t id, PartitionId partition) const {
  const auto kept = snapshots_.find(id);
  if (kept == snapshots_.end()) return nullptr;
  const auto state = kept->second.states.find(partition);
  return state != kept->second.states.end() ? state->second : nullptr;
}

void KeptCuts::Release(uint64_t id) {
  Drop({&id, 1});
  for (const NodeId peer : peers_->ids()) outbox_.FrameTo(peer).released_snapshots.push_back(id);
  outbox_.TellShards(SnapshotReleased{id});
}

void KeptCuts::Drop(std::span<const uint64_t> ids) {
  for (const uint64_t id : ids) snapshots_.erase(id);
}

void KeptCuts::Forget(PartitionId partition) {
  for (auto& [cut, kept] : kept_) kept.states.erase(partition);
  for (auto& [id, kept] : snapshots_) kept.states.erase(partition);
}

std::shared_ptr<const storage::PartitionSnapshot> KeptCuts::Find(PartitionId partition,
                                                                 const BackupCut& name) const {
  const auto kept = kept_.find(name.id);
  if (kept == kept_.end()) return nullptr;
  const auto state = kept->second.states.find(partition);
  if (state == kept->second.states.end()) return nullptr;
  return state->second->applied().index == name.index ? state->second : nullptr;
}

void KeptCuts::OnRead(uint64_t cut) {
  constexpr Duration kTellEvery = std::chrono::seconds(5);
  Renew({&cut, 1});
  std::erase_if(told_, [this](const auto& one) { return one.second <= context_.now; });
  if (!told_.try_emplace(cut, context_.now + kTellEvery).second) return;
  for (const NodeId peer : peers_->ids()) outbox_.FrameTo(peer).cuts.push_back(cut);
  outbox_.TellShards(CutInUse{cut});
}

void KeptCuts::Renew(std::span<const uint64_t> cuts) {
  for (const uint64_t cut : cuts) {
    auto& table = kept_.contains(cut) ? kept_ : snapshots_;
    const auto found = table.find(cut);
    if (found == table.end()) continue;
    Kept& kept = found->second;
    kept.is_read = true;
    kept.until = std::min(context_.now + ScanSnapshots::kMaxIdle, kept.taken + kept.max_age);
  }
}

void KeptCuts::Advance(bool is_disk_full) {
  const auto is_over = [&](const auto& one) {
    const Kept& kept = one.second;
    return kept.until <= context_.now ||
           (is_disk_full && kept.taken + ScanSnapshots::kMaxAgeOnFullDisk <= context_.now);
  };
  std::erase_if(kept_, is_over);
  std::erase_if(snapshots_, is_over);
}

Instant KeptCuts::NextWakeAt() const {
  Instant wake = Instant::max();
  for (const auto& [cut, kept] : kept_) wake = std::min(wake, kept.until);
  for (const auto& [id, kept] : snapshots_) wake = std::min(wake, kept.until);
  return wake;
}

}  // namespace kvd::node
