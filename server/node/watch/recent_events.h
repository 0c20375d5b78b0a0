// The changes that this shard has applied lately, from which watchers that keep up are served.
//
// Changes are recorded only while the cluster is watched: for a minute after this shard has served
// a poll, or while a peer says that it has. Followers record too, so that a watcher misses no
// change when the owner changes. For each partition the events are complete from some index on. The
// oldest are dropped when those of all shards together exceed a limit.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <vector>

#include "common/lookup_map.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/watch.h"
#include "server/partition/event_batch.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class RecentEvents {
 public:
  static constexpr Duration kWatchedFor = std::chrono::minutes(1);

  RecentEvents(const Context& context, uint64_t max_bytes)
      : context_(context), max_bytes_(max_bytes) {}

  void OnPoll() { polled_until_ = recording_until_ = context_.now + kWatchedFor; }
  void OnWatchedPeer() { recording_until_ = context_.now + kWatchedFor; }
  [[nodiscard]] bool is_polled() const { return context_.now < polled_until_; }
  [[nodiscard]] bool is_recording() const { return context_.now < recording_until_; }

  // Call for all applied entries, in order. Forget(): the next ones do not follow upon the last.
  void OnApplied(const partition::Applied& applied);
  void Forget(PartitionId partition);

  // The bytes of all events ever recorded, here and by the node's other shards.
  [[nodiscard]] uint64_t recorded_bytes() const { return recorded_bytes_; }
  void SetRecordedByOtherShards(uint64_t bytes);

  // Frees the memory once recording has ended.
  void Advance();

  // Whether Read() can serve the cursor of a partition that is applied up to `applied`.
  [[nodiscard]] bool Covers(const WatchCursor& cursor, Index applied) const;

  // Adds the events behind `cursor` to `events`, within the limit of `poll`, and moves the cursor.
  // `bytes` is the size of `events`. Returns false if some did not fit. REQUIRES: Covers().
  [[nodiscard]] bool Read(const WatchPoll& poll, Index applied, WatchCursor& cursor,
                          std::vector<WatchEvent>& events, uint64_t& bytes) const;

  [[nodiscard]] uint64_t bytes() const { return bytes_; }

 private:
  // What the allocator and the queues need beside the events.
  static constexpr uint64_t kBytesPerRun = 80;

  struct Run {
    partition::EventBatch events;
    Index through = 0;
    uint64_t recorded_by_others = 0;  // Before this run.

    [[nodiscard]] uint64_t bytes() const { return kBytesPerRun + events.bytes(); }
  };
  struct History {
    Index after = 0;  // `runs` has the events of all entries behind this one.
    std::deque<Run> runs = {};
  };

  void DropBeyondLimit();

  const Context& context_;
  const uint64_t max_bytes_;
  Instant polled_until_ = Instant::min();
  Instant recording_until_ = Instant::min();
  LookupMap<PartitionId, History> partitions_;
  std::deque<PartitionId> order_;  // The partition of each run, oldest first.
  uint64_t bytes_ = 0;
  uint64_t recorded_bytes_ = 0;
  uint64_t recorded_by_others_ = 0;
};

}  // namespace kvd::node
