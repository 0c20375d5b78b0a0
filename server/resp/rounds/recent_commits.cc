#include "server/resp/rounds/recent_commits.h"

#include <algorithm>
#include <utility>

namespace kvd::resp {

void RecentCommits::Put(std::string_view key, KeyGuess state) {
  if (!IsDistrusted(key)) Keep(key, {std::move(state), backend_.Now() + kKeptFor});
}

void RecentCommits::Forget(std::string_view key) {
  const Entry* entry = entries_.Find(key);
  if (entry != nullptr && entry->state) entries_.Remove(key);
}

void RecentCommits::Distrust(std::string_view key) {
  Keep(key, {std::nullopt, backend_.Now() + kDistrustFor});
}

const KeyGuess* RecentCommits::GuessOf(std::string_view key) {
  const Entry* entry = entries_.Find(key);
  return entry != nullptr && entry->state && backend_.Now() < entry->until ? &*entry->state
                                                                           : nullptr;
}

bool RecentCommits::Load(std::span<const std::string_view> keys, KeyTable& table) {
  const auto is_known = [this](std::string_view key) {
    const KeyGuess* guess = GuessOf(key);
    return guess != nullptr && !guess->has_expiry;
  };
  if (keys.empty() || !std::ranges::all_of(keys, is_known)) return false;
  for (const std::string_view key : keys) table.Load(key, *entries_.Find(key)->state);
  return true;
}

bool RecentCommits::IsDistrusted(std::string_view key) {
  const Entry* entry = entries_.Find(key);
  return entry != nullptr && !entry->state && backend_.Now() < entry->until;
}

void RecentCommits::Keep(std::string_view key, Entry entry) {
  constexpr size_t kCapacity = size_t{2} << 20U;
  const size_t bytes = entry.state && entry.state->value.is_set() ? entry.state->value.size() : 0;
  entries_.Put(key, std::move(entry), bytes, kCapacity);
}

}  // namespace kvd::resp
