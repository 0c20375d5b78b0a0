#include "tests/support/watch_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "common/bytes.h"

namespace kvd::testing {
namespace {

using SeenKind = SeenEvent::Kind;

// The last change at or before `index`; an absence at index 0 if there is none.
TrueChange StateAt(const TrueKey& key, Index index) {
  const auto behind = std::ranges::upper_bound(key.changes, index, {}, &TrueChange::index);
  return behind == key.changes.begin() ? TrueChange{} : *std::prev(behind);
}

bool IsAbsentFrom(const TrueKey& key, Index index) {
  return !StateAt(key, index).value ||
         std::ranges::any_of(key.changes, [&](const TrueChange& each) {
           return each.index > index && !each.value;
         });
}

// The last entry up to `index` that gave the key a value; 0: none.
Index LastPut(const TrueKey& key, Index index) {
  Index last = 0;
  for (const TrueChange& change : key.changes) {
    if (change.value && change.index <= index) last = change.index;
  }
  return last;
}

// The last change of the key that an entry made before `time`; 0: none.
Index MadeBefore(const TrueKey& key, UnixMillis time) {
  Index last = 0;
  for (const TrueChange& change : key.changes) {
    if (change.made_at != 0 && change.made_at < time) last = change.index;
  }
  return last;
}

class WatchJudge {
 public:
  WatchJudge(const TrueKeys& truth, bool from_now) : truth_(truth), from_now_(from_now) {
    for (const auto& [key, history] : truth) {
      bool exists = false;
      for (const TrueChange& change : history.changes) {
        if (!change.by_time && (exists || change.value))
          written_[history.partition][change.index].insert(key);
        exists = change.value.has_value();
      }
    }
  }

  std::string Judge(const SeenUpdate& update) {
    for (const SeenEvent& event : update.events) {
      std::string wrong = Judge(event);
      if (wrong.empty() && !event.catching_up && !IsWhole(update, event)) wrong = "is not atomic";
      if (wrong.empty()) continue;
      return fmt::format("the event of {} at {} in partition {} {}", Quoted(event.key),
                         event.version, event.partition.value, wrong);
    }
    for (const auto& [key, history] : truth_) {
      const Index made = MadeBefore(history, update.as_of);
      if (made != 0 && !IsCurrent(key, history, made)) {
        return fmt::format("as of {}, but {} is not current at {}", update.as_of, Quoted(key),
                           made);
      }
      const auto index = update.must_know.find(history.partition);
      if (index == update.must_know.end()) continue;
      if (!IsCurrent(key, history, index->second)) {
        return fmt::format("caught up, but {} is not current at {}", Quoted(key), index->second);
      }
      if (!KnowsRemoval(key, history, index->second)) {
        return fmt::format("caught up, but the event of {} at {} is not its removal", Quoted(key),
                           known_.at(key).version);
      }
    }
    return "";
  }

 private:
  struct Known {
    Version version = 0;
    bool exists = false;
    bool has_expired = false;
  };
  struct Place {
    Index index = 0;       // The highest version so far.
    bool is_live = false;  // The last event did not catch up.
  };

  std::string Judge(const SeenEvent& event) {
    Place& place = places_[event.partition];
    if (event.kind == SeenKind::kRestart) {
      std::erase_if(known_, [&](const auto& each) {
        return truth_.at(each.first).partition == event.partition && each.first >= event.key &&
               (event.value.empty() || each.first < event.value);
      });
      place.is_live = false;
      return "";
    }
    if (!IsReal(event)) return "is not real";
    if (!truth_.contains(event.key)) return "";
    const auto known = known_.find(event.key);
    if (known != known_.end() && event.version <= known->second.version) return "is not unique";
    if (!event.catching_up && event.version < place.index) return "is not ordered";
    if (!event.catching_up && !Follows(event, place)) return "is not complete";
    known_[event.key] = {event.version, event.kind == SeenKind::kPut,
                         event.kind == SeenKind::kExpired};
    place = {std::max(place.index, event.version), !event.catching_up};
    return "";
  }

  [[nodiscard]] bool IsReal(const SeenEvent& event) const {
    const auto key = truth_.find(event.key);
    if (key == truth_.end()) return event.kind != SeenKind::kPut && event.catching_up;
    if (key->second.partition != event.partition) return false;
    const TrueChange state = StateAt(key->second, event.version);
    if (event.kind == SeenKind::kPut)
      return state.index == event.version && state.value == event.value;
    return event.catching_up ? IsAbsentFrom(key->second, event.version) : !state.value;
  }

  [[nodiscard]] bool Follows(const SeenEvent& event, const Place& place) {
    const auto& entries = written_[event.partition];
    const auto next = entries.upper_bound(place.index);
    if (place.is_live && next != entries.end() && next->first < event.version) return false;
    const TrueChange before = StateAt(truth_.at(event.key), event.version - 1);
    const auto known = known_.find(event.key);
    if (before.by_time) return true;
    if (known == known_.end()) return from_now_ || !before.value;
    return known->second.exists ? known->second.version == before.index : !before.value;
  }

  [[nodiscard]] bool IsWhole(const SeenUpdate& update, const SeenEvent& event) {
    const auto& entries = written_[event.partition];
    const auto entry = entries.find(event.version);
    if (entry == entries.end() || entry->second.size() == 1) return true;
    return std::ranges::all_of(entry->second, [&](const std::string& key) {
      return std::ranges::any_of(update.events, [&](const SeenEvent& other) {
        return other.version == event.version && other.key == key;
      });
    });
  }

  // A key that has expired is reported only when it is removed.
  [[nodiscard]] bool IsCurrent(const std::string& key, const TrueKey& history, Index index) const {
    const auto known = known_.find(key);
    if (known == known_.end() && from_now_) return true;
    if (known == known_.end() || !known->second.exists) return IsAbsentFrom(history, index);
    return std::ranges::none_of(history.changes, [&](const TrueChange& change) {
      return change.index > known->second.version && change.index <= index && !change.by_time;
    });
  }

  [[nodiscard]] bool KnowsRemoval(const std::string& key, const TrueKey& history,
                                  Index index) const {
    const auto known = known_.find(key);
    if (known == known_.end() || known->second.exists) return true;
    const Index put = LastPut(history, index);
    if (known->second.version <= put) return false;
    if (put == 0 || history.last_doubtful > put || history.changes.back().index > index)
      return true;
    const auto removal = std::ranges::find_if(history.changes, [&](const TrueChange& change) {
      return change.index > put && !change.by_time;
    });
    if (removal == history.changes.end()) return known->second.has_expired;
    return !known->second.has_expired && known->second.version == removal->index;
  }

  const TrueKeys& truth_;
  const bool from_now_;
  std::map<PartitionId, std::map<Index, std::set<std::string>>>
      written_;  // The keys of each entry.
  std::map<std::string, Known> known_;
  std::map<PartitionId, Place> places_;
};

}  // namespace

std::string JudgeWatch(const TrueKeys& truth, const std::vector<SeenUpdate>& updates,
                       bool from_now) {
  WatchJudge judge(truth, from_now);
  for (size_t i = 0; i < updates.size(); ++i) {
    const std::string wrong = judge.Judge(updates[i]);
    if (!wrong.empty()) return fmt::format("update {}: {}", i, wrong);
  }
  return "";
}

}  // namespace kvd::testing
