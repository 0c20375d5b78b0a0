// The keys of one partition while a run of entries is applied: the store, and on top of it what the
// entries so far have changed. Keeps the count of keys and the expiry index in step with the
// values.
//
// Pure but for reading the store. Threading: confined to the thread that applies.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/expiry_index.h"
#include "server/storage/store.h"

namespace kvd::partition {

// What a run of entries did that their outcomes do not tell.
struct RunCounts {
  uint64_t expired = 0;        // Keys that were cleared up.
  uint64_t touched_bytes = 0;  // Of values that were written anew, and are not in the log.
  uint64_t filed = 0;          // Entries added to the expiry index.
};

class KeySpace {
 public:
  // How much a write has to know of its key. A blind write does not wait for the disk.
  enum class Need : uint8_t { kNothing, kHead, kValue };

  // What a write finds.
  struct Before {
    bool is_known = false;                           // False: nobody looked.
    std::optional<storage::StoredHead> stored = {};  // Expired or not.
    bool exists = false;                             // Stored, and not expired.
    std::string value = {};                          // With Need::kValue.

    [[nodiscard]] Version version() const { return exists ? stored->version : 0; }
    [[nodiscard]] UnixMillis end() const { return exists ? stored->expires_at : 0; }
  };

  // Everything referred to must outlive this.
  KeySpace(PartitionId partition, storage::AppliedRecord& applied, ExpiryIndex& index,
           const storage::Store& store, const AfterExpiredKey& after_key)
      : partition_(partition),
        applied_(applied),
        index_(index),
        store_(store),
        after_key_(after_key) {}

  [[nodiscard]] UnixMillis time() const { return applied_.time; }

  [[nodiscard]] StatusOr<Before> Find(const std::string& key, Need need) const;

  // A value that has expired already erases the key.
  void Write(std::string&& key, const Before& before, storage::StoredValue&& value);
  void Erase(const std::string& key, const Before& before);

  // Erases the key if it has expired, and counts that.
  void Expire(const std::string& key, const Before& before);

  void CountTouched(uint64_t bytes) { counts_.touched_bytes += bytes; }
  [[nodiscard]] const RunCounts& counts() const { return counts_; }

  void MoveChangesTo(storage::StoreBatch& batch);

 private:
  void Refile(const std::string& key, const Before& before, UnixMillis end);

  const PartitionId partition_;
  storage::AppliedRecord& applied_;
  ExpiryIndex& index_;
  const storage::Store& store_;
  const AfterExpiredKey& after_key_;
  std::map<std::string, std::optional<storage::StoredValue>> changed_;
  storage::StoreBatch index_changes_;
  RunCounts counts_;
};

}  // namespace kvd::partition
