// Decides which saved keys an undo puts back. It holds about 70 bytes for each key of a record.
//
// A record may save a key several times. If nobody else wrote it in between, the first state is put
// back, and otherwise the latest that somebody else wrote.
//
// A key is *as the command left it* if it has the version of the command's write. If the command
// was killed before it had that answer, the key's content decides.
//
// Pure. Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "client/kvctl/bulk/undo_journal.h"

namespace kvd::kvctl {

enum class UndoVerdict : uint8_t {
  kIsBack,        // The key has what was saved, or the command has not changed its content.
  kPutBack,       // It is as the command left it.
  kWrittenSince,  // Somebody else has changed it.
};

class UndoPlan {
 public:
  // Takes the entries of the record, in their order.
  void Add(const JournalEntry& entry);

  // Then takes those of later records. Where one of them, such as the undo of a second restore, has
  // written the same content again, the key is once more as the command left it. `is_undo`: the
  // entry is of an earlier run of this undo.
  void AddLater(const JournalEntry& entry, bool is_undo);

  [[nodiscard]] bool Has(std::string_view key) const;

  // Whether the state to put back is that of the record's `ordinal`th SavedKey, counted from 1.
  [[nodiscard]] bool IsChosen(std::string_view key, uint64_t ordinal) const;

  // `present` is what the key has at the cluster's time `now`. A key that the record lacks counts
  // as written since.
  [[nodiscard]] UndoVerdict Judge(const SavedKey& saved, const client::KeyRoot& present,
                                  UnixMillis now) const;

 private:
  enum class Write : uint8_t { kUnanswered, kRefused, kWritten };

  struct Key {
    uint64_t chosen = 0;
    KeyContent after{};   // Of the latest write.
    Version version = 0;  // Which the key has if that write, or else the one before, was the last.
    Write write = Write::kUnanswered;
    bool lacks_value = false;   // The chosen entry `is_equal`.
    bool awaits_answer = true;  // The next outcome is of a write of `after`.
    bool was_put_back = false;
  };

  void AddKey(const SavedKey& saved);
  void AddOutcome(const WriteOutcome& outcome);

  std::unordered_map<uint64_t, Key> keys_;  // By hash.
  uint64_t ordinal_ = 0;
  std::optional<SavedKey> open_;  // A collection whose parts have not all come.
  uint64_t missing_parts_ = 0;
};

// Whether an undo leaves the key absent, because it was, or would have expired by `now`.
[[nodiscard]] bool IsGoneAt(const client::KeyRoot& state, UnixMillis now);

}  // namespace kvd::kvctl
