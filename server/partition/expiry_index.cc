#include "server/partition/expiry_index.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/check.h"

namespace kvd::partition {
namespace {

// Limits of one sweep. Clients may wait for the sweep and its deletions, so it should take about a
// millisecond. Value bytes count because the store reads a whole value to get its expiry time.
constexpr size_t kMaxEntries = 64;
constexpr uint64_t kSweptKeyBytes = uint64_t{64} << 10U;
constexpr uint64_t kSweptValueBytes = uint64_t{4} << 20U;

// Whether `due` equals the expiry time `expires_at` with zero or more low bits cleared.
bool IsDueOf(UnixMillis due, UnixMillis expires_at) {
  if (due == 0) return false;
  const int cleared = std::countr_zero(due);
  return due >> cleared == expires_at >> cleared;
}

}  // namespace

UnixMillis RoundedDue(UnixMillis expires_at, UnixMillis time) {
  KVD_CHECK_OP(<, time, expires_at);
  const uint64_t step = std::bit_floor(std::max<uint64_t>((expires_at - time) / 16, 1));
  return expires_at - expires_at % step;
}

// A partition's time is 0 until it applies an entry with a timestamp. Until then none of its keys
// has an expiry time, so nothing is due.
ExpiryIndex::ExpiryIndex(PartitionId partition, const storage::AppliedRecord& applied)
    : partition_(partition),
      generation_(applied.generation),
      first_{.due = applied.time == 0 ? kNothingDue : 0} {}

void ExpiryIndex::Add(storage::DueKey entry, storage::StoreBatch& batch) {
  if (entry < first_) first_ = entry;
  batch.Add(storage::StoreBatch::SetDue{partition_, generation_, std::move(entry), true});
}

void ExpiryIndex::Remove(storage::DueKey entry, storage::StoreBatch& batch) const {
  batch.Add(storage::StoreBatch::SetDue{partition_, generation_, std::move(entry), false});
}

void ExpiryIndex::Prefetch(const SweepJob& job, const storage::Store& store) const {
  const auto entries = store.ScanDue(partition_, generation_, first_, job.now, kMaxEntries + 1);
  if (!entries.ok()) return;
  uint64_t value_bytes = 0;
  for (const storage::DueKey& entry : *entries) {
    if (entry.due > job.now || value_bytes >= kSweptValueBytes) return;
    const auto head = store.Head(partition_, generation_, entry.key);
    if (head.ok() && *head) value_bytes += (*head)->bytes;
  }
}

StatusOr<Swept> ExpiryIndex::Sweep(const SweepJob& job, const storage::Store& store,
                                   storage::StoreBatch& batch, const AfterExpiredKey& after_key,
                                   const Transactions& open) {
  KVD_ASSIGN_OR_RETURN(const auto entries,
                       store.ScanDue(partition_, generation_, first_, job.now, kMaxEntries + 1));
  Swept swept;
  storage::DueKey first_left{.due = kNothingDue};
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  size_t seen = 0;
  for (; seen < entries.size() && entries[seen].due <= job.now; ++seen) {
    swept.has_more =
        seen == kMaxEntries || key_bytes >= kSweptKeyBytes || value_bytes >= kSweptValueBytes;
    if (swept.has_more) break;
    const storage::DueKey& entry = entries[seen];
    KVD_ASSIGN_OR_RETURN(const auto head, store.Head(partition_, generation_, entry.key));
    if (after_key) after_key();
    key_bytes += entry.key.size();
    value_bytes += head ? head->bytes : 0;
    const bool has_expired = head && storage::HasExpired(head->expires_at, job.now);
    const bool is_kept_by_lock = has_expired && open.LockOn(entry.key) != nullptr;
    if (!head || !IsDueOf(entry.due, head->expires_at) || is_kept_by_lock) {
      Remove(entry, batch);
      continue;
    }
    if (has_expired && !job.is_owner) break;
    if (has_expired) swept.expired.push_back(entry.key);
    storage::DueKey exact{.due = head->expires_at, .key = entry.key};
    if (exact < first_left) first_left = exact;
    if (exact.due == entry.due) continue;
    Remove(entry, batch);
    Add(std::move(exact), batch);
  }
  first_ = seen < entries.size() ? std::min(first_left, entries[seen]) : first_left;
  swept.next_due = next_due();
  swept.visited = seen;
  return swept;
}

}  // namespace kvd::partition
