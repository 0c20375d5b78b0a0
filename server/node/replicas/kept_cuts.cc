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
  const Kept fresh{.taken = context_.now, .until = context_.now + ScanSnapshots::kMaxIdle};
  kept_.try_emplace(state.cut, fresh).first->second.states[partition] = state.snapshot;
}

void KeptCuts::Forget(PartitionId partition) {
  for (auto& [cut, kept] : kept_) kept.states.erase(partition);
}

std::shared_ptr<const storage::PartitionSnapshot> KeptCuts::Find(PartitionId partition,
                                                                 const ScanSnapshot& name) const {
  const auto kept = kept_.find(name.cut);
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
    const auto found = kept_.find(cut);
    if (found == kept_.end()) continue;
    Kept& kept = found->second;
    kept.is_read = true;
    kept.until =
        std::min(context_.now + ScanSnapshots::kMaxIdle, kept.taken + ScanSnapshots::kMaxAge);
  }
}

void KeptCuts::Advance(bool is_disk_full) {
  std::erase_if(kept_, [&](const auto& one) {
    const Kept& kept = one.second;
    return kept.until <= context_.now ||
           (is_disk_full && kept.taken + ScanSnapshots::kMaxAgeOnFullDisk <= context_.now);
  });
}

Instant KeptCuts::NextWakeAt() const {
  Instant wake = Instant::max();
  for (const auto& [cut, kept] : kept_) wake = std::min(wake, kept.until);
  return wake;
}

}  // namespace kvd::node
