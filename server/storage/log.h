// Raft's durable state. For every group the log holds the id of this node's replica, and its term,
// vote and entries. They are on disk when Append() returns.
//
// A replica that was removed leaves a tombstone, so that no replica is ever created again under its
// id. Such a replica would have forgotten its votes and what it acknowledged.
//
// The log does not interpret entries. Its callers decide whether a suffix may be overwritten or a
// prefix dropped, so that the simulator covers these decisions.
//
// Threading: one thread appends, truncates and removes (the log writer), one batch at a time. Reads
// may run concurrently on any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/shared_bytes.h"
#include "common/status.h"
#include "common/types.h"

namespace kvd::storage {

// Raft's persistent term and vote (Ongaro & Ousterhout 2014, figure 2). The term never decreases.
struct HardState {
  Term term = 0;
  ReplicaId voted_for;  // The replica that this one voted for in `term`; 0 if it has not voted.

  friend bool operator==(const HardState&, const HardState&) = default;
};

// An entry holds a state machine command (an empty one is a no-op) or a Raft configuration.
enum class EntryKind : uint8_t { kCommand = 0, kConfiguration = 1 };

struct LogEntry {
  Index index = 0;
  Term term = 0;
  SharedBytes payload;  // Opaque to the log; may be empty.
  EntryKind kind = EntryKind::kCommand;

  friend bool operator==(const LogEntry&, const LogEntry&) = default;
};

// One group's changes to the log. Entries are consecutive. If they start at or below the group's
// last index, the existing entries from that index on are deleted in the same batch.
struct GroupWrite {
  // A snapshot replaces the log: every entry is deleted, and the log continues after entry `index`
  // of `term`. Entries in the same write are appended after the reset.
  struct Reset {
    Index index = 0;
    Term term = 0;

    friend bool operator==(const Reset&, const Reset&) = default;
  };

  // Creates a replica on this node. If the group already has a log without a replica id, the new
  // replica takes over that log. Otherwise it starts empty.
  struct Create {
    ReplicaId id;
    std::string initial = {};  // The group's first Raft configuration; opaque to the log.

    friend bool operator==(const Create&, const Create&) = default;
  };

  GroupId group;
  std::optional<HardState> hard_state = {};
  std::vector<LogEntry> entries = {};
  std::optional<Reset> reset = {};

  // Removes this replica, if present, with its term, vote and entries. No replica with this or a
  // lower id can be created again. `remove` is applied first, then `create`, then the rest.
  std::optional<ReplicaId> remove = {};
  std::optional<Create> create = {};
};

// A summary of one group's log: its index range, term and vote. An empty log has last == first - 1.
struct GroupExtent {
  GroupId group;
  HardState hard_state = {};
  Index first = 1;
  Index last = 0;
  Term last_term = 0;      // The term of entry `last`; 0 if the log never held an entry.
  Term previous_term = 0;  // The term of entry first - 1; 0 if the log begins at 1.

  // The id of this node's replica (0 if none is stored), and the group's first Raft configuration.
  // A replica that was created when the cluster was founded may have no stored id. In that case
  // `replica` and `removed` are both 0.
  ReplicaId replica = {};
  SharedBytes initial = {};
  ReplicaId removed = {};  // The tombstone: the highest removed replica id; 0 if none.

  friend bool operator==(const GroupExtent&, const GroupExtent&) = default;
};

// How many batches a log has made durable over its whole life. The count never decreases, unless
// the disk was rolled back, was replaced by a copy, or lost synced writes.
struct LogReach {
  uint64_t synced = 0;      // The number of the last durable batch.
  uint64_t at_opening = 0;  // The number of the last batch when the log was opened.

  friend bool operator==(const LogReach&, const LogReach&) = default;
};

// The entries from index `from` on have `term`, up to the next change.
struct TermChange {
  Index from = 0;
  Term term = 0;

  friend bool operator==(const TermChange&, const TermChange&) = default;
};

class Log {
 public:
  virtual ~Log() = default;

  // Makes all writes durable together, in order: one batch, one fsync. Merge() (merge.h) combines
  // several writes of a group. After an error the process must stop: fsync is never retried.
  // REQUIRES: a group's entries start at most one above its last index, and not below its first. A
  // reset's index is at least the first index minus 1. `create` has a higher id than any removed
  // replica, and the group has no other replica; creating the current one again is a no-op. The id
  // in `remove` is at least that of the current replica.
  [[nodiscard]] virtual Status Append(std::span<const GroupWrite> writes) = 0;

  // The extent of every group for which the log stores anything, in order of GroupId.
  [[nodiscard]] virtual StatusOr<std::vector<GroupExtent>> Groups() const = 0;

  // Returns the entries of `group` in [from, to]: at least one, then as many as fit `max_bytes` of
  // payload. OUT_OF_RANGE unless all of [from, to] is in the log; a concurrent write may have
  // overwritten or truncated it. DATA_LOSS for a missing or damaged entry, and UNAVAILABLE if the
  // process lacks file descriptors; the log stays usable after both. REQUIRES: from <= to.
  [[nodiscard]] virtual StatusOr<std::vector<LogEntry>> Read(GroupId group, Index from, Index to,
                                                             uint64_t max_bytes) const = 0;

  // The terms of the entries of `group`, beginning with its first entry. Does not read the disk.
  [[nodiscard]] virtual std::vector<TermChange> TermsOf(GroupId group) const = 0;

  // About how many bytes the entries of `group` take on disk; 0 for an unknown group. Thread-safe,
  // and takes constant time.
  [[nodiscard]] virtual uint64_t BytesOf(GroupId group) const = 0;

  // Drops the entries of `group` up to and including `through`; no-op if they are gone already. The
  // term of entry `through` stays known. REQUIRES: through <= the group's last index.
  [[nodiscard]] virtual Status TruncatePrefix(GroupId group, Index through) = 0;

  // The entries of `group` up to and including `through`. TruncatePrefixes() drops several such
  // prefixes; a log on disk does so with a single fsync.
  struct Prefix {
    GroupId group;
    Index through = 0;
  };
  [[nodiscard]] virtual Status TruncatePrefixes(std::span<const Prefix> prefixes) {
    for (const auto& [group, through] : prefixes) {
      if (Status status = TruncatePrefix(group, through); !status.ok()) return status;
    }
    return OkStatus();
  }

  // Every write does a share of the work that frees the space of dropped entries. A writer that is
  // idle calls Compact(), which does one short step, while CanCompact(). Errors as for Append().
  [[nodiscard]] virtual bool CanCompact() const { return false; }
  [[nodiscard]] virtual Status Compact() { return OkStatus(); }

  // Returns how many batches this log has made durable. Thread-safe, even during a write.
  [[nodiscard]] virtual LogReach reach() const = 0;

  // Reads from the disk all that opening the log would need. DATA_LOSS names a damaged file; see
  // ReadFromDisk() for other errors. Asks `is_cancelled` before each file. Thread-safe.
  [[nodiscard]] virtual Status VerifyFiles(const std::function<bool()>& /*is_cancelled*/) const {
    return OkStatus();
  }

  // Approximate size on disk.
  [[nodiscard]] virtual uint64_t disk_bytes() const = 0;
};

// Whether Read() failed because the entries are gone or damaged. A reader of applied entries then
// turns to the store.
[[nodiscard]] inline bool AreEntriesLost(const Status& status) {
  return status.code() == StatusCode::kOutOfRange || status.code() == StatusCode::kDataLoss;
}

}  // namespace kvd::storage
