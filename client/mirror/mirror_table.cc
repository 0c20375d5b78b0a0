#include "client/mirror/mirror_table.h"

namespace kvd::client {

void MirrorTable::Apply(WatchUpdate update, Changes* changes, MirrorChanges* updated) {
  const Notes notes{changes, updated};
  Keys restarted;  // These are gone unless a put follows.
  for (WatchEvent& event : update.events) {
    if (event.kind == WatchEvent::Kind::kPut) {
      restarted.erase(event.key);
      unconfirmed_.erase(event.key);
      Put(std::move(event), notes);
    } else if (event.kind != WatchEvent::Kind::kRestart) {
      Erase(event.key, notes);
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
  for (const std::string& key : restarted) Erase(key, notes);
  if (update.as_of_ms != 0) as_of_ = update.as_of_ms;
  for (const auto& [partition, time] : update.times_ms) times_[partition] = time;
  EraseExpired(notes);
  if (updated != nullptr) KeepDifferences(*updated);
}

void MirrorTable::EraseExpired(Notes notes) {
  for (const auto& [partition, time] : times_) {
    auto at = by_expiry_.lower_bound({partition, 0, ""});
    while (at != by_expiry_.end() && std::get<0>(*at) == partition && std::get<1>(*at) <= time) {
      Erase(std::string(std::get<2>(*at++)), notes);
    }
  }
}

void MirrorTable::KeepDifferences(MirrorChanges& before) const {
  for (auto at = before.begin(); at != before.end();) {
    auto& [key, entry] = *at;
    const auto found = keys_.find(key);
    const Entry* now = found == keys_.end() ? nullptr : &found->second.entry;
    const bool is_same = entry && now != nullptr
                             ? entry->value == now->value && entry->root == now->root
                             : !entry && now == nullptr;
    if (!is_same) entry = now == nullptr ? std::nullopt : std::optional(*now);
    at = is_same ? before.erase(at) : std::next(at);
  }
}

void MirrorTable::BeginAnew() {
  times_.clear();
  for (const auto& [key, held] : keys_) unconfirmed_.insert(key);
}

void MirrorTable::Put(WatchEvent event, Notes notes) {
  const auto [at, is_new] = keys_.try_emplace(std::move(event.key));
  auto& [key, held] = *at;
  const bool is_same = !is_new && held.entry.version == event.version &&
                       held.entry.value == event.value && held.entry.root == event.root;
  if (is_new || held.partition != event.partition) {
    by_partition_.erase({held.partition, key});
    by_partition_.emplace(event.partition, key);
  }
  if (is_atomic_) {
    by_expiry_.erase({held.partition, held.expires_at, key});
    if (event.expires_at_ms != 0) by_expiry_.emplace(event.partition, event.expires_at_ms, key);
  }
  if (notes.before != nullptr) {
    notes.before->try_emplace(key, is_new ? std::nullopt : std::optional(std::move(held.entry)));
  }
  held = {{std::move(event.value), event.version, event.has_parts, std::move(event.root)},
          event.expires_at_ms,
          event.partition};
  if (notes.changes != nullptr && !is_same) notes.changes->emplace_back(key, held.entry);
}

void MirrorTable::Erase(const std::string& key, Notes notes) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  by_partition_.erase({found->second.partition, key});
  by_expiry_.erase({found->second.partition, found->second.expires_at, key});
  if (notes.before != nullptr) notes.before->try_emplace(key, std::move(found->second.entry));
  keys_.erase(found);
  if (notes.changes != nullptr) notes.changes->emplace_back(key, std::nullopt);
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
