// A partition as a stream of chunks, sent from a replica that has it to one that needs it. It holds
// the whole state behind one entry, with request ids, configuration and floor. A replica that
// starts from it thus decides as all others do.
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
// A chunk with an end or a time has format 2: each value is followed by its end u64, and the
// configuration by the partition's time u64. The receiver builds its own expiry index.
//
// Pure but for the store.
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
#include "server/partition/sessions.h"
#include "server/storage/store.h"

namespace kvd::partition {

// DATA_LOSS if a read of the whole partition has found fewer keys than its record has counted.
[[nodiscard]] Status CheckComplete(PartitionId partition, const storage::AppliedRecord& applied,
                                   const storage::KeyCount& found);

// One chunk, taken apart. Sessions come in order of client, all before the first value; values in
// order of key.
struct ChunkContents {
  PartitionId partition;
  Index index = 0;  // The snapshot is the state behind this entry ...
  Term term = 0;    // ... of this term.
  uint32_t sequence = 0;
  std::vector<storage::StoredSession> sessions = {};
  std::vector<storage::StoredKey> values = {};

  // Of the whole snapshot; in its last chunk.
  struct End {
    uint64_t keys = 0;
    uint64_t value_bytes = 0;
    uint64_t sessions = 0;
    Index floor = 0;
    std::string configuration = {};
    UnixMillis time = 0;

    friend bool operator==(const End&, const End&) = default;
  };
  std::optional<End> end = {};

  friend bool operator==(const ChunkContents&, const ChunkContents&) = default;
};

// Decode answers DATA_LOSS for damage and FAILED_PRECONDITION for a newer format.
[[nodiscard]] std::string EncodeChunk(const ChunkContents& chunk);
[[nodiscard]] StatusOr<ChunkContents> DecodeChunk(std::string_view bytes);

// Threading: confined to whoever sends; any thread, beside all others.
class SnapshotReader {
 public:
  // REQUIRES: `stored` is of `partition`, and its store outlives the reader.
  SnapshotReader(PartitionId partition, std::unique_ptr<storage::PartitionSnapshot> stored);

  // What the snapshot holds: its index, term, encoded configuration and floor.
  [[nodiscard]] const storage::AppliedRecord& point() const { return stored_->applied(); }

  // The next chunk: records of about `max_bytes`, at least one if there is any. An error of the
  // store, DATA_LOSS included, ends the reader. REQUIRES: !done().
  [[nodiscard]] StatusOr<std::string> Next(uint64_t max_bytes);

  // Next() has answered the last chunk.
  [[nodiscard]] bool done() const { return done_; }

 private:
  // Whether there is a further one at hand, after reading more if need be.
  [[nodiscard]] StatusOr<bool> HasSession();
  [[nodiscard]] StatusOr<bool> HasValue();

  PartitionId partition_;
  std::unique_ptr<storage::PartitionSnapshot> stored_;
  uint32_t sequence_ = 0;
  uint64_t sent_sessions_ = 0;
  storage::KeyCount sent_keys_;
  uint64_t sent_bytes_ = 0;
  bool done_ = false;

  // Read and not yet sent; where reading goes on, nullopt at the end.
  std::deque<storage::StoredSession> sessions_;
  std::deque<storage::StoredKey> values_;
  std::optional<uint64_t> next_client_ = 0;
  std::optional<std::string> next_key_ = "";
};

// Fills the generation above the one in use. After an error it is of no more use: begin again.
//
// Threading: confined to whoever receives; beside the thread that applies.
class SnapshotWriter {
 public:
  // `in_use`: the generation of the partition's applied record. The store outlives the writer.
  SnapshotWriter(storage::Store& store, PartitionId partition, storage::Generation in_use);

  // Removes what an attempt before this one left. To be called first.
  [[nodiscard]] Status Begin();

  // Writes one chunk. A repeat of an earlier one is a no-op. DATA_LOSS and FAILED_PRECONDITION as
  // DecodeChunk(); INVALID_ARGUMENT for a chunk of another snapshot, out of order, or that the sums
  // at the end contradict; else an error of the store.
  [[nodiscard]] Status Add(std::string_view chunk);

  // Everything has arrived.
  [[nodiscard]] bool complete() const { return end_.has_value(); }

  // The record to be switched to. REQUIRES: complete().
  [[nodiscard]] storage::AppliedRecord received() const;

 private:
  [[nodiscard]] Status Refuse(const ChunkContents& chunk, std::string_view why) const;
  [[nodiscard]] Status Check(const ChunkContents& chunk) const;
  [[nodiscard]] Status CheckOrder(const ChunkContents& chunk) const;
  [[nodiscard]] Status CheckSums(const ChunkContents& chunk) const;
  void Count(const ChunkContents& chunk);

  storage::Store* store_;
  PartitionId partition_;
  storage::Generation generation_;

  // What has arrived so far.
  Index index_ = 0;
  Term term_ = 0;
  uint32_t next_sequence_ = 0;
  ChunkContents::End sums_;
  storage::SizeEstimate size_estimate_;
  Sessions sessions_;  // To know that they can be.
  std::optional<uint64_t> last_client_;
  std::optional<std::string> last_key_;
  std::optional<ChunkContents::End> end_;
};

// A number that is the same for two replicas of a partition if, and, but for chance, only if they
// hold the same behind the same entry: values, versions, ends, sessions, configuration, counts,
// floor and time.
[[nodiscard]] StatusOr<uint64_t> DigestOf(const storage::PartitionSnapshot& stored);

}  // namespace kvd::partition
