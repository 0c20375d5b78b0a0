#include "tests/simulation/rules/intents.h"

#include <algorithm>

namespace kvd::simulation {
namespace {

constexpr Index kLatestEntry = std::numeric_limits<Index>::max() - 1;

}  // namespace

template <typename Fits>
bool Intents::HasItem(PartitionId partition, Index index, const Fits& fits) const {
  const auto found = all_.find(partition);
  return found != all_.end() && std::ranges::any_of(found->second, [&](const Intent& intent) {
           return intent.vote <= index && index < intent.finished &&
                  std::ranges::any_of(intent.items.writes, fits);
         });
}

Intents::Intent* Intents::Find(PartitionId partition, const partition::Attempt& attempt) {
  for (Intent& intent : all_[partition]) {
    if (intent.attempt == attempt && intent.finished > kLatestEntry) return &intent;
  }
  return nullptr;
}

bool Intents::Locks(PartitionId partition, const std::string& key) const {
  return HasItem(partition, kLatestEntry, [&](const auto& item) { return item.key == key; });
}

Index Intents::OwedTo(PartitionId partition, const std::string& key) const {
  const auto found = all_.find(partition);
  if (found == all_.end()) return 0;
  const auto writes = [&](const auto& item) { return item.key == key && item.writes(); };
  for (const Intent& intent : found->second) {
    const bool is_owed = intent.is_committed && intent.finished > kLatestEntry;
    if (is_owed && std::ranges::any_of(intent.items.writes, writes)) return intent.vote;
  }
  return 0;
}

bool Intents::Conflicts(PartitionId partition, const partition::Mutation& mutation) const {
  return std::ranges::any_of(mutation.writes, [&](const partition::KeyWrite& write) {
    return write.action != partition::KeyWrite::Action::kExpire &&
           HasItem(partition, kLatestEntry, [&](const partition::KeyWrite& item) {
             return item.key == write.key && (item.writes() || write.writes());
           });
  });
}

bool Intents::WasWriting(PartitionId partition, const KeyRange& range, Index index) const {
  return HasItem(partition, index, [&](const partition::KeyWrite& item) {
    return item.writes() && range.Contains(item.key);
  });
}

}  // namespace kvd::simulation
