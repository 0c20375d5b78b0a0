// Tracks which log writes of a replica are durable, in flight, or not yet started. Writes are
// numbered, so that a message can wait for the write that makes its content durable.
//
// Writes become durable in order. A truncated suffix stops counting as durable at once, even if the
// write that contained it is reported as done afterwards.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "common/types.h"
#include "server/storage/log.h"

namespace kvd::raft {

class Durability {
 public:
  struct Plan {
    uint64_t number = 0;
    bool hard_state = false;
    Index from = 0;  // The write holds the entries [from, to]; none if to < from.
    Index to = 0;
    std::optional<storage::GroupWrite::Reset> reset;
  };

  // The entries up to `last` are already durable.
  explicit Durability(Index last) : last_(last), written_(last), durable_(last) {}

  // These four methods record changes in memory, which the next Begin() picks up.
  void HardStateChanged() { hard_state_changed_ = true; }
  void Appended(Index last) { last_ = last; }
  void TruncateFrom(Index from);
  void Reset(Index index, Term term);

  [[nodiscard]] bool IsDirty() const;

  // Starts a write of all recorded changes. REQUIRES: IsDirty().
  [[nodiscard]] Plan Begin();

  // Marks write `number` and all earlier ones as durable. Repeating is a no-op. REQUIRES: Begin()
  // has returned `number`.
  void OnDurable(uint64_t number);

  // The last index of the durable prefix of the log.
  [[nodiscard]] Index durable() const { return durable_; }

  // Return the sequence number of the disk write that makes the current term and vote durable, or
  // entry `index`. If that has already happened, IsDone() is true for the result.
  [[nodiscard]] uint64_t HardStateNumber() const;
  [[nodiscard]] uint64_t NumberOf(Index index) const;
  [[nodiscard]] bool IsDone(uint64_t number) const { return number <= done_; }

 private:
  struct Written {
    uint64_t number = 0;
    Index to = 0;
  };

  Index last_;
  Index written_;  // The last entry included in a started write.
  Index durable_;
  absl::InlinedVector<Written, 3> in_flight_;
  uint64_t next_ = 1;
  uint64_t done_ = 0;
  bool hard_state_changed_ = false;
  uint64_t hard_state_number_ = 0;
  std::optional<storage::GroupWrite::Reset> reset_;
  uint64_t reset_number_ = 0;
};

}  // namespace kvd::raft
