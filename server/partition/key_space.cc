#include "server/partition/key_space.h"

#include <utility>

#include "common/collection_format.h"

namespace kvd::partition {
namespace {

WatchEvent::Change ChangeBetween(const KeySpace::Before& before,
                                 const storage::StoredValue& after) {
  using Change = WatchEvent::Change;
  if (!before.exists || !collection::HaveSameEntries(before.value, after.value))
    return Change::kValue;
  return after.expires_at == before.end() ? Change::kGroups : Change::kExpiry;
}

}  // namespace

StatusOr<KeySpace::Before> KeySpace::Find(const std::string& key, Need need) const {
  if (need == Need::kNothing && !applied_.size_estimate.Counts(key) &&
      !parts_.ledger().owners.MayHave(key)) {
    return Before{};
  }
  Before before{.is_known = true};
  if (const auto it = changed_.find(key); it != changed_.end()) {
    const std::optional<storage::StoredValue>& changed = it->second.value;
    before.stored = storage::HeadOf(changed);
    if (changed && need == Need::kValue) before.value = changed->value;
  } else if (need == Need::kValue) {
    KVD_ASSIGN_OR_RETURN(auto stored, store_.Get(partition_, applied_.generation, key));
    before.stored = storage::HeadOf(stored);
    if (stored) before.value = std::move(stored->value);
  } else {
    KVD_ASSIGN_OR_RETURN(before.stored, store_.Head(partition_, applied_.generation, key));
  }
  before.exists = before.stored && !storage::HasExpired(before.stored->expires_at, applied_.time);
  return before;
}

void KeySpace::Write(std::string&& key, const Before& before, storage::StoredValue&& value,
                     bool is_touch) {
  if (storage::HasExpired(value.expires_at, applied_.time)) {
    if (value.has_parts() && value.parts != before.parts()) parts_.Discard(value.parts);
    return Erase(key, before);
  }
  if (value.parts != before.parts()) parts_.Replace(key, before.parts(), value.parts);
  if (before.stored) applied_.size_estimate.Remove(key, before.stored->bytes);
  applied_.size_estimate.Add(key, value.value.size());
  UpdateExpiryIndex(key, before, value.expires_at);
  if (events_ != nullptr) {
    events_->Add({.version = value.version,
                  .key = key,
                  .value = value.value,
                  .expires_at = value.expires_at,
                  .has_parts = value.has_parts(),
                  .change = is_touch ? WatchEvent::Change::kExpiry : ChangeBetween(before, value)});
  }
  const auto [change, is_first] = changed_.try_emplace(std::move(key));
  if (is_first) change->second.is_overwrite = before.stored.has_value();
  change->second.value = std::move(value);
}

void KeySpace::Erase(const std::string& key, const Before& before) {
  if (before.stored) applied_.size_estimate.Remove(key, before.stored->bytes);
  if (before.parts() != 0) parts_.Replace(key, before.parts(), 0);
  UpdateExpiryIndex(key, before, 0);
  changed_[key].value.reset();
  if (before.is_known && !before.stored) return;
  const bool has_expired = before.is_known && !before.exists;
  const auto kind = has_expired ? WatchEvent::Kind::kExpired : WatchEvent::Kind::kDeleted;
  const Index index = applied_.index + 1;
  removed_.push_back({index, key});
  if (applied_.reign_nonce) removals_.Add(index, key, kind, applied_.removals);
  if (events_ != nullptr) events_->Add({.kind = kind, .version = index, .key = key});
}

void KeySpace::Expire(const std::string& key, const Before& before) {
  if (!before.stored || before.exists) return;
  Erase(key, before);
  ++counts_.expired;
  if (after_key_) after_key_();
}

Status KeySpace::OnUnlocked(const std::string& key) {
  KVD_ASSIGN_OR_RETURN(const Before now, Find(key, Need::kHead));
  if (now.stored && now.stored->expires_at != 0) {
    index_.Add({.due = now.stored->expires_at, .key = key}, index_changes_);
  }
  // The key vanishes with this entry, although its expiry time passed earlier.
  if (now.stored && !now.exists) removed_.push_back({applied_.index + 1, key});
  return OkStatus();
}

// `end` is the key's new expiry time, or 0 for none. If the key had no TTL and gets a short one,
// the exact time is indexed, so that a sweep visits the key only once. Other times are rounded
// down, so that repeated renewals share one index entry.
void KeySpace::UpdateExpiryIndex(const std::string& key, const Before& before, UnixMillis end) {
  constexpr uint64_t kShortTtlMs = 3'600'000;
  const UnixMillis old_expiry = before.stored ? before.stored->expires_at : 0;
  if (end == old_expiry) return;
  if (end != 0) {
    const bool is_exact = before.is_known && before.end() == 0 && end - time() <= kShortTtlMs;
    ++counts_.filed;
    return index_.Add({.due = is_exact ? end : RoundedDue(end, time()), .key = key},
                      index_changes_);
  }
  // The key no longer expires. Its index entry is probably at the exact or the rounded old expiry
  // time, so remove both. If the entry is elsewhere, a sweep removes it when it is due.
  index_.Remove({.due = old_expiry, .key = key}, index_changes_);
  if (storage::HasExpired(old_expiry, time())) return;
  index_.Remove({.due = RoundedDue(old_expiry, time()), .key = key}, index_changes_);
}

void KeySpace::MoveChangesTo(storage::StoreBatch& batch) {
  while (!changed_.empty()) {
    auto change = changed_.extract(changed_.begin());
    std::string& key = change.key();
    if (auto& [value, is_overwrite] = change.mapped(); value) {
      batch.Add(storage::StoreBatch::Put{partition_, applied_.generation, std::move(key),
                                         *std::move(value), is_overwrite});
    } else {
      batch.Add(storage::StoreBatch::Delete{partition_, applied_.generation, std::move(key)});
    }
  }
  for (auto& change : index_changes_.changes()) batch.changes().push_back(std::move(change));
  index_changes_.changes().clear();
  removals_.MoveChangesTo(batch, partition_, applied_);
}

}  // namespace kvd::partition
