#include "server/resp/rounds/pop_credit.h"

#include <algorithm>
#include <optional>
#include <string>

namespace kvd::resp {
namespace {

struct CreditCost {
  uint64_t of_hashes = 0;
  uint64_t of_sorted_sets = 0;
};

// Returns nullopt if the tasks may store more than their arguments, or in another type of key.
std::optional<CreditCost> CreditCostOf(std::span<Task* const> tasks) {
  CreditCost cost;
  for (const Task* task : tasks) {
    for (const Call& call : task->calls) {
      if ((call.flags & (kWrites | kOpenEnded)) == 0) continue;
      if (!call.command->has(kSpendsPopCredit)) return std::nullopt;
      uint64_t& sum = call.command->name == "zadd" ? cost.of_sorted_sets : cost.of_hashes;
      for (const std::string& word : call.words) sum += sizeof(std::string) + word.size();
    }
  }
  return cost;
}

// Takes up to `bytes`, the oldest credit first. Returns what is left to pay.
uint64_t TakeCredit(std::span<uint64_t> balance, uint64_t bytes) {
  for (uint64_t& earned : balance) {
    const uint64_t taken = std::min(earned, bytes);
    earned -= taken;
    bytes -= taken;
  }
  return bytes;
}

}  // namespace

void PopCredit::Earn(const Pop& pop, uint64_t bytes, Instant now) {
  Advance(now);
  (pop.undo.front() == "zadd" ? for_hashes_ : for_all_).back() += kTimesSizeOfPop * bytes;
}

bool PopCredit::TrySpend(std::span<Task* const> tasks, Instant now) {
  const std::optional<CreditCost> cost = CreditCostOf(tasks);
  if (!cost || cost->of_hashes + cost->of_sorted_sets == 0) return false;
  Advance(now);
  PopCredit after = *this;
  const uint64_t rest = TakeCredit(after.for_hashes_, cost->of_hashes) + cost->of_sorted_sets;
  if (TakeCredit(after.for_all_, rest) > 0) return false;
  *this = after;
  return true;
}

void PopCredit::Advance(Instant now) {
  if (now < period_ends_at_) return;
  const bool is_next = now < period_ends_at_ + kPeriod;
  for_all_ = {is_next ? for_all_.back() : 0, 0};
  for_hashes_ = {is_next ? for_hashes_.back() : 0, 0};
  period_ends_at_ = (is_next ? period_ends_at_ : now) + kPeriod;
}

}  // namespace kvd::resp
