// The keys of a round by their stored names: as they were read, and with the changes of the present
// pass. A key that is used before it was read counts as absent, and is noted. The table undoes
// changes, and yields the writes that make them real if nothing that was used has changed.
//
// Pure. Threading: confined to one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/clock.h"
#include "server/node/core/operation.h"
#include "server/resp/commands/page_table.h"
#include "server/resp/commands/value.h"

namespace kvd::resp {

struct Expiry {
  partition::Lifetime lifetime = {};  // What a write says. A TTL counts from when that is applied.
  UnixMillis at = 0;                  // 0: never.
  int64_t left_ms = 0;

  [[nodiscard]] bool has_passed() const { return at != 0 && left_ms <= 0; }
};

// How much of a key is read or needed. Its head is all but its value.
enum class Extent : uint8_t { kNothing, kHead, kValue };

// A key as it probably is.
struct KeyGuess {
  Version version = 0;  // 0: the key is absent.
  Value value = {};
  bool has_parts = false;
  bool has_expiry = false;  // Its time is not known.
};

class GuessSource {
 public:
  virtual ~GuessSource() = default;

  // nullptr if there is none. Valid until the next call.
  [[nodiscard]] virtual const KeyGuess* GuessOf(std::string_view key) = 0;
};

class KeyTable {
 public:
  // What a pass has done to a key. An unset Value in `value` deletes it.
  struct Change {
    std::optional<Value> value = {};
    std::optional<Expiry> expiry = {};  // Set in every change.
    uint32_t erased_by = 0;             // The number of the task that has deleted it; 0: none.
  };

  struct Slot {
    [[nodiscard]] Value& value() { return change.value ? *change.value : stored; }
    [[nodiscard]] Expiry expiry() const { return change.expiry.value_or(stored_expiry); }
    [[nodiscard]] bool is_changed() const { return change.expiry.has_value(); }
    [[nodiscard]] bool exists() const {
      return (change.value ? change.value->is_set() : version != 0) && !expiry().has_passed();
    }

    std::string_view key;
    Extent known = Extent::kNothing;
    bool has_parts = false;
    Version version = 0;
    Value stored = {};
    Expiry stored_expiry = {};
    bool lacks_expiry =
        false;  // The key is guessed, and `stored_expiry` says "never" in its place.

    Change change = {};
    bool is_noted = false;
    uint32_t used_by = 0;   // The number of the last task that has used it in this pass; 0: none.
    uint32_t saved_at = 0;  // The depth of the innermost savepoint that can restore it; 0: none.
  };

  // What is to be read.
  struct Unread {
    std::vector<std::string_view> keys = {};
    Extent extent = Extent::kNothing;
  };

  // A collection in pages that a commit writes.
  struct Tree {
    std::string_view key;
    std::vector<PageWrite> writes;
    bool needs_sweep = false;
  };

  struct Sealing {
    uint64_t stamp = 0;  // See Collection::Seal() for these two.
    uint64_t split_above = 0;
  };

  struct Commit {
    std::vector<node::KeyWrite> items;  // The writes, with checks of the keys that were only read.
    std::vector<Tree> trees;
  };

  // Adds a key as it was read. `value` is unset if the key is absent or only its head was read.
  void Load(std::string_view key, const node::Found& head, Value value);

  // Adds a key that was not read. Only a commit or a later read can confirm it.
  void Load(std::string_view key, const KeyGuess& guess);

  // Makes Need() ask `source`, which may be null, for a key before it notes it. Returns the keys
  // that it has taken from the previous source.
  std::vector<std::string_view> GuessFrom(GuessSource* source);

  // Drops all changes and notes.
  void BeginPass();

  // Makes keys unread again, which frees their values.
  void ForgetAll();
  void ForgetUnused();

  // The slot and its key stay at their addresses.
  [[nodiscard]] Slot& At(std::string_view key);

  // Notes the key unless so much of it is known.
  void Need(Slot& slot, Extent extent);

  // Notes a key that the pass has overwritten without reading it.
  void NeedOverwritten(Slot& slot) { Note(slot, Extent::kHead); }

  // Notes the key if its expiry time is not known.
  [[nodiscard]] Expiry ExpiryOf(Slot& slot);
  void Write(Slot& slot, Change change);

  // Savepoints nest. Each ends with either Keep() or Undo(), which returns whether it had writes.
  [[nodiscard]] size_t Save();
  void Keep(size_t savepoint);
  bool Undo(size_t savepoint);

  // Whether undoing the savepoint around the innermost one would drop the slot's present value.
  [[nodiscard]] bool IsSavedByEnclosing(const Slot& slot) const {
    return slot.change.value && slot.saved_at != 0 && slot.saved_at + 1 == depth_;
  }

  [[nodiscard]] const Unread& unread() const { return unread_; }

  // pages() is nullptr until the attempt has called PagesOf().
  [[nodiscard]] PageSource& PagesOf(const Slot& slot, PageCache& cache);
  [[nodiscard]] PageTable* pages() { return pages_.get(); }
  [[nodiscard]] bool lacks_pages() const { return pages_ != nullptr && pages_->lacks_pages(); }

  // Whether the pass has used a key or a page that was not read.
  [[nodiscard]] bool is_guessing() const { return !unread_.keys.empty() || lacks_pages(); }

  // Whether a key was loaded that is not as the pass took it to be, so that the pass is void.
  [[nodiscard]] bool has_guessed_wrong() const { return has_guessed_wrong_; }

  // REQUIRES: noted keys were loaded, and no page is lacking.
  [[nodiscard]] Commit Seal(const Sealing& how);
  [[nodiscard]] bool HasWrites() const;

  // The keys that the pass has used, and of which at least `extent` was read.
  [[nodiscard]] std::vector<std::string_view> UsedKeys(Extent extent) const;

  // The memory of the keys, and of the values and pages that were read.
  [[nodiscard]] uint64_t Footprint() const;

  [[nodiscard]] std::map<std::string, Slot, std::less<>>& slots() { return slots_; }

 private:
  struct Saved {
    Slot* slot;
    Change change;
    uint32_t saved_at;
  };

  void Note(Slot& slot, Extent extent);

  std::map<std::string, Slot, std::less<>> slots_;
  GuessSource* guesses_ = nullptr;
  std::vector<std::string_view> guessed_;
  absl::InlinedVector<Saved, 1> journal_;
  uint32_t depth_ = 0;  // Of savepoints.
  Unread unread_;
  std::unique_ptr<PageTable> pages_;
  bool has_guessed_wrong_ = false;
};

}  // namespace kvd::resp
