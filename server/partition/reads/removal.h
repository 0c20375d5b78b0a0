// Finds the log entry that has removed a key, for a watcher that catches up.
//
// The store keeps nothing of a removed key, and the log does not say whether a write took effect.
// The removal is after the last entry that may have stored the key. Of the entries there that may
// have removed it, the first that is expected to is taken, and otherwise the last likely one. That
// is exact unless one of them had no effect, for example because its condition failed.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>

#include "common/types.h"
#include "server/partition/command.h"

namespace kvd::partition {

class RemovalFinder {
 public:
  struct Removal {
    Index index = 0;
    bool has_expired = false;
  };

  // Call for each `write` of the key, in the order of the log. It is of `command`, at `index`.
  void Note(const Command& command, const KeyWrite& write, Index index);

  // nullopt if no entry so far can have removed the key.
  [[nodiscard]] const std::optional<Removal>& removal() const { return removal_; }

 private:
  enum class Chance : uint8_t { kSlight, kFair, kExpected };

  void NoteFinish(const Attempt& attempt, const KeyWrite& name, Index index);
  void NoteWrite(const Command& command, const KeyWrite& write, Index index);
  void MayStore(Index index);
  void MayRemove(Removal removal, Chance chance);

  std::optional<Removal> removal_;
  Chance chance_ = Chance::kSlight;  // Of `removal_`.
  Index stored_at_ = 0;              // The last entry that may have stored the key.
  UnixMillis lasts_until_ = 0;       // The key does not expire sooner, if that entry took effect.
  std::optional<Attempt> deleting_;  // The last attempt that has prepared to delete the key.
};

}  // namespace kvd::partition
