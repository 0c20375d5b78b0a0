#include "server/node/watch/aligner.h"

#include <algorithm>
#include <utility>

#include "common/sabotage.h"

namespace kvd::node {
namespace {

bool EveryCursor(const Watcher& watcher, const auto& holds) {
  return std::ranges::all_of(watcher.slots(), [&](const Watcher::Slot& slot) {
    return std::ranges::all_of(slot.lane->poll.cursors, holds);
  });
}

bool IsPlaced(const Watcher& watcher) {
  return std::ranges::all_of(watcher.slots(), &Watcher::Slot::is_placed);
}

// A first page has no expired key, so any early time is right. Programs may look up the time of an
// event's partition, and must find one.
void AddFirstTimes(WatchUpdate& update) {
  for (const auto& page : update.pages) {
    for (const WatchEvent& event : page->events) update.times.emplace_back(event.partition, 0);
  }
}

}  // namespace

bool HasPassed(const Moment& moment, const Watcher& watcher) {
  return !EveryCursor(watcher, [&](const WatchCursor& each) { return !HasPassed(moment, each); });
}

void Aligner::OnFirstPage() {
  is_open_ = is_due_ = false;
}

Aligner::Need Aligner::Needs(const Watcher& watcher, bool has_snapshots) const {
  if (!is_due_ || target_ || !IsPlaced(watcher) || HasArrived(watcher)) return Need::kNothing;
  const bool is_exact = std::ranges::all_of(watcher.slots(), &Watcher::Slot::is_exact);
  if (has_snapshots && (!is_exact || has_missed_ || snapshot_for_parts_)) {
    return Need::kMomentWithSnapshot;
  }
  return is_exact ? Need::kMoment : Need::kNothing;
}

bool Aligner::AimAt(const MomentPtr& moment, const Watcher& watcher, Need need) {
  if (!moment || moment->number <= too_early_ || HasPassed(*moment, watcher)) return false;
  if (need == Need::kMomentWithSnapshot && !moment->snapshot) return false;
  target_ = moment;
  return true;
}

void Aligner::Take(Watcher& watcher, size_t place, const LaneStep& step) {
  const auto& events = step.page->events;
  has_parts_ = has_parts_ || std::ranges::any_of(events, &WatchEvent::has_parts);
  if (!target_) {
    is_open_ = is_open_ || !events.empty();
    is_due_ = is_due_ || std::ranges::any_of(events, [this](const WatchEvent& event) {
                return is_first_ || event.change != WatchEvent::Change::kExpiry;
              });
    return watcher.Take(place, step);
  }
  Watcher::Slot& slot = watcher.slots()[place];
  const bool stops = CanStopAt(*target_, *slot.lane, step);
  watcher.TakePart(place, StepOfWhole(*slot.lane, step, stops ? target_.get() : nullptr));
  if (stops) return;
  target_ = nullptr;
  has_missed_ = true;
  slot.asked = nullptr;  // That poll may wait for long, and the lane has to catch up now.
  for (Watcher::Slot& each : watcher.slots()) each.asked_toward = nullptr;
}

// A first page waits until its cursors have reigns, because its token could not show a lost history
// without them.
bool Aligner::HasArrived(const Watcher& watcher) const {
  if (!is_first_ && IsBroken(Rule::kUpdateIgnoresMoment)) return is_due_;
  if (!target_) return is_first_ && !is_open_ && IsPlaced(watcher);
  return EveryCursor(watcher,
                     [this](const WatchCursor& each) { return HasReached(*target_, each); });
}

// While no event comes, the cursors move on but still stand for the state of the last update.
WatchUpdate Aligner::TakeUpdate(Watcher& watcher) {
  if ((is_open_ || is_first_) && !HasArrived(watcher)) {
    return {.id = {}, .pages = watcher.TakePages(), .atomic = true, .more = true};
  }
  const MomentPtr moment = std::exchange(target_, nullptr);
  if (moment) {
    for (Watcher::Slot& slot : watcher.slots()) slot.as_of = std::max(slot.as_of, moment->as_of);
  }
  WatchUpdate update = watcher.TakeUpdate();
  update.atomic = update.caught_up = true;
  if (moment) {
    Describe(*moment, update);
  } else if (is_first_) {
    AddFirstTimes(update);
  }
  is_open_ = is_due_ = is_first_ = has_missed_ = has_parts_ = false;
  return update;
}

void Aligner::Describe(const Moment& moment, WatchUpdate& update) {
  const bool sends_all = times_.empty();
  times_.resize(moment.places.size());
  for (size_t i = 0; i < times_.size(); ++i) {
    const Moment::Place& place = moment.places[i];
    if (std::exchange(times_[i], place.time) != place.time || sends_all) {
      update.times.emplace_back(place.partition, place.time);
    }
  }
  if (snapshot_for_parts_ && has_parts_ && moment.snapshot) {
    update.snapshot = moment.snapshot->HandOut();
  }
}

}  // namespace kvd::node
