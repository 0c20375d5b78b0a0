#include "tests/simulation/rules/moments.h"

#include <algorithm>
#include <iterator>

namespace kvd::simulation {

Moments::Moments(const Truth& truth, const node::WatchQuery& query, uint32_t partitions) {
  for (const auto& [key, history] : truth.History(query, partitions)) AddKey(truth, key, history);
  for (uint32_t p = 0; p < partitions; ++p) {
    const PartitionId partition{p};
    for (const Intents::Intent& intent : truth.intents().Of(partition)) {
      for (const partition::KeyWrite& item : intent.items.writes) {
        if (!item.writes() || !query.Matches(item.key)) continue;
        locks_.push_back({item.key, intent.attempt, truth.StepOf(partition, intent.vote),
                          truth.StepOf(partition, intent.finished)});
        steps_.insert({locks_.back().from, locks_.back().until});
      }
    }
  }
}

void Moments::AddKey(const Truth& truth, const std::string& key, const testing::TrueKey& history) {
  Change last;
  for (const testing::TrueChange& change : history.changes) {
    last.step = truth.StepOf(history.partition, change.index);
    if (!change.by_time) last = {last.step, change.value ? change.index : 0};
    const auto expires = [](const KeyState& state) { return state.end != 0; };
    if (change.value && truth.Was(history.partition, key, change.index, change.index, expires)) {
      last.expiring = change.value;
    }
    if (change.by_time && last.expired == 0) last.expired = last.step;
    keys_[key].push_back(last);
    steps_.insert(last.step);
  }
}

Moments::Change Moments::At(const std::vector<Change>& changes, Step step) {
  const auto later = std::ranges::upper_bound(changes, step, {}, &Change::step);
  return later == changes.begin() ? Change() : *std::prev(later);
}

std::vector<Moments::Step> Moments::Between(Step first, Step last) const {
  if (first > last) return {};
  std::vector<Step> steps = {first};
  steps.insert(steps.end(), steps_.upper_bound(first), steps_.upper_bound(last));
  return steps;
}

bool Moments::IsSettled(Step step, const KeyRange& range, const partition::Attempt& own) const {
  return std::ranges::none_of(locks_, [&](const Lock& lock) {
    return lock.from <= step && step < lock.until && lock.attempt != own &&
           range.Contains(lock.key);
  });
}

bool Moments::HasUnfinishedWrite(Step step, const KeyRange& range) const {
  return std::ranges::any_of(locks_, [&](const Lock& lock) {
    if (step < lock.from || step >= lock.until || !range.Contains(lock.key)) return false;
    if (lock.until == ~Step{0}) return true;
    const auto changes = keys_.find(lock.key);
    if (changes == keys_.end()) return false;
    return At(changes->second, lock.until).version != At(changes->second, step).version;
  });
}

bool Moments::Fits(Step step, const Sight& sight, const Excuse& excuse) const {
  size_t known = 0;
  for (const auto& [key, changes] : keys_) {
    if (!sight.range.Contains(key)) continue;
    const Change state = At(changes, step);
    const auto shown = sight.keys.find(key);
    if (shown == sight.keys.end()) {
      if (state.version != 0 && state.expired == 0) return false;
      continue;
    }
    const auto value = sight.expiring.find(key);
    const bool is_same = value != sight.expiring.end()
                             ? state.expiring == value->second
                             : shown->second == 0 || shown->second == state.version;
    if (state.version == 0 || !is_same) return false;
    if (state.expired != 0 && !excuse(key, state.expired)) return false;
    ++known;
  }
  return known == sight.keys.size();
}

bool Moments::FitsCount(Step step, const KeyRange& range, uint64_t count,
                        const Excuse& excuse) const {
  uint64_t fewest = 0;
  uint64_t most = 0;
  for (const auto& [key, changes] : keys_) {
    const Change state = At(changes, step);
    if (state.version == 0 || !range.Contains(key)) continue;
    if (state.expired == 0) ++fewest;
    if (state.expired == 0 || excuse(key, state.expired)) ++most;
  }
  return fewest <= count && count <= most;
}

}  // namespace kvd::simulation
