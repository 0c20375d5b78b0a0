// Decides where the updates of an atomic watch end: only at moments.
//
// The watcher follows like any other until it has events. Then its lanes stand still while it gets
// a moment, which is therefore not behind them. Each lane is polled up to that moment, and the
// update ends. Later events are dropped and polled again, so nothing is kept back here.
//
// The disk has only a partition's newest state, so a lane that is served from there may pass the
// moment. The watcher then catches up, and gets another.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/node/watch/moment.h"
#include "server/node/watch/watcher.h"

namespace kvd::node {

class Aligner {
 public:
  // The first update ends at a moment whose number is above `last_number`.
  explicit Aligner(uint64_t last_number) : too_early_(last_number) {}

  // Whether the lanes have to stand still until AimAt() succeeds.
  [[nodiscard]] bool NeedsMoment(const Watcher& watcher) const;

  // Returns false if the watcher has passed `moment`. REQUIRES: NeedsMoment().
  [[nodiscard]] bool AimAt(const MomentPtr& moment, const Watcher& watcher);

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
  uint64_t too_early_;
  bool is_open_ = true;  // The watcher has left `last_`, or has had no moment yet.
  bool is_due_ = true;
  MomentPtr last_;
  MomentPtr target_;
};

}  // namespace kvd::node
