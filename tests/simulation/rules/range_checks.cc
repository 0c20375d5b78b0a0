#include "tests/simulation/rules/range_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "common/bytes.h"

namespace kvd::simulation {
namespace {

// A key that the transaction has locked does not expire.
std::string JudgeMoment(const Moments& moments, const RangeTransaction& asked, Truth::Step first,
                        Truth::Step last, const partition::Attempt& own) {
  const auto& items = asked.command.mutation.writes;
  const Moments::Excuse is_locked = [&](const std::string& key, Truth::Step expired) {
    return expired > asked.began &&
           std::ranges::find(items, key, &node::KeyWrite::key) != items.end();
  };
  for (const Truth::Step step : moments.Between(first, last)) {
    const auto holds = [&](const Moments::Sight& sight) {
      return moments.Fits(step, sight, is_locked) && moments.IsSettled(step, sight.range, own);
    };
    if (std::ranges::all_of(asked.sights, holds)) return "";
  }
  return fmt::format("succeeds, but its ranges held at no step from {} to {}", first, last);
}

const Truth::Entry* FindDecision(const Truth& truth, PartitionId home,
                                 const RangeTransaction& asked) {
  for (const Truth::Entry& entry : truth.entries(home)) {
    const auto& what = entry.outcome.what;
    const bool decides = std::holds_alternative<partition::Written>(what) ||
                         std::holds_alternative<partition::Mismatch>(what);
    if (decides && entry.command->id && entry.command->id->client == asked.command.id->client) {
      return &entry;
    }
  }
  return nullptr;
}

std::string JudgeCommit(const Truth& truth, const Moments& moments, PartitionId home,
                        const RangeTransaction& asked, const Truth::Entry& entry) {
  const auto* decide = entry.command->phase_as<partition::Decide>();
  if (decide == nullptr) return "is written as a batch";
  Truth::Step locked = 0;
  Index own_vote = 0;
  for (const auto& [partition, vote] : decide->votes) {
    locked = std::max(locked, truth.StepOf(partition, vote));
    if (partition == home) own_vote = vote;
  }
  if (own_vote == 0) locked = entry.step - 1;  // Only the Decide protects the home's keys.
  for (Index index = own_vote; index != 0 && index < entry.entry.index; ++index) {
    const auto& command = truth.entries(home)[index - 1].command;
    if (command && command->phase_as<partition::Mark>() != nullptr) {
      return fmt::format("is decided behind the Mark {}, which came after its vote", index);
    }
  }
  return JudgeMoment(moments, asked, locked, entry.step - 1, decide->attempt);
}

}  // namespace

Moments::Sight SightOf(const node::ScanRequest& request, const node::ScanPage& page) {
  const KeyRange rest = std::get<node::Scan>(node::MakeScan(request)).query.range;
  Moments::Sight sight{rest.Before(node::KeyOfScanToken(page.next), request.direction)};
  const bool compares_values = node::DecodeStamp(page.stamp).value().compares_values;
  for (const node::ScanEntry& entry : page.entries) {
    sight.keys[entry.key] = entry.version;
    if (compares_values && entry.expires_at != 0) sight.expiring[entry.key] = entry.value;
  }
  return sight;
}

std::string JudgeChecks(const Moments& moments, const RangeTransaction& asked, Truth::Step ended,
                        const std::optional<std::string>& failed_start) {
  if (!failed_start) return JudgeMoment(moments, asked, asked.began, ended, {});
  for (const Truth::Step step : moments.Between(asked.began, ended)) {
    const auto fails = [&](const Moments::Sight& sight) {
      return sight.range.start == *failed_start &&
             !moments.Fits(step, sight, Moments::ExpiredAfter(step));
    };
    if (std::ranges::any_of(asked.sights, fails)) return "";
  }
  return fmt::format("fails, but the range from {} held at all steps from {} to {}",
                     Quoted(*failed_start), asked.began, ended);
}

std::string JudgeDecision(const Truth& truth, const Moments& moments, PartitionId home,
                          const RangeTransaction& asked) {
  using Outcome = RangeTransaction::Outcome;
  const Truth::Entry* entry = FindDecision(truth, home, asked);
  const auto* mismatch =
      entry != nullptr ? std::get_if<partition::Mismatch>(&entry->outcome.what) : nullptr;
  const bool commits = entry != nullptr && mismatch == nullptr;
  if (asked.outcome == (commits ? Outcome::kRefused : Outcome::kCommitted)) {
    return "is answered otherwise than it is decided";
  }
  if (commits) return JudgeCommit(truth, moments, home, asked, *entry);
  if (mismatch == nullptr || mismatch->actual != partition::kRangeChanged) return "";
  return JudgeChecks(moments, asked, entry->step, mismatch->key);
}

}  // namespace kvd::simulation
