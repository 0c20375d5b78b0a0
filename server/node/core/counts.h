// Counters and timings that a node keeps for metrics and timeouts.
//
// Pure values.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/durations.h"
#include "common/types.h"
#include "server/node/core/transaction.h"
#include "server/raft/replica.h"

namespace kvd::node {

// How the tries to read an atomic page without a lock have ended.
struct AtomicPageCounts {
  uint64_t accepted = 0;
  uint64_t retries = 0;    // The page had changed, and was tried again.
  uint64_t fallbacks = 0;  // The page had changed, and was left to a snapshot.
};

// Totals since the node started, over all groups with a local replica.
struct GroupCounts {
  // Elections started by this node, indexed by ElectionCause.
  std::array<uint64_t, static_cast<size_t>(raft::ElectionCause::kTransfer) + 1> elections{};

  // Time from proposing an operation until it is committed and locally durable.
  Durations commits;
};

// Totals since the node started, and some current values.
struct Counts {
  uint64_t forwards = 0;    // Attempts to forward an operation to its owner.
  uint64_t duplicates = 0;  // Applied entries that were retries of an already applied request.
  GroupCounts groups;
  uint32_t led = 0;  // Groups that this node leads now, including the system group.
  Duration late{};   // The worst recent delay of this node's heartbeats; see Peers::Late().

  uint64_t snapshots_sent = 0;  // Those that have arrived completely.
  uint64_t snapshot_sent_bytes = 0;
  uint64_t catch_up_sent_bytes = 0;  // Entries that were read from disk for followers.
  uint64_t retained_log_bytes = 0;   // The logs that are kept for other members now.

  uint64_t expired = 0;  // Expired keys that local replicas deleted.
  // How long ago the oldest undeleted key expired, over the partitions that this node leads.
  uint64_t expiry_backlog_ms = 0;

  uint64_t scan_records = 0;   // Records that scans examined.
  uint64_t scans_waiting = 0;  // Scans that are queued now.
  AtomicPageCounts atomic_pages = {};

  // The snapshots of ranges in KeptCuts. One snapshot usually has states in every shard, so the
  // node's number of snapshots is that of the shard with the most, and not the sum.
  uint64_t range_snapshots = 0;
  uint64_t range_snapshot_bytes = 0;
  uint64_t range_snapshots_displaced = 0;

  uint64_t watches = 0;             // Watches of clients that are open now.
  uint64_t watch_events = 0;        // Events sent to them.
  uint64_t watch_restarts = 0;      // Those events that restart a range of keys.
  uint64_t watch_unread_bytes = 0;  // Events that they have yet to read.
  uint64_t watch_recent_bytes = 0;  // The memory of RecentEvents.

  uint64_t transactions = 0;        // Committed over several partitions, with their home here.
  uint64_t transaction_yields = 0;  // Attempts that were aborted for an older request.
  LockLoad locks;

  // Atomic reads of named keys that were served without locks, and those that had to take them.
  uint64_t optimistic_reads = 0;
  uint64_t optimistic_read_fallbacks = 0;
};

inline void Merge(Counts& first, const Counts& other) {
  first.forwards += other.forwards;
  first.duplicates += other.duplicates;
  for (size_t i = 0; i < first.groups.elections.size(); ++i) {
    first.groups.elections.at(i) += other.groups.elections.at(i);
  }
  first.groups.commits.Add(other.groups.commits);
  first.led += other.led;
  first.snapshots_sent += other.snapshots_sent;
  first.snapshot_sent_bytes += other.snapshot_sent_bytes;
  first.catch_up_sent_bytes += other.catch_up_sent_bytes;
  first.retained_log_bytes += other.retained_log_bytes;
  first.scan_records += other.scan_records;
  first.scans_waiting += other.scans_waiting;
  first.atomic_pages.accepted += other.atomic_pages.accepted;
  first.atomic_pages.retries += other.atomic_pages.retries;
  first.atomic_pages.fallbacks += other.atomic_pages.fallbacks;
  first.range_snapshots = std::max(first.range_snapshots, other.range_snapshots);
  first.range_snapshot_bytes += other.range_snapshot_bytes;
  first.range_snapshots_displaced += other.range_snapshots_displaced;
  first.watches += other.watches;
  first.watch_events += other.watch_events;
  first.watch_restarts += other.watch_restarts;
  first.watch_unread_bytes += other.watch_unread_bytes;
  first.watch_recent_bytes += other.watch_recent_bytes;
  first.transactions += other.transactions;
  first.transaction_yields += other.transaction_yields;
  first.locks.Add(other.locks);
  first.optimistic_reads += other.optimistic_reads;
  first.optimistic_read_fallbacks += other.optimistic_read_fallbacks;
  first.late = std::max(first.late, other.late);
  first.expired += other.expired;
  first.expiry_backlog_ms = std::max(first.expiry_backlog_ms, other.expiry_backlog_ms);
}

// Tracks when a leader's unapplied entries were proposed, became durable and were committed.
class Proposals {
 public:
  struct One {
    Index index = 0;
    Instant proposed;
    Instant durable = Instant::max();  // When it became locally durable; max(): not yet.
    Instant committed = Instant::max();
  };

  // Records that entry `index` was proposed at `at`. REQUIRES: indexes ascend until Forget().
  void Add(Index index, Instant at) { in_flight_.push_back({index, at}); }

  void Sync(Index through, Instant now) {
    for (; durable_ < in_flight_.size() && in_flight_[durable_].index <= through; ++durable_) {
      in_flight_[durable_].durable = now;
    }
  }

  // Marks the entries up to `through` as committed and locally durable.
  void Commit(Index through, Instant now, Durations& took) {
    for (; committed_ < in_flight_.size() && in_flight_[committed_].index <= through;
         ++committed_) {
      One& one = in_flight_[committed_];
      one.committed = now;
      took.Add(now - one.proposed);
    }
  }

  // Forgets the committed entries up to `through`, which have been applied.
  void Apply(Index through) {
    size_t applied = 0;
    while (applied < committed_ && in_flight_[applied].index <= through) ++applied;
    in_flight_.erase(in_flight_.begin(), in_flight_.begin() + static_cast<ptrdiff_t>(applied));
    committed_ -= applied;
    durable_ -= std::min(durable_, applied);
  }

  // Returns the times of entry `index`; nullopt if it was not proposed here or is not tracked now.
  [[nodiscard]] std::optional<One> Find(Index index) const {
    const auto it = std::ranges::lower_bound(in_flight_, index, {}, &One::index);
    if (it == in_flight_.end() || it->index != index) return std::nullopt;
    return *it;
  }

  // When the oldest entry was proposed; nullopt if there is none.
  [[nodiscard]] std::optional<Instant> oldest() const {
    return in_flight_.empty() ? std::nullopt : std::optional(in_flight_.front().proposed);
  }

  // Forgets all entries, because a deposed leader does not learn their outcome.
  void Forget() {
    in_flight_.clear();
    durable_ = committed_ = 0;
  }

 private:
  std::vector<One> in_flight_;
  size_t durable_ = 0;  // How many entries at the front of in_flight_ are durable.
  size_t committed_ = 0;
};

}  // namespace kvd::node
