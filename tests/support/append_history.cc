#include "tests/support/append_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace kvd::testing {
namespace {

using AppendOutcome = AppendTransaction::Outcome;

class AppendJudge {
 public:
  explicit AppendJudge(const std::vector<AppendTransaction>& history) {
    std::set<uint64_t> seen;
    for (const AppendTransaction& one : history) {
      for (const auto& [key, list] : one.reads) seen.insert(list.begin(), list.end());
    }
    for (const AppendTransaction& one : history) {
      const bool was_seen = one.outcome == AppendOutcome::kUnknown && seen.contains(one.number);
      if (one.outcome == AppendOutcome::kCommitted || was_seen) committed_[one.number] = &one;
    }
  }

  std::string Judge() {
    std::string wrong = FindOrders();
    if (wrong.empty()) wrong = CheckWriters();
    if (!wrong.empty()) return wrong;
    AddDependencies();
    for (const auto& [number, one] : committed_) {
      if (LeadsIntoCycle(number)) return fmt::format("a cycle: {}", fmt::join(path_, " -> "));
    }
    return "";
  }

 private:
  // Every state of a list is the beginning of its longest one.
  std::string FindOrders() {
    for (const auto& [number, one] : committed_) {
      for (const auto& [key, read] : one->reads) {
        NumberList list = read;
        if (one->appends.contains(key)) list.push_back(number);
        NumberList& order = orders_[key];
        if (list.size() > order.size()) list.swap(order);
        if (std::equal(list.begin(), list.end(), order.begin())) continue;
        return fmt::format("{} was both [{}] and [{}]", key, fmt::join(list, " "),
                           fmt::join(order, " "));
      }
    }
    return "";
  }

  [[nodiscard]] std::string CheckWriters() const {
    for (const auto& [key, order] : orders_) {
      std::set<uint64_t> once;
      for (const uint64_t number : order) {
        if (!once.insert(number).second) return fmt::format("{} has {} twice", key, number);
        const auto writer = committed_.find(number);
        if (writer != committed_.end() && writer->second->appends.contains(key)) continue;
        return fmt::format("{} has {}, which was refused or never appended to it", key, number);
      }
    }
    return "";
  }

  // A reader comes after the writer of what it saw, before the next writer, and before all that
  // began after it had ended.
  void AddDependencies() {
    for (const auto& [number, one] : committed_) {
      for (const auto& [key, read] : one->reads) {
        const NumberList& order = orders_.at(key);
        if (!read.empty()) before_[read.back()].push_back(number);
        if (read.size() < order.size() && order[read.size()] != number) {
          before_[number].push_back(order[read.size()]);
        }
      }
      if (one->outcome != AppendOutcome::kCommitted) continue;
      for (const auto& [later, other] : committed_) {
        if (one->ended <= other->began) before_[number].push_back(later);
      }
    }
  }

  // If so, `path_` is the cycle.
  // NOLINTNEXTLINE(misc-no-recursion): as deep as the history is long, which is some hundreds.
  bool LeadsIntoCycle(uint64_t number) {
    if (cleared_.contains(number)) return false;
    const auto again = std::ranges::find(path_, number);
    const bool is_cycle = again != path_.end();
    if (is_cycle) path_.erase(path_.begin(), again);
    path_.push_back(number);
    if (is_cycle) return true;
    for (const uint64_t later : before_[number]) {
      if (LeadsIntoCycle(later)) return true;
    }
    path_.pop_back();
    cleared_.insert(number);
    return false;
  }

  std::map<uint64_t, const AppendTransaction*> committed_;
  std::map<std::string, NumberList> orders_;
  std::map<uint64_t, NumberList> before_;  // For each transaction, those that must follow it.
  std::set<uint64_t> cleared_;
  NumberList path_;
};

}  // namespace

std::string JudgeAppends(const std::vector<AppendTransaction>& history) {
  return AppendJudge(history).Judge();
}

}  // namespace kvd::testing
