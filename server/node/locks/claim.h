// What a request wants of the keys of one partition, and how far it has come with that.
//
// Pure values.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/key_range.h"
#include "common/types.h"
#include "server/node/core/operation.h"
#include "server/storage/store.h"

namespace kvd::node {

struct Claim {
  enum class Kind : uint8_t {
    kWrite,    // A write within the partition, or a Decide that appends.
    kPrepare,  // The part of a transaction.
    kHold,     // The part of an atomic read.
    kScan,     // A page. It conflicts only with transactions, which could keep it from being read.
    kReservation,  // A hold for a write to come. It conflicts like that write, but not with reads.
    kRangeHold,    // It conflicts with every write in its ranges, also of a new key.
  };
  enum class State : uint8_t {
    kWaiting,
    kProposed,  // A write or a Prepare has had its turn.
    kDraining,  // One of the others waits for the entries up to `barrier` to be applied.
    kGranted,   // It keeps younger writers waiting.
  };
  struct Key {
    std::string key;
    bool writes = false;
  };

  [[nodiscard]] static Claim Of(Kind kind, std::span<const KeyWrite> items);

  [[nodiscard]] bool only_reads() const { return holds() || kind == Kind::kScan; }
  [[nodiscard]] bool holds() const { return kind == Kind::kHold || kind == Kind::kRangeHold; }
  [[nodiscard]] bool proposes() const { return kind == Kind::kWrite || kind == Kind::kPrepare; }
  [[nodiscard]] bool reserves() const { return kind == Kind::kReservation; }
  [[nodiscard]] bool ConflictsWith(const Claim& other) const;

  Kind kind = Kind::kWrite;
  std::vector<Key> keys = {};          // Ascending.
  std::vector<KeyRange> ranges = {};   // Of a scan, a range hold or the reservation of ranges.
  std::vector<std::string> logs = {};  // The event logs to which it appends, at unknown positions.
  Attempt attempt = {};   // The transaction that prepares, checks a range or waits to decide.
  uint64_t bytes = 0;     // Of its items.
  Index blocked_by = 0;   // The vote of an intent that it waits for, conflicting or not.
  bool is_firm = false;   // Of a reservation, see Hold.
  bool is_draft = false;  // Of a write. It leaves its key as it is, so it ignores reservations.

  State state = State::kWaiting;
  Instant since = {};  // When it was queued. Of a granted reservation, when its age first had one.
  bool has_waited = false;      // For another claim.
  bool is_broken = false;       // Another has passed this reservation, which still keeps its place.
  bool is_behind_firm = false;  // It waits for a firm reservation.
  // From then on a writer passes reservations. Behind a firm one, any claim is refused instead.
  Instant overdue_at = Instant::max();
  Index barrier = 0;
  Instant until = Instant::max();  // When a grant lapses.
  // Until then a lapsed hold stays. It keeps nobody waiting, and any writer of its keys breaks it.
  Instant kept_until = Instant::min();
  UnixMillis first_expiry = 0;  // Of the values that a hold has returned; 0: none expires.
  std::shared_ptr<const storage::PartitionSnapshot> opened = {};  // By the hold of a snapshot.
  std::optional<Index> mark = {};  // The SnapshotMark that the hold of a replicated one proposed.
};

}  // namespace kvd::node
