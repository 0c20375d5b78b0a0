#include "tests/simulation/rules/whole_updates.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/storage/store.h"

namespace kvd::simulation {

void WholeUpdates::Apply(const node::WatchEvent& event) {
  using Kind = node::WatchEvent::Kind;
  if (event.kind == Kind::kRestart) {
    const KeyRange range{event.key, std::string(event.value)};
    std::erase_if(mirror_, [&](const auto& each) {
      return each.second.partition == event.partition && range.Contains(each.first);
    });
    return;
  }
  mirror_.erase(event.key);
  if (event.kind == Kind::kPut) mirror_.emplace(event.key, event);
}

void WholeUpdates::Add(const node::WatchUpdate& update, Truth::Step earliest, Truth::Step latest) {
  for (const auto& page : update.pages) {
    for (const node::WatchEvent& event : page->events) Apply(event);
  }
  for (const auto& [partition, time] : update.times) times_[partition] = time;
  Moments::Sight sight;
  for (const auto& [key, put] : mirror_) {
    if (!storage::HasExpired(put.expires_at, times_[put.partition])) sight.keys[key] = put.version;
  }
  const bool is_same = !shown_.empty() && shown_.back().sight.keys == sight.keys;
  if (!is_same || earliest != 0) shown_.push_back({std::move(sight), earliest, latest});
}

// The earliest moment of each update leaves the most for the next ones. A key may be shown if it
// has expired while the prefix was held, which was after the last moment.
std::string WholeUpdates::Judge(const Moments& moments, bool is_in_one_partition) const {
  Truth::Step last = 0;
  for (size_t i = 0; i < shown_.size(); ++i) {
    const Shown& shown = shown_[i];
    const Truth::Step first = std::max(last, shown.earliest);
    const std::vector<Truth::Step> steps = moments.Between(first, shown.latest);
    // The first state may be read without a lock, and then overlooks an intent that was aborted.
    const auto is_settled = [&](Truth::Step step) {
      return i == 0 ? !moments.HasUnfinishedWrite(step, shown.sight.range)
                    : moments.IsSettled(step, shown.sight.range);
    };
    const auto moment = std::ranges::find_if(steps, [&](Truth::Step step) {
      return moments.Fits(step, shown.sight, Moments::ExpiredAfter(last)) &&
             (is_in_one_partition || is_settled(step));
    });
    if (moment == steps.end()) {
      return fmt::format("state {} is what the keys were at no step from {} to {}", i, first,
                         shown.latest);
    }
    last = *moment;
  }
  return "";
}

}  // namespace kvd::simulation
