// How a Round writes: an increment, or the commit.

#include <algorithm>
#include <variant>

#include "common/check.h"
#include "common/key_placement.h"
#include "common/sabotage.h"
#include "server/resp/pubsub/broker.h"
#include "server/resp/rounds/commit.h"
#include "server/resp/rounds/delivery.h"
#include "server/resp/rounds/round.h"

namespace kvd::resp {
namespace {

bool AreInOnePartition(std::string_view a, std::string_view b, const ClusterFacts& cluster) {
  const KeyPlacement placement{cluster.partitions, cluster.has_key_tags};
  return cluster.is_known() && placement.PartitionOf(a) == placement.PartitionOf(b);
}

void NotePartitions(std::span<const node::KeyWrite> items, std::span<Task* const> tasks,
                    const ClusterFacts& cluster) {
  const KeyPlacement placement{cluster.partitions, cluster.has_key_tags};
  std::vector<PartitionId> partitions;
  for (const node::KeyWrite& item : items) partitions.push_back(placement.PartitionOf(item.key));
  std::ranges::sort(partitions);
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  for (Task* task : tasks) {
    if (task->has(kOpenEnded) && task->has(kWrites)) task->committed_in = partitions;
  }
}

// nullopt if no cache wants the key. A key that was only overwritten is worth keeping if a script
// has done that: most are jobs and locks, which the next script reads. REQUIRES: the table is
// sealed.
std::optional<KeptKey> KeptKeyOf(KeyTable::Slot& slot, bool runs_scripts) {
  Value& value = slot.value();
  const bool is_known = slot.known == Extent::kValue || (runs_scripts && slot.change.value);
  KeptKey kept{.key = slot.key,
               .state = {},
               .is_written = slot.is_changed() && value.is_set(),
               .is_guessable = is_known && RecentCommits::Fits(value)};
  if (!kept.is_guessable && !(kept.is_written && ValueCache::IsWorthKeeping(value)))
    return std::nullopt;
  if (!value.is_set()) return kept;
  kept.state = {.version = slot.version,
                .value = value.Encoded(),
                .has_parts = slot.change.value ? value.is_paged() : slot.has_parts,
                .has_expiry = slot.expiry().at != 0 || (slot.lacks_expiry && !slot.is_changed())};
  return kept;
}

// Frees what the caches have of a collection that the commit deletes or replaces. A conflict then
// costs one more read. REQUIRES: the table is sealed.
void ForgetReplaced(const KeyTable::Slot& slot, ValueCache& values, PageCache& pages) {
  if (!slot.change.value) return;
  const Value& value = *slot.change.value;
  if (!ValueCache::IsWorthKeeping(value)) values.Forget(slot.key);
  if (slot.has_parts && !(value.is_set() && value.is_paged())) pages.Forget(slot.key);
}

}  // namespace

// If some tasks are withdrawn or have lost their rights, the others are run again without them.
bool Round::MayWrite() {
  if (const auto revision = JudgeAgain(plan_.tasks, backend_)) {
    attempt_->access_revision =
        attempt_->rules != nullptr ? attempt_->rules->revision() : *revision;
    return true;
  }
  reservation_.Release();
  report_.is_refused = true;
  backend_.After(Duration::zero(), Await(RoundPhase::kForbidden, &Round::End));
  return false;
}

void Round::Write(node::Command&& command, Backend::Answered then) {
  command.access_revision = attempt_->access_revision;
  backend_.Ask(std::nullopt, std::move(command), std::move(then));
}

void Round::OnAdded(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    // The value is no number or would overflow. The commands themselves find out which fail.
    if (refusal->reason != Reason::kBadRequest) return OnRefused(*refusal);
    DropAttempt();
    return BeginAttempt();
  }
  int64_t number = *std::get<node::Written>(result).number - *SumOfSteps(plan_.tasks);
  for (Task* task : plan_.tasks) {
    task->reply = Reply::Integer(number += *StepOf(task->calls.front()));
  }
  End();
}

void Round::Commit() {
  if (!MayWrite()) return;
  const std::vector<Message> messages = std::move(attempt_->pass->effects.messages);
  const Workspace::Surroundings& around = *attempt_->around;
  auto [items, trees] = table_.Seal({.stamp = IsBroken(Rule::kRedisSameStamp) ? 1 : around.seed,
                                     .split_above = around.max_value_bytes});
  attempt_->trees = std::move(trees);
  if (!messages.empty()) items.insert(items.begin(), ItemOfMessages(messages, backend_));
  KVD_CHECK(!items.empty(), "a commit has a write or a message");
  if (!Hold(KeepKeys(items.front().key))) return;
  attempt_->committed_reads = std::ranges::count_if(items, &node::KeyWrite::has_condition);
  report_.is_contended = conflicts_ > 0 || reservation_.has_met_writers();
  // A next attempt reads the keys that were found at once.
  if ((plan_.flags() & kOpenEnded) != 0) reads_ = table_.UsedKeys(Extent::kValue);
  table_.ForgetAll();
  SendOrStage(std::move(items));
}

// A commit tells its version only for the partition of its first key.
uint64_t Round::KeepKeys(std::string_view first_key) {
  uint64_t bytes = 0;
  for (const KeyTable::Tree& tree : attempt_->trees) {
    for (const PageWrite& page : tree.writes) bytes += page.part ? page.part->size() : 0;
  }
  const bool runs_scripts = (plan_.flags() & kRunsScript) != 0;
  for (auto& [key, slot] : table_.slots()) {
    if (slot.is_changed()) context_.recent.Forget(key);
    ForgetReplaced(slot, context_.cache, backend_.page_cache());
    std::optional<KeptKey> kept = KeptKeyOf(slot, runs_scripts);
    if (!kept || (kept->is_written && !AreInOnePartition(key, first_key, backend_.cluster())))
      continue;
    if (kept->state.value.is_set()) bytes += kept->state.value.size();
    attempt_->kept.push_back(*std::move(kept));
  }
  return bytes;
}

void Round::SendOrStage(std::vector<node::KeyWrite> items) {
  const auto plan = staging_.Plan(items, attempt_->trees);
  if (std::holds_alternative<Staging::Fits>(plan)) return Send(std::move(items));
  if (plan_.is_shared) return Dissolve();
  AllowTimeFor(std::get<Staging::NeedsDrafts>(plan).page_bytes);
  MakeFirm();
  staging_.Run(attempt_->access_revision, uses_reserve_,
               Await(RoundPhase::kStaging, &Round::OnStaged));
}

void Round::OnStaged(Staging::Outcome outcome) {
  if (const auto* refusal = std::get_if<Refusal>(&outcome)) return OnRefused(*refusal);
  if (const auto* conflict = std::get_if<Staging::Conflict>(&outcome))
    return OnConflict(conflict->key);
  if (!DropAbandoned() && std::ranges::none_of(plan_.tasks, &Task::is_withdrawn)) {
    return Send(std::get<Staging::Items>(std::move(outcome)));
  }
  DropAttempt();
  BeginAttempt();
}

void Round::Send(std::vector<node::KeyWrite> items) {
  if ((plan_.flags() & kOpenEnded) != 0 && backend_.cluster().is_known()) {
    NotePartitions(items, plan_.tasks, backend_.cluster());
  }
  Backend::Answered then = Await(RoundPhase::kCommitting, &Round::OnCommitted);
  if (attempt_->pass->effects.message_bytes > 0)
    then = context_.broker.AfterDelivery(items.front().key, std::move(then));
  std::vector<node::RangeCheck> ranges;
  if (attempt_->range_checking == RangeChecking::kChecked) {
    ranges = plan_.tasks.front()->listed_ranges->checks();
  }
  node::Command command = CommandOf(std::move(items), reservation_.id(), std::move(ranges));
  command.uses_reserve = uses_reserve_;
  if (!attempt_->pass->moves_elements) return Write(std::move(command), std::move(then));
  command.access_revision = attempt_->access_revision;
  context_.settler.Commit(std::move(command), MovesOf(*attempt_->pass),
                          {.answered = std::move(then),
                           .on_delay = [this] { report_.is_delayed = true; },
                           .take_stakes = [this] { return TakeStakes(); }});
}

Stakes Round::TakeStakes() {
  KVD_CHECK_OP(==, phase_, RoundPhase::kCommitting);
  Stakes stakes;
  for (Pass::Outcome& outcome : attempt_->pass->outcomes) {
    if (const auto pop = std::move(outcome.pop)) stakes.if_applied.push_back(std::move(*pop));
    if (outcome.reply.is_error()) continue;
    if (const auto pop = std::move(outcome.task->undoes)) {
      stakes.if_not_applied.push_back(std::move(*pop));
    }
  }
  std::ranges::reverse(stakes.if_applied);
  return stakes;
}

void Round::OnCommitted(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    return OnRefused(Drafts::HaveEnded(*refusal) ? Drafts::Interrupted() : *refusal);
  }
  if (const auto* conflict = std::get_if<node::Mismatch>(&result)) {
    return conflict->actual == partition::kRangeChanged ? OnRangeConflict(/*writes=*/true)
                                                        : OnConflict(conflict->key);
  }
  if (attempt_->range_checking == RangeChecking::kSkippedForSize) {
    ++context_.counts.unchecked_for_size;
  } else if (attempt_->range_checking == RangeChecking::kSkippedForConflicts) {
    ++context_.counts.unchecked_for_conflicts;
  }
  if (const auto* written = std::get_if<node::Written>(&result)) UpdateCaches(written->version);
  for (const auto& [key, writes, needs_sweep] : attempt_->trees) {
    for (const PageWrite& page : writes) backend_.page_cache().Put(key, page.number, page.part);
    if (needs_sweep) report_.unswept.push_back(key);
  }
  reservation_.OnCommitted(attempt_->committed_reads);
  Deliver();
}

void Round::UpdateCaches(Version version) {
  for (auto& [key, state, is_written, is_guessable] : attempt_->kept) {
    if (is_written) state.version = version;
    if (is_written && ValueCache::IsWorthKeeping(state.value))
      context_.cache.Put(key, version, state.value);
    if (is_guessable) context_.recent.Put(key, std::move(state));
  }
}

}  // namespace kvd::resp
