// A replica's in-memory view of its log: the term of every entry, and the newest entries
// themselves. All unapplied entries are cached, and as many applied ones as the budget allows. The
// others are only on disk.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/types.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"

namespace kvd::raft {

// The size of an entry as counted against all byte limits. The overhead is a constant, not a
// sizeof, so that it is the same with every compiler.
[[nodiscard]] inline uint64_t BytesOf(const storage::LogEntry& entry) {
  constexpr uint64_t kOverhead = 56;
  return kOverhead + entry.payload.size();
}

struct Position {
  Index index = 0;
  Term term = 0;

  friend bool operator==(const Position&, const Position&) = default;
};

class EntryLog {
 public:
  // REQUIRES: `restored` satisfies the invariants documented at Restored.
  EntryLog(const Restored& restored, uint64_t cache_bytes);

  [[nodiscard]] Index first() const { return first_; }
  [[nodiscard]] Index last() const { return last_; }
  [[nodiscard]] Term last_term() const { return runs_.back().term; }

  // The term of entry `index`; nullopt if `index` is outside [first() - 1, last()].
  [[nodiscard]] std::optional<Term> TermAt(Index index) const;

  // Returns the last entry with index <= limit.index and term <= limit.term. Another log that ends
  // at `limit` cannot match this one beyond that entry. Without one, the result precedes first().
  [[nodiscard]] Position LastWithin(Position limit) const;

  // Whether a log that ends at `end` is at least as up to date as this one (Raft's vote rule).
  [[nodiscard]] bool IsCoveredBy(Position end) const;

  [[nodiscard]] bool IsCached(Index from) const { return from >= cached_from_; }
  [[nodiscard]] Index cached_from() const { return cached_from_; }

  // Returns the entries from `from` on that fit in `max_bytes`, but at least one if there is any.
  // REQUIRES: IsCached(from).
  [[nodiscard]] std::vector<storage::LogEntry> Slice(Index from, uint64_t max_bytes) const;

  // Returns the entries [from, to]. REQUIRES: IsCached(from), unless the range is empty.
  [[nodiscard]] std::vector<storage::LogEntry> Range(Index from, Index to) const;

  // Returns the entry at `index`. REQUIRES: that entry is cached.
  [[nodiscard]] const storage::LogEntry& At(Index index) const;

  // Adds `entry` to the log. REQUIRES: it follows the last entry, in the same or a later term.
  void Append(storage::LogEntry entry);

  // Drops the entries from `from` on. REQUIRES: first <= from <= last.
  void TruncateFrom(Index from);

  // Empties the log after a snapshot was installed. The next entry follows `position`.
  void Reset(Position position);

  // Forgets the entries up to `through`, which the disk has dropped. REQUIRES: through <= applied.
  void ForgetThrough(Index through);

  // Marks the entries up to `index` as applied, and thus evictable. REQUIRES: index <= last.
  void Applied(Index index);
  [[nodiscard]] Index applied() const { return applied_; }

 private:
  void Evict();
  void PopFront();

  const uint64_t budget_;
  Index first_ = 1;
  Index last_ = 0;
  Index applied_ = 0;

  // The first index of each term in the log, ascending. The first element covers entry first() - 1.
  absl::InlinedVector<Restored::TermStart, 2> runs_;

  std::deque<storage::LogEntry> cache_;  // The entries in memory: [cached_from_, last_].
  Index cached_from_ = 1;
  uint64_t applied_bytes_ = 0;  // The size of the cached entries up to applied_.
};

}  // namespace kvd::raft
