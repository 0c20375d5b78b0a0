// Decides where the updates of an atomic watch end: only at moments.
//
// The watcher follows like any other until it has events. Then its lanes stand still while it gets
// a moment, which is therefore not behind them. Each lane is polled up to that moment, and the
// update ends. Later events are dropped and polled again, so nothing is kept back here.
//
// A lane that is served from the disk normally gets a partition's newest state, and so passes the
// moment if writers are faster than the watcher. Such a watcher gets a moment with a snapshot, from
// which the owners serve it. It arrives there however slowly it reads, and the update has about one
// event for each changed key. In a cluster without Feature::kWatchSnapshots, the watcher has to
// catch up before it gets another moment.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/node/watch/moment.h"
#include "server/node/watch/watcher.h"

namespace kvd::node {

class Aligner {
 public:
  // The first update ends at a moment whose number is above `last_number`. `snapshot_for_parts` is
  // as in WatchRequest.
  Aligner(uint64_t last_number, bool snapshot_for_parts)
      : too_early_(last_number), snapshot_for_parts_(snapshot_for_parts) {}

  // The watcher has got one state without a moment (first_pages.h). Unless events follow at once,
  // the first update ends at that state.
  void OnFirstPage();

  enum class Need : uint8_t { kNothing, kMoment, kMomentWithSnapshot };

  // Unless this is kNothing, the lanes have to stand still until AimAt() succeeds.
  // `has_snapshots`: the cluster permits Feature::kWatchSnapshots.
  [[nodiscard]] Need Needs(const Watcher& watcher, bool has_snapshots) const;

  // Returns false if `moment` does not meet the need, or the watcher has passed it.
  [[nodiscard]] bool AimAt(const MomentPtr& moment, const Watcher& watcher, Need need);

  // The moment at which the next update will end; null if none is known yet.
  [[nodiscard]] const Moment* target() const { return target_.get(); }

  // As Watcher::Take(). With a target(), `step` is of the slot's lane Toward() it.
  void Take(Watcher& watcher, size_t place, const LaneStep& step);

  // Renewals alone make no update due, until MakeDue().
  [[nodiscard]] bool has_only_renewals() const { return is_open_ && !is_due_; }
  void MakeDue() { is_due_ = is_open_; }

  [[nodiscard]] bool HasArrived(const Watcher& watcher) const;

  // As Watcher::TakeUpdate(). Between two moments, the update has `more`.
  [[nodiscard]] WatchUpdate TakeUpdate(Watcher& watcher);

 private:
  void Describe(const Moment& moment, WatchUpdate& update);

  uint64_t too_early_;
  bool snapshot_for_parts_;
  bool is_open_ = true;  // The watcher has left its last state, or has had none yet.
  bool is_due_ = true;
  bool is_first_ = true;     // No update has ended yet.
  bool has_missed_ = false;  // The watcher has passed a target since its last update.
  bool has_parts_ = false;   // An event since the last update has parts.
  MomentPtr target_;
  std::vector<UnixMillis> times_;  // Those of the last moment, in the order of its places.
};

// Whether a cursor of the watcher has passed `moment`.
[[nodiscard]] bool HasPassed(const Moment& moment, const Watcher& watcher);

}  // namespace kvd::node
