#include "tests/simulation/event_logs/log_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "common/bytes.h"
#include "tests/simulation/rules/append_rules.h"

namespace kvd::simulation {
namespace {

class LogJudge {
 public:
  LogJudge(const testing::TrueKeys& truth, const LogHistory& history)
      : truth_(truth), history_(history) {}

  std::string Judge() {
    std::set<std::string> logs;
    for (const auto& [number, write] : history_.writes) {
      for (const auto& [log, count] : write.appends) logs.insert(log);
    }
    for (const std::string& log : logs) ReadLog(log);
    for (const auto& [number, write] : history_.writes) JudgeOnce(write);
    if (!wrong_.empty()) return wrong_;  // The other rules rely on these two.
    for (const auto& [log, order] : orders_) JudgeOrder(log, order);
    for (const LogView& view : history_.views) JudgeView(view);
    return wrong_;
  }

 private:
  void Fail(std::string what) {
    if (wrong_.empty()) wrong_ = std::move(what);
  }

  [[nodiscard]] const std::vector<testing::TrueChange>& ChangesOf(const std::string& key) const {
    static const std::vector<testing::TrueChange> kNone;
    const auto found = truth_.find(key);
    return found != truth_.end() ? found->second.changes : kNone;
  }

  // The entry that has put `value`. 0 if none has, which comes before all entries.
  [[nodiscard]] Index IndexOfValue(const std::string& key, const std::string& value) const {
    for (const testing::TrueChange& change : ChangesOf(key)) {
      if (change.value == value) return change.index;
    }
    return 0;
  }

  // The value of an event; empty if it never existed. A touch writes the same value again.
  std::string ReadEvent(const std::string& key) {
    const std::vector<testing::TrueChange>& changes = ChangesOf(key);
    if (changes.empty()) return "";
    for (const testing::TrueChange& change : changes) {
      if (change.value && change.value != changes.front().value) {
        Fail(fmt::format("the event {} is overwritten", Quoted(key)));
      }
      if (!change.value && !change.by_time && !history_.deletable.contains(key)) {
        Fail(fmt::format("the event {} is deleted, although nobody asked for that", Quoted(key)));
      }
    }
    return changes.front().value.value_or("");
  }

  void ReadLog(const std::string& log) {
    const std::vector<testing::TrueChange>& counter = ChangesOf(log);
    const uint64_t last = counter.empty() ? 0 : NumberIn(counter.back().value.value_or(""));
    const auto beyond = truth_.upper_bound(KeyOfEvent(log, last));
    if (beyond != truth_.end() && beyond->first.starts_with(log + "/")) {
      Fail(fmt::format("the event {} is beyond the counter {}", Quoted(beyond->first), last));
    }
    for (uint64_t position = 1; position <= last && wrong_.empty();) {
      const auto found = history_.writes.find(NumberIn(ReadEvent(KeyOfEvent(log, position))));
      if (found == history_.writes.end() || !found->second.appends.contains(log)) {
        return Fail(fmt::format("{} has a gap at position {}", Quoted(log), position));
      }
      const LogWrite& write = found->second;
      for (uint64_t event = 0; event < write.appends.at(log); ++event, ++position) {
        if (ReadEvent(KeyOfEvent(log, position)) == write.ValueOfEvent(event)) continue;
        Fail(fmt::format("{} has a gap at position {}", Quoted(log), position));
      }
      if (!positions_[write.number].emplace(log, position - 1).second) {
        Fail(fmt::format("{} has the events of write {} twice", Quoted(log), write.number));
      }
      orders_[log].push_back(&write);
    }
  }

  void JudgeOnce(const LogWrite& write) {
    const std::map<std::string, uint64_t>& positions = positions_[write.number];
    size_t parts = positions.size();
    for (const std::string& key : write.keys) {
      if (IndexOfValue(key, write.value()) != 0) ++parts;
    }
    if (parts != 0 && parts != write.appends.size() + write.keys.size()) {
      Fail(fmt::format("only a part of write {} is applied", write.number));
    }
    using Outcome = LogWrite::Outcome;
    if (write.outcome == (parts == 0 ? Outcome::kCommitted : Outcome::kRefused)) {
      Fail(fmt::format("write {} is answered otherwise than it is decided", write.number));
    }
    if (!write.positions.empty() && write.positions != positions) {
      Fail(fmt::format("write {} is answered with the wrong positions", write.number));
    }
  }

  // Returns why `late` has taken effect before `early`; empty if nothing shows that.
  [[nodiscard]] std::string WhyReversed(const LogWrite& early, const LogWrite& late) const {
    for (const std::string& key : early.keys) {
      const Index written = IndexOfValue(key, early.value());
      if (late.keys.contains(key) && IndexOfValue(key, late.value()) < written) {
        return fmt::format("they wrote {} in the other order", Quoted(key));
      }
      if (late.seen.contains(key) && IndexOfValue(key, late.seen.at(key)) < written) {
        return fmt::format("the second has read {} before the first wrote it", Quoted(key));
      }
    }
    for (const std::string& key : late.keys) {
      if (early.seen.contains(key) &&
          IndexOfValue(key, early.seen.at(key)) >= IndexOfValue(key, late.value())) {
        return fmt::format("the first has read {} after the second wrote it", Quoted(key));
      }
    }
    const bool was_answered = late.outcome == LogWrite::Outcome::kCommitted;
    return was_answered && late.ended < early.began
               ? "the second was acknowledged before the first began"
               : "";
  }

  void JudgeOrder(const std::string& log, const std::vector<const LogWrite*>& order) {
    for (size_t late = 0; late < order.size(); ++late) {
      for (size_t early = 0; early < late; ++early) {
        const std::string why = WhyReversed(*order[early], *order[late]);
        if (why.empty()) continue;
        return Fail(fmt::format("{} is out of order: it has write {} before write {}, but {}",
                                Quoted(log), order[early]->number, order[late]->number, why));
      }
    }
  }

  // For each key of `view` that tells, whether the view is from after `write`.
  [[nodiscard]] std::map<std::string, bool> FindWrite(const LogWrite& write,
                                                      const LogView& view) const {
    std::map<std::string, bool> shown;
    for (const std::string& key : write.keys) {
      if (!view.contains(key)) continue;
      shown[key] = IndexOfValue(key, view.at(key)) >= IndexOfValue(key, write.value());
    }
    for (const auto& [log, last] : positions_.at(write.number)) {
      if (view.contains(log)) shown[log] = NumberIn(view.at(log)) >= last;
      for (uint64_t position = last - write.appends.at(log) + 1; position <= last; ++position) {
        const auto event = view.find(KeyOfEvent(log, position));
        if (event == view.end()) continue;
        const bool is_gone = !ChangesOf(event->first).back().value;
        if (!event->second.empty() || !is_gone) shown[event->first] = !event->second.empty();
      }
    }
    return shown;
  }

  void JudgeView(const LogView& view) {
    for (const auto& [key, value] : view) {
      if (value.empty() || IndexOfValue(key, value) != 0) continue;
      return Fail(fmt::format("a reader has a value that was never written to {}", Quoted(key)));
    }
    for (const auto& [number, write] : history_.writes) {
      if (positions_.at(number).empty()) continue;
      const std::map<std::string, bool> shown = FindWrite(write, view);
      const auto has_it = [](const auto& each) { return each.second; };
      const auto with = std::ranges::find_if(shown, has_it);
      const auto without = std::ranges::find_if_not(shown, has_it);
      if (with == shown.end() || without == shown.end()) continue;
      return Fail(fmt::format("a reader finds write {} in {}, but not in {}", number,
                              Quoted(with->first), Quoted(without->first)));
    }
  }

  [[nodiscard]] static uint64_t NumberIn(const std::string& value) {
    return std::strtoull(value.c_str(), nullptr, 10);
  }

  const testing::TrueKeys& truth_;
  const LogHistory& history_;
  std::map<std::string, std::vector<const LogWrite*>> orders_;     // The writes of each log.
  std::map<uint64_t, std::map<std::string, uint64_t>> positions_;  // As in LogWrite, but true.
  std::string wrong_;
};

}  // namespace

std::string JudgeLogs(const testing::TrueKeys& truth, const LogHistory& history) {
  return LogJudge(truth, history).Judge();
}

}  // namespace kvd::simulation
