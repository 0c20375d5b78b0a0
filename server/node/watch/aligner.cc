#include "server/node/watch/aligner.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/partition/rules.h"

namespace kvd::node {
namespace {

// Whether `compare` holds for the index of each cursor and that of the moment.
bool AllStand(const Watcher& watcher, const Moment& moment, const auto& compare) {
  return std::ranges::all_of(watcher.slots(), [&](const Watcher::Slot& slot) {
    return std::ranges::all_of(slot.lane->poll.cursors, [&](const WatchCursor& cursor) {
      return compare(cursor.index, moment.IndexOf(cursor.partition));
    });
  });
}

}  // namespace

bool Aligner::NeedsMoment(const Watcher& watcher) const {
  return is_due_ && !target_ && std::ranges::all_of(watcher.slots(), &Watcher::Slot::is_exact) &&
         !HasArrived(watcher);
}

bool Aligner::AimAt(const MomentPtr& moment, const Watcher& watcher) {
  if (!moment || moment->number <= too_early_ || !AllStand(watcher, *moment, std::less_equal()))
    return false;
  target_ = moment;
  return true;
}

void Aligner::Take(Watcher& watcher, size_t place, const LaneStep& step) {
  if (!target_) {
    const auto& events = step.page->events;
    is_open_ = is_open_ || !events.empty();
    is_due_ = is_due_ || std::ranges::any_of(events, [](const WatchEvent& event) {
                return event.change != WatchEvent::Change::kExpiry;
              });
    return watcher.Take(place, step);
  }
  Watcher::Slot& slot = watcher.slots()[place];
  const bool stops = CanStopAt(*target_, *slot.lane, step);
  watcher.TakePart(place, StepOfWhole(*slot.lane, step, stops ? target_.get() : nullptr));
  if (stops) return;
  target_ = nullptr;
  slot.asked = nullptr;  // That poll may wait for long, and the lane has to catch up now.
  for (Watcher::Slot& each : watcher.slots()) each.asked_toward = nullptr;
}

bool Aligner::HasArrived(const Watcher& watcher) const {
  if (last_ && partition::IsBroken(partition::RangeRule::kUpdateIgnoresMoment)) return is_due_;
  return target_ && AllStand(watcher, *target_, std::equal_to());
}

// While no event comes, the cursors move on but still stand for the state of `last_`.
WatchUpdate Aligner::TakeUpdate(Watcher& watcher) {
  if (is_open_ && !HasArrived(watcher)) {
    return {.id = {}, .pages = watcher.TakePages(), .atomic = true, .more = true};
  }
  const MomentPtr before = last_;
  if (target_) last_ = std::exchange(target_, nullptr);
  is_open_ = is_due_ = false;
  for (Watcher::Slot& slot : watcher.slots()) slot.as_of = std::max(slot.as_of, last_->as_of);
  WatchUpdate update = watcher.TakeUpdate();
  update.atomic = update.caught_up = true;
  for (size_t i = 0; i < last_->places.size() && last_ != before; ++i) {
    const Moment::Place& place = last_->places[i];
    if (!before || before->places[i].time != place.time)
      update.times.emplace_back(place.partition, place.time);
  }
  return update;
}

}  // namespace kvd::node
