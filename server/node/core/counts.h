// What a node counts and times for those who watch it. Nothing is decided by it.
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
#include "server/raft/replica.h"

namespace kvd::node {

// Since the node started, of all groups with a replica here.
struct GroupCounts {
  // Begun here, as ElectionCause.
  std::array<uint64_t, static_cast<size_t>(raft::ElectionCause::kTransfer) + 1> elections{};

  // From an operation's proposal here until it was committed, and durable here.
  Durations commits;
};

// Since the node started, but for what is so now.
struct Counts {
  uint64_t forwards = 0;    // Tries to have an operation served by its owner elsewhere.
  uint64_t duplicates = 0;  // Entries applied here whose request had been decided before.
  GroupCounts groups;
  uint32_t led = 0;  // Groups led here now, the system group included.
  Duration late{};   // See Peers::Late().

  uint64_t expired = 0;            // Keys that the replicas here cleared up.
  uint64_t expiry_backlog_ms = 0;  // How far sweeps are behind, in the worst partition owned here.

  uint64_t scan_records = 0;   // Looked at for scans.
  uint64_t scans_waiting = 0;  // For their turn, now.
};

// Adds what another shard of the same node counted.
inline void Merge(Counts& first, const Counts& other) {
  first.forwards += other.forwards;
  first.duplicates += other.duplicates;
  for (size_t i = 0; i < first.groups.elections.size(); ++i) {
    first.groups.elections.at(i) += other.groups.elections.at(i);
  }
  first.groups.commits.Add(other.groups.commits);
  first.led += other.led;
  first.scan_records += other.scan_records;
  first.scans_waiting += other.scans_waiting;
  first.late = std::max(first.late, other.late);
  first.expired += other.expired;
  first.expiry_backlog_ms = std::max(first.expiry_backlog_ms, other.expiry_backlog_ms);
}

// How far what a group's leader proposed has come, and when, until it is applied.
class Proposals {
 public:
  struct One {
    Index index = 0;
    Instant proposed;
    Instant durable = Instant::max();  // Here; max(), as below, as long as it is not.
    Instant committed = Instant::max();
  };

  // REQUIRES: indexes ascend until Forget().
  void Add(Index index, Instant at) { underway_.push_back({index, at}); }

  // All of them up to `through` are durable here.
  void Sync(Index through, Instant now) {
    for (; durable_ < underway_.size() && underway_[durable_].index <= through; ++durable_) {
      underway_[durable_].durable = now;
    }
  }

  // Likewise: committed, and durable here.
  void Commit(Index through, Instant now, Durations& took) {
    for (; committed_ < underway_.size() && underway_[committed_].index <= through; ++committed_) {
      One& one = underway_[committed_];
      one.committed = now;
      took.Add(now - one.proposed);
    }
  }

  // Likewise: applied. Nobody asks for them any more.
  void Apply(Index through) {
    size_t applied = 0;
    while (applied < committed_ && underway_[applied].index <= through) ++applied;
    underway_.erase(underway_.begin(), underway_.begin() + static_cast<ptrdiff_t>(applied));
    committed_ -= applied;
    durable_ -= std::min(durable_, applied);
  }

  // nullopt: not proposed here, or forgotten.
  [[nodiscard]] std::optional<One> Find(Index index) const {
    const auto it = std::ranges::lower_bound(underway_, index, {}, &One::index);
    if (it == underway_.end() || it->index != index) return std::nullopt;
    return *it;
  }

  // Who leads no more does not learn what becomes of them.
  void Forget() {
    underway_.clear();
    durable_ = committed_ = 0;
  }

 private:
  std::vector<One> underway_;
  size_t durable_ = 0;  // So many of them are.
  size_t committed_ = 0;
};

}  // namespace kvd::node
