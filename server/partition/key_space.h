// A view of one partition's keys while a run of log entries is applied: the store, overlaid with
// the run's changes so far. Keeps the key count, the expiry index and the parts consistent with the
// values.
//
// Pure except for reading the store. Threading: confined to the applier thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/event_batch.h"
#include "server/partition/expiry_index.h"
#include "server/partition/part_space.h"
#include "server/partition/removals.h"
#include "server/storage/recent_changes.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct RunCounts {
  uint64_t expired = 0;        // Expired keys that were deleted.
  uint64_t touched_bytes = 0;  // Bytes of values that were written, and are not in the entries.
  uint64_t filed = 0;          // Entries added to the expiry index.
};

class KeySpace {
 public:
  // How much of a key's old state a write must read: nothing, the metadata (head), or the value
  // too. With kNothing, Find() usually does not access the store.
  enum class Need : uint8_t { kNothing, kHead, kValue };

  struct Before {
    bool is_known = false;                           // False if the key was not looked up.
    std::optional<storage::StoredHead> stored = {};  // Stored metadata, even of an expired value.
    bool exists = false;                             // The key is stored and has not expired.
    std::string value = {};                          // The old value; set only for Need::kValue.

    [[nodiscard]] Version version() const { return exists ? stored->version : 0; }
    [[nodiscard]] UnixMillis end() const { return exists ? stored->expires_at : 0; }
    [[nodiscard]] PartsId parts() const { return stored ? stored->parts : 0; }
  };

  // All reference arguments must outlive this object. Changes are added to `events`, unless it is
  // null.
  KeySpace(PartitionId partition, storage::AppliedRecord& applied, ExpiryIndex& index,
           RemovalWriter& removals, PartSpace& parts, const storage::Store& store,
           const AfterExpiredKey& after_key, EventBatch::Builder* events)
      : partition_(partition),
        applied_(applied),
        index_(index),
        removals_(removals),
        parts_(parts),
        store_(store),
        after_key_(after_key),
        events_(events) {}

  [[nodiscard]] UnixMillis time() const { return applied_.time; }
  [[nodiscard]] PartSpace& parts() { return parts_; }
  [[nodiscard]] const PartSpace& parts() const { return parts_; }

  [[nodiscard]] StatusOr<Before> Find(const std::string& key, Need need) const;

  // Stores `value`, or erases the key if `value` has already expired. The parts of `before` become
  // trash, unless they are stored again.
  void Write(std::string&& key, const Before& before, storage::StoredValue&& value,
             bool is_touch = false);
  void Erase(const std::string& key, const Before& before);

  void Expire(const std::string& key, const Before& before);

  // Call this when an intent no longer locks the key, so that the key can expire again.
  [[nodiscard]] Status OnUnlocked(const std::string& key);

  void CountTouched(uint64_t bytes) { counts_.touched_bytes += bytes; }
  [[nodiscard]] const RunCounts& counts() const { return counts_; }

  void MoveChangesTo(storage::StoreBatch& batch);

  // The keys that were erased, and those that only a lock had kept from expiring.
  [[nodiscard]] std::vector<storage::RemovedKey> TakeRemoved() { return std::move(removed_); }

 private:
  struct Change {
    std::optional<storage::StoredValue> value;
    bool is_overwrite = false;  // Of what the store had before the first change.
  };

  void UpdateExpiryIndex(const std::string& key, const Before& before, UnixMillis end);

  const PartitionId partition_;
  storage::AppliedRecord& applied_;
  ExpiryIndex& index_;
  RemovalWriter& removals_;
  PartSpace& parts_;
  const storage::Store& store_;
  const AfterExpiredKey& after_key_;
  EventBatch::Builder* const events_;
  std::map<std::string, Change> changed_;
  storage::StoreBatch index_changes_;
  std::vector<storage::RemovedKey> removed_;
  RunCounts counts_;
};

}  // namespace kvd::partition
