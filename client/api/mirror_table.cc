#include "client/api/mirror_table.h"

namespace kvd::client {

void MirrorTable::Apply(WatchUpdate update, Changes* changes) {
  Keys restarted;  // These are gone unless a put follows.
  for (WatchEvent& event : update.events) {
    if (event.kind == WatchEvent::Kind::kPut) {
      restarted.erase(event.key);
      unconfirmed_.erase(event.key);
      Put(std::move(event), changes);
    } else if (event.kind != WatchEvent::Kind::kRestart) {
      Erase(event.key, changes);
    } else {
      for (auto at = by_partition_.lower_bound({event.partition, event.key});
           at != by_partition_.end() && at->first == event.partition &&
           (event.end.empty() || at->second < event.end);
           ++at) {
        restarted.emplace(at->second);
      }
    }
  }
  if (update.caught_up) restarted.merge(std::exchange(unconfirmed_, {}));
  for (const std::string& key : restarted) Erase(key, changes);
  if (update.as_of_ms != 0) as_of_ = update.as_of_ms;
}

void MirrorTable::BeginAnew() {
  for (const auto& [key, held] : keys_) unconfirmed_.insert(key);
}

void MirrorTable::Put(WatchEvent event, Changes* changes) {
  const auto [at, is_new] = keys_.try_emplace(std::move(event.key));
  auto& [key, held] = *at;
  const bool is_same = !is_new && held.entry.version == event.version &&
                       held.entry.value == event.value && held.entry.root == event.root;
  if (is_new || held.partition != event.partition) {
    by_partition_.erase({held.partition, key});
    by_partition_.emplace(event.partition, key);
  }
  held = {{std::move(event.value), event.version, event.has_parts, std::move(event.root)},
          event.expires_at_ms,
          event.partition};
  if (changes != nullptr && !is_same) changes->emplace_back(key, held.entry);
}

void MirrorTable::Erase(const std::string& key, Changes* changes) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  by_partition_.erase({found->second.partition, key});
  keys_.erase(found);
  if (changes != nullptr) changes->emplace_back(key, std::nullopt);
}

std::optional<Entry> MirrorTable::Get(std::string_view key) const {
  const auto found = keys_.find(key);
  if (found == keys_.end() || !IsShown(found->second)) return std::nullopt;
  return found->second.entry;
}

std::map<std::string, Entry> MirrorTable::All() const {
  std::map<std::string, Entry> all;
  for (const auto& [key, held] : keys_) {
    if (IsShown(held)) all.emplace_hint(all.end(), key, held.entry);
  }
  return all;
}

}  // namespace kvd::client
