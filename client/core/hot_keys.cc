#include "client/core/hot_keys.h"

#include <algorithm>

namespace kvd::client {

void HotKeys::Add(const std::vector<std::string>& keys, Deadline now) {
  const absl::MutexLock lock(&mu_);
  for (const std::string& key : keys) {
    ForgetLocked(key);
    if (by_key_.size() == kMaxKeys) ForgetLocked(oldest_first_.front().key);
    const auto added = oldest_first_.insert(oldest_first_.end(), Hot{key, now + kHotFor});
    by_key_.emplace(added->key, added);
  }
}

void HotKeys::Forget(const std::vector<std::string>& keys) {
  const absl::MutexLock lock(&mu_);
  for (const std::string& key : keys) ForgetLocked(key);
}

bool HotKeys::HasAny(const std::vector<std::string>& keys, Deadline now) const {
  const absl::ReaderMutexLock lock(&mu_);
  return std::ranges::any_of(keys, [&](std::string_view key) {
    mu_.AssertReaderHeld();
    const auto hot = by_key_.find(key);
    return hot != by_key_.end() && now < hot->second->until;
  });
}

void HotKeys::ForgetLocked(std::string_view key) {
  if (const auto hot = by_key_.extract(key)) oldest_first_.erase(hot.mapped());
}

}  // namespace kvd::client
