// The data of a node: for every partition its keys and values, and how far its log has been applied
// to them. README.md lists all files of a node and says when they are durable.
//
// A write is not durable until a flush; after a crash the log restores the rest. The writes of one
// partition become durable in order. A batch is atomic per partition: after a crash all of its
// changes to that partition are present, or none.
//
// Threading: thread-safe. All calls but Peek() may block on the disk: keep them off shard threads.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/key_range.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/size_estimate.h"

namespace kvd::storage {

// Identifies one copy of a partition's data on this node. A snapshot from the leader is written
// beside the current copy, under the next generation number.
using Generation = uint64_t;

// A generation has a second table of values, for the parts of its keys (common/parts.h). Values are
// put, deleted, looked up and visited there by naming the table in place of the generation. It is
// dropped with its generation, and is not in the key index.
inline constexpr Generation kPartTableBit = Generation{1} << 63U;
constexpr Generation PartTableOf(Generation generation) {
  return generation | kPartTableBit;
}
constexpr bool IsPartTable(Generation generation) {
  return (generation & kPartTableBit) != 0;
}

// Names the parts of one key in that table; 0 means none.
using PartsId = uint64_t;

struct StoredValue {
  Version version = 0;
  std::string value;
  UnixMillis expires_at = 0;  // When the value expires; 0 means never.
  PartsId parts = 0;

  [[nodiscard]] bool has_parts() const { return parts != 0; }

  friend bool operator==(const StoredValue&, const StoredValue&) = default;
};

// The result of a lookup. `value` is nullopt if the key is absent.
struct KnownValue {
  std::optional<StoredValue> value;

  friend bool operator==(const KnownValue&, const KnownValue&) = default;
};

struct StoredHead {
  Version version = 0;
  uint64_t bytes = 0;  // The size of the value.
  UnixMillis expires_at = 0;
  PartsId parts = 0;

  friend bool operator==(const StoredHead&, const StoredHead&) = default;
};

[[nodiscard]] inline std::optional<StoredHead> HeadOf(const std::optional<StoredValue>& value) {
  if (!value) return std::nullopt;
  return StoredHead{.version = value->version,
                    .bytes = value->value.size(),
                    .expires_at = value->expires_at,
                    .parts = value->parts};
}

// Whether a value has expired at the partition's time `time`. An `expires_at` of 0 means never.
constexpr bool HasExpired(UnixMillis expires_at, UnixMillis time) {
  return expires_at != 0 && expires_at <= time;
}

// How many StoredTransactions of each kind a partition has, see partition/transactions.h.
struct TransactionCounts {
  uint32_t intents = 0;
  uint32_t records = 0;

  friend bool operator==(const TransactionCounts&, const TransactionCounts&) = default;
};

// How far a replica has noted the removals of keys, see partition/removals.h.
struct RemovalsKept {
  Index after = 0;     // Those of later entries were noted.
  uint64_t pages = 0;  // How many pages were ever begun.

  friend bool operator==(const RemovalsKept&, const RemovalsKept&) = default;
};

struct PartsSize {
  uint64_t count = 0;
  uint64_t bytes = 0;

  void operator+=(const PartsSize& other) { *this = {count + other.count, bytes + other.bytes}; }
  void operator-=(const PartsSize& other) { *this = {count - other.count, bytes - other.bytes}; }

  friend bool operator==(const PartsSize&, const PartsSize&) = default;
};

struct PartTotals {
  PartsSize live = {};   // Of keys and drafts.
  PartsSize trash = {};  // Those that this replica has yet to delete.

  friend bool operator==(const PartTotals&, const PartTotals&) = default;
};

// How far a partition's Raft log has been applied. Written atomically with the entries' effects.
struct AppliedRecord {
  Index index = 0;
  Term term = 0;
  Generation generation = 1;
  SizeEstimate size_estimate = {};  // The number and size of this generation's keys.
  std::string configuration = {};   // Encoded Raft configuration; empty for the initial one.

  // The sessions of clients whose last request was at or below this log index may have been dropped
  // (partition/sessions.h).
  Index floor = 0;

  // The index of the snapshot that installed this generation; 0 if none did. A snapshot is
  // installed before the log is reset, so a crash in between leaves `index` beyond the end of the
  // log. That is valid only if `index` equals `snapshot_index`.
  Index snapshot_index = 0;

  // The partition's time: the latest timestamp in any applied entry. It alone decides key expiry.
  UnixMillis time = 0;

  // nullopt until the partition takes part in a transaction.
  std::optional<TransactionCounts> transactions = {};

  // The nonce of the reign that covers `index`; nullopt until the partition has a history of reigns
  // (partition/history.h).
  std::optional<uint64_t> reign_nonce = {};
  RemovalsKept removals = {};  // Only with `reign_nonce`.

  std::optional<PartTotals> parts = {};  // nullopt until the partition has had parts.

  // The keys with their values and parts.
  [[nodiscard]] DataSize size() const {
    DataSize total = size_estimate.total();
    if (parts) total.bytes += parts->live.bytes;
    return total;
  }

  friend bool operator==(const AppliedRecord&, const AppliedRecord&) = default;
};

struct StoredKey {
  std::string key;
  StoredValue value;

  friend bool operator==(const StoredKey&, const StoredKey&) = default;
};

// A partition's record of one client's requests. `state` is opaque; see partition/sessions.h.
struct StoredSession {
  uint64_t client = 0;
  std::string state;

  friend bool operator==(const StoredSession&, const StoredSession&) = default;
};

// A partition's record of an open transaction. `state` is opaque; see partition/transactions.h.
struct StoredTransaction {
  Index index = 0;  // The log entry that created it.
  std::string state;

  friend bool operator==(const StoredTransaction&, const StoredTransaction&) = default;
};

// An entry of a partition's expiry index, see partition/expiry_index.h.
struct DueKey {
  UnixMillis due = 0;
  std::string key = {};

  friend auto operator<=>(const DueKey&, const DueKey&) = default;
};

// A list of changes for Store::Write(), atomic per partition. Later changes to a key win.
class StoreBatch {
 public:
  struct Put {
    PartitionId partition;
    Generation generation;
    std::string key;
    StoredValue value;
    bool is_overwrite = false;  // The store is known to have the key, which spares it some work.
  };
  struct Delete {
    PartitionId partition;
    Generation generation;
    std::string key;
  };
  struct SetApplied {
    PartitionId partition;
    AppliedRecord record;
  };
  // Deletes all that a generation holds.
  struct DropGeneration {
    PartitionId partition;
    Generation generation;
  };
  struct PutSession {
    PartitionId partition;
    Generation generation;
    StoredSession session;
  };
  struct DeleteSession {
    PartitionId partition;
    Generation generation;
    uint64_t client = 0;
  };
  // Deletes all of a partition, including its applied record, as if it had never been applied.
  struct DropPartition {
    PartitionId partition;
  };
  // Adds an entry to the expiry index, or removes it.
  struct SetDue {
    PartitionId partition;
    Generation generation;
    DueKey entry;
    bool present = true;
  };
  // Stores a StoredTransaction, or deletes it. REQUIRES: an index is stored only once.
  struct SetTransaction {
    PartitionId partition;
    Generation generation;
    Index index = 0;
    std::optional<std::string> state = {};
  };
  // Stores or replaces a note: a small record of the state machine, such as partition/history.h.
  struct SetNote {
    PartitionId partition;
    Generation generation;
    uint32_t number = 0;
    std::string state;
  };
  using Change = std::variant<Put, Delete, SetApplied, DropGeneration, PutSession, DeleteSession,
                              DropPartition, SetDue, SetTransaction, SetNote>;

  template <typename T>
  void Add(T change) {
    changes_.emplace_back(std::in_place_type<T>, std::move(change));
  }
  [[nodiscard]] const std::vector<Change>& changes() const { return changes_; }
  [[nodiscard]] std::vector<Change>& changes() { return changes_; }
  [[nodiscard]] bool empty() const { return changes_.empty(); }

  // Marks a part of a bulk load. Nobody reads or overwrites its keys soon, so it bypasses caches.
  // Its puts may stay invisible and unflushed until the partition's next ordinary batch.
  void MarkBulk() { is_bulk_ = true; }
  [[nodiscard]] bool is_bulk() const { return is_bulk_; }

 private:
  std::vector<Change> changes_;
  bool is_bulk_ = false;
};

// Asked now and then by a long read, which ends with CANCELLED if it returns true.
using IsCancelled = std::function<bool()>;

class IndexReader;
struct IndexWindow;
class RangeReader;

// A point-in-time view of one partition. Must not outlive its store.
//
// Threading: thread-safe. Calls may block on the disk.
class PartitionSnapshot {
 public:
  virtual ~PartitionSnapshot() = default;

  // The applied record at the time of the snapshot; a default record if the partition was never
  // applied. The methods below read this record's generation.
  [[nodiscard]] virtual const AppliedRecord& applied() const = 0;

  // `table` is that generation, or its table of parts. Leaves the caches as they are.
  [[nodiscard]] virtual StatusOr<std::optional<StoredValue>> Get(Generation table,
                                                                 std::string_view key) const = 0;

  [[nodiscard]] virtual StatusOr<std::vector<StoredSession>> ScanSessions(
      uint64_t from, size_t max_sessions) const = 0;

  // Opens a reader of `range` in this snapshot. The reader must not outlive the snapshot.
  [[nodiscard]] virtual std::unique_ptr<RangeReader> OpenRange(const KeyRange& range) const = 0;
};

class Store {
 public:
  virtual ~Store() = default;

  // The changes are visible on return, and durable after the next Flush(). After an error the store
  // is unusable and the process must stop.
  [[nodiscard]] virtual Status Write(StoreBatch batch) = 0;

  // Reads the value of `key`; nullopt if absent. A damaged record is DATA_LOSS, never an absence.
  [[nodiscard]] virtual StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                                 Generation generation,
                                                                 std::string_view key) const = 0;

  // Like Get(), but returns only the metadata of the value.
  [[nodiscard]] virtual StatusOr<std::optional<StoredHead>> Head(PartitionId partition,
                                                                 Generation generation,
                                                                 std::string_view key) const;

  // Like Get(), but reads only memory, and never waits for the disk or for a thread that uses it.
  // nullopt means unknown: call Get(), which returns the value or the error.
  [[nodiscard]] virtual std::optional<KnownValue> Peek(PartitionId partition, Generation generation,
                                                       std::string_view key) const = 0;

  // The metadata of a key, if it exists and Head() would not have to read the disk.
  [[nodiscard]] virtual std::optional<StoredHead> PeekHead(PartitionId /*partition*/,
                                                           Generation /*generation*/,
                                                           std::string_view /*key*/) const {
    return std::nullopt;
  }

  // Up to `max_keys` keys of a generation at or after `from`, in byte order.
  [[nodiscard]] virtual StatusOr<std::vector<StoredKey>> Scan(PartitionId partition,
                                                              Generation generation,
                                                              std::string_view from,
                                                              size_t max_keys) const = 0;

  // Up to `max_sessions` sessions of a generation, in order of client id, starting at `from`.
  // DATA_LOSS if a session is damaged.
  [[nodiscard]] virtual StatusOr<std::vector<StoredSession>> ScanSessions(
      PartitionId partition, Generation generation, uint64_t from, size_t max_sessions) const = 0;

  [[nodiscard]] virtual StatusOr<std::unique_ptr<PartitionSnapshot>> OpenSnapshot(
      PartitionId partition) const = 0;

  // Up to `max_entries` entries of the expiry index, in order, starting at `from`. Stops after the
  // first entry that is due later than `through`. REQUIRES: max_entries > 0.
  [[nodiscard]] virtual StatusOr<std::vector<DueKey>> ScanDue(PartitionId partition,
                                                              Generation generation,
                                                              const DueKey& from,
                                                              UnixMillis through,
                                                              size_t max_entries) const = 0;

  // Opens a point-in-time reader of a range of the partition. REQUIRES: `range` is not empty.
  [[nodiscard]] virtual StatusOr<std::unique_ptr<RangeReader>> OpenRange(
      PartitionId partition, const KeyRange& range) const = 0;

  // Opens a point-in-time reader of the key index. It may be asked only about `partitions`, though
  // it visits the entries of others too.
  [[nodiscard]] virtual StatusOr<std::unique_ptr<IndexReader>> OpenIndex(
      std::span<const PartitionId> partitions) const = 0;
  // The same, but the reader may be bound to `window` if it opens sooner that way.
  [[nodiscard]] virtual StatusOr<std::unique_ptr<IndexReader>> OpenIndexFor(
      std::span<const PartitionId> partitions, const IndexWindow& window) const;

  // Every partition that has an applied record, in order. DATA_LOSS if damage hides any.
  [[nodiscard]] virtual StatusOr<std::vector<PartitionId>> Partitions() const = 0;

  enum class Tier { kLatest, kFlushed };

  // Returns the partition's applied record; nullopt if there is none. kLatest asks for the record
  // last written. kFlushed asks for the one that would survive a crash now: the log may be
  // truncated up to its index, but never beyond.
  [[nodiscard]] virtual StatusOr<std::optional<AppliedRecord>> Applied(PartitionId partition,
                                                                       Tier tier) const = 0;

  // Makes everything written so far durable.
  [[nodiscard]] virtual Status Flush() = 0;

  // Approximate size on disk.
  [[nodiscard]] virtual uint64_t disk_bytes() const = 0;

  // Whether reads have had to wait for the disk lately. Never blocks.
  [[nodiscard]] virtual bool is_slow() const { return false; }

  // Verifies the checksums of the files that hold the partition or that the next start needs,
  // except those that an earlier call with the same `run` has verified. DATA_LOSS if any file is
  // known to be damaged. Other errors mean that the check is incomplete.
  [[nodiscard]] virtual Status VerifyFiles(PartitionId /*partition*/, uint64_t /*run*/,
                                           const IsCancelled& /*is_cancelled*/) const {
    return OkStatus();
  }
};

}  // namespace kvd::storage
