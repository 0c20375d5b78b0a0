// A partition as a stream of chunks, sent from a replica that has it to one that needs it. The
// stream holds the whole state after one log entry, including request ids, configuration and the
// sessions' floor. A replica that starts from it thus produces the same outcomes as all others.
//
// The sender reads a snapshot of the store, so writes continue. The receiver fills the next
// generation beside the one in use, and switches when everything has arrived and is consistent
// (StateMachines::SwitchTo()). Until then the partition is unchanged.
//
//   chunk   format u8 | partition u32 | index u64 | term u64 | sequence u32 | last u8
//           sessions: count u32, each client u64 | state
//           values: count u32, each key | version u64 | value
//           the last one: keys u64 | value bytes u64 | sessions u64 | floor u64 | configuration
//           checksum u32 of all that precedes it
//
// A chunk that contains a time has format 2: each value is followed by its expiry time u64, and the
// configuration by the partition's time u64. The receiver builds its own expiry index.
//
// A chunk that speaks of transactions has format 3, which is format 2 with these additions. Before
// the sessions: count u32, each index u64 | state. After the time: intents u32 | records u32.
//
// The last chunk of a partition with reigns has format 4, which is format 3 with a flag u8 for
// whether the intents and records follow, and after them the history.
//
// A chunk that speaks of parts has format 5, which is format 4 with these additions. After each
// expiry time: the id of the parts u64. After the values, the records of parts/part_table.h: count
// u32, each key | value. After the history: the ledger. Trash is not sent.
//
// Pure except for access to the store.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/parts/audit.h"
#include "server/partition/parts/ledger.h"
#include "server/partition/sessions.h"
#include "server/partition/transactions.h"
#include "server/storage/store.h"

namespace kvd::partition {

// Detects lost keys. `found` counts the keys seen by a read of the whole partition. Returns
// DATA_LOSS if that is fewer than the key count stored in `applied`.
[[nodiscard]] Status CheckComplete(PartitionId partition, const storage::AppliedRecord& applied,
                                   const storage::KeyCount& found);

// A decoded chunk. A stream has all transactions, by index, then all sessions, by client, then
// all values, by key, and then the table of parts.
struct ChunkContents {
  PartitionId partition;
  Index index = 0;  // The last log entry that the snapshot includes.
  Term term = 0;
  uint32_t sequence = 0;
  std::vector<storage::StoredTransaction> transactions = {};
  std::vector<storage::StoredSession> sessions = {};
  std::vector<storage::StoredKey> values = {};
  std::vector<storage::StoredKey> parts = {};

  // Totals and metadata of the whole snapshot. Only the last chunk has them.
  struct End {
    uint64_t keys = 0;
    uint64_t value_bytes = 0;
    uint64_t sessions = 0;
    Index floor = 0;
    std::string configuration = {};
    UnixMillis time = 0;
    std::optional<storage::TransactionCounts> transactions = {};
    std::string history = {};  // From History::Encode(); empty without reigns.
    std::string ledger = {};   // The replicated PartLedger; empty if there never were parts.

    friend bool operator==(const End&, const End&) = default;
  };
  std::optional<End> end = {};

  friend bool operator==(const ChunkContents&, const ChunkContents&) = default;
};

// DecodeChunk() fails with DATA_LOSS for damage and FAILED_PRECONDITION for a newer format.
[[nodiscard]] std::string EncodeChunk(const ChunkContents& chunk);
[[nodiscard]] StatusOr<ChunkContents> DecodeChunk(std::string_view bytes);

// Encodes a snapshot as chunks. Threading: confined to one thread, which may be any thread.
class SnapshotReader {
 public:
  // REQUIRES: `stored` is a snapshot of `partition`, and its store outlives the reader.
  SnapshotReader(PartitionId partition, std::unique_ptr<storage::PartitionSnapshot> stored);

  [[nodiscard]] const storage::AppliedRecord& point() const { return stored_->applied(); }

  // Returns the next chunk, with about `max_bytes` of records, and at least one if any is left.
  // After an error the reader is unusable. REQUIRES: !done().
  [[nodiscard]] StatusOr<std::string> Next(uint64_t max_bytes);

  [[nodiscard]] bool done() const { return done_; }

 private:
  // Whether another such record is left to send. Refills the buffer from the store if needed.
  [[nodiscard]] StatusOr<bool> HasTransaction();
  [[nodiscard]] StatusOr<bool> HasSession();
  [[nodiscard]] StatusOr<bool> HasValue();
  [[nodiscard]] StatusOr<bool> HasPart();

  [[nodiscard]] StatusOr<ChunkContents::End> End() const;

  PartitionId partition_;
  std::unique_ptr<storage::PartitionSnapshot> stored_;
  uint32_t sequence_ = 0;
  uint64_t sent_sessions_ = 0;
  storage::KeyCount sent_keys_;
  uint64_t sent_bytes_ = 0;
  PartAudit audit_;
  bool done_ = false;

  // Records read but not yet sent, and the positions to read next (nullopt at the end).
  std::optional<std::deque<storage::StoredTransaction>> transactions_;  // nullopt: not read yet.
  std::deque<storage::StoredSession> sessions_;
  std::deque<storage::StoredKey> values_;
  std::optional<uint64_t> next_client_ = 0;
  std::optional<std::string> next_key_ = "";
  std::deque<storage::StoredKey> parts_;
  LivePartReader part_reader_;
};

// Writes a received snapshot into the store as a new copy (generation) of the partition's data,
// beside the copy in use. After an error, the transfer must start over.
//
// Threading: confined to one thread, which may run concurrently with the applier.
class SnapshotWriter {
 public:
  // `in_use`: the generation of the partition's applied record. The store outlives the writer.
  SnapshotWriter(storage::Store& store, PartitionId partition, storage::Generation in_use);

  // Deletes the leftovers of an earlier attempt. Must be called first.
  [[nodiscard]] Status Begin();

  // Writes one chunk. A repeated chunk is a no-op. Fails like DecodeChunk() or the store, or with
  // INVALID_ARGUMENT if the chunk belongs to another snapshot, is out of order, or has wrong
  // totals.
  [[nodiscard]] Status Add(std::string_view chunk);

  [[nodiscard]] bool complete() const { return end_.has_value(); }

  // The applied record to pass to StateMachines::SwitchTo(). REQUIRES: complete().
  [[nodiscard]] storage::AppliedRecord received() const;

 private:
  [[nodiscard]] Status Refuse(const ChunkContents& chunk, std::string_view why) const;
  [[nodiscard]] Status Check(const ChunkContents& chunk) const;
  [[nodiscard]] Status CheckOrder(const ChunkContents& chunk) const;
  [[nodiscard]] Status CheckSums(const ChunkContents& chunk) const;
  void Count(const ChunkContents& chunk);
  [[nodiscard]] Status AddParts(ChunkContents& chunk, storage::StoreBatch& batch);

  storage::Store* store_;
  PartitionId partition_;
  storage::Generation generation_;

  Index index_ = 0;
  Term term_ = 0;
  uint32_t next_sequence_ = 0;
  ChunkContents::End sums_;
  storage::SizeEstimate size_estimate_;
  Sessions sessions_;  // This and `open_` are loaded only to validate what is received.
  Transactions open_;
  std::optional<uint64_t> last_client_;
  std::optional<std::string> last_key_;
  std::optional<ChunkContents::End> end_;
  std::optional<uint64_t> reign_nonce_;
  PartAudit audit_;
  OwnerFilter owners_;
  std::optional<storage::PartTotals> parts_;
};

// A hash of a partition's replicated state: its applied record, values, versions, expiry times,
// parts, drafts, sessions, transactions and reigns. Barring collisions, two replicas are equal
// exactly if their hashes are.
struct StateDigest {
  uint64_t hash = 0;
  storage::DataSize size = {};

  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};

// Reads all that a snapshot would send, and fails where that would.
[[nodiscard]] StatusOr<StateDigest> DigestOf(
    PartitionId partition, const storage::PartitionSnapshot& stored,
    const storage::IsCancelled& is_cancelled = [] { return false; });

}  // namespace kvd::partition
