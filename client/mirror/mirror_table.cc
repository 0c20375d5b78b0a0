#include "client/mirror/mirror_table.h"

#include <algorithm>

namespace kvd::client {

void MirrorTable::Apply(WatchUpdate update, Changes* changes, MirrorChanges* updated) {
  Change(std::move(update), {changes, /*keeps_before=*/updated != nullptr});
  ShowStaged(nullptr, updated);
}

void MirrorTable::Stage(WatchUpdate update) {
  Change(std::move(update), {nullptr, /*keeps_before=*/true});
}

void MirrorTable::Change(WatchUpdate update, Notes notes) {
  Keys restarted;  // These are gone unless a put follows.
  for (WatchEvent& event : update.events) {
    if (event.kind == WatchEvent::Kind::kPut) {
      restarted.erase(event.key);
      unconfirmed_.erase(event.key);
      Put(std::move(event), notes);
    } else if (event.kind != WatchEvent::Kind::kRestart) {
      Erase(event.key, notes);
      if (event.kind == WatchEvent::Kind::kDeleted && !event.catching_up) {
        vanished_.erase(event.key);
      }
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
}

void MirrorTable::EraseExpired(Notes notes) {
  for (const auto& [partition, time] : times_) {
    auto at = by_expiry_.lower_bound({partition, 0, ""});
    while (at != by_expiry_.end() && std::get<0>(*at) == partition && std::get<1>(*at) <= time) {
      Erase(std::string(std::get<2>(*at++)), notes);
    }
  }
}

bool MirrorTable::LacksKeyExpiringBy(UnixMillis time) const {
  const auto is_awaited = [&](std::string_view key) {
    const Held* shown = FindShown(key);
    return shown != nullptr && shown->expires_at != 0 && shown->expires_at <= time;
  };
  if (std::ranges::any_of(vanished_, is_awaited)) return true;
  if (is_atomic_) return false;
  // The newest state may also hide keys that it still has.
  for (auto at = by_expiry_.begin(); at != by_expiry_.end();) {
    const auto& [partition, expires_at, key] = *at;
    if (expires_at > as_of_) {
      at = by_expiry_.lower_bound({PartitionId{partition.value + 1}, 0, ""});
    } else if (is_awaited(key)) {
      return true;
    } else {
      ++at;
    }
  }
  return false;
}

void MirrorTable::ShowStaged(Changes* changes, MirrorChanges* updated) {
  for (const auto& [key, before] : before_) {
    const auto found = keys_.find(key);
    const Entry* now = found == keys_.end() ? nullptr : &found->second.entry;
    if (!before && now == nullptr) continue;
    const auto entry = [&] { return now == nullptr ? std::nullopt : std::optional(*now); };
    const bool has_same_value = before && now != nullptr && before->entry.value == now->value &&
                                before->entry.root == now->root;
    if (updated != nullptr && !has_same_value) updated->emplace_hint(updated->end(), key, entry());
    if (changes != nullptr && (!has_same_value || before->entry.version != now->version)) {
      changes->emplace_back(key, entry());
    }
  }
  before_.clear();
  vanished_.clear();
  shown_as_of_ = as_of_;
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
  by_expiry_.erase({held.partition, held.expires_at, key});
  if (event.expires_at_ms != 0) by_expiry_.emplace(event.partition, event.expires_at_ms, key);
  if (notes.keeps_before) {
    before_.try_emplace(key, is_new ? std::nullopt : std::optional(std::move(held)));
    vanished_.erase(key);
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
  if (notes.keeps_before) {
    before_.try_emplace(key, std::move(found->second));
    vanished_.insert(key);
  }
  keys_.erase(found);
  if (notes.changes != nullptr) notes.changes->emplace_back(key, std::nullopt);
}

const MirrorTable::Held* MirrorTable::FindShown(std::string_view key) const {
  if (const auto before = before_.find(key); before != before_.end()) {
    return before->second && IsShown(*before->second) ? &*before->second : nullptr;
  }
  const auto found = keys_.find(key);
  return found != keys_.end() && IsShown(found->second) ? &found->second : nullptr;
}

std::optional<Entry> MirrorTable::Get(std::string_view key) const {
  const Held* shown = FindShown(key);
  return shown == nullptr ? std::nullopt : std::optional(shown->entry);
}

std::map<std::string, Entry> MirrorTable::All() const {
  std::map<std::string, Entry> all;
  for (const auto& [key, held] : keys_) {
    if (IsShown(held) && !before_.contains(key)) all.emplace_hint(all.end(), key, held.entry);
  }
  for (const auto& [key, held] : before_) {
    if (held && IsShown(*held)) all.emplace(key, held->entry);
  }
  return all;
}

}  // namespace kvd::client
