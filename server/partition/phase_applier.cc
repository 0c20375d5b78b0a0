#include "server/partition/phase_applier.h"

#include <utility>

#include "common/sabotage.h"
#include "server/partition/append.h"
#include "server/partition/append_expansion.h"
#include "server/partition/mutate.h"

namespace kvd::partition {

StatusOr<std::optional<Blocked>> PhaseApplier::FindLock(Mutation& mutation) const {
  const auto expires_locked = [this](const KeyWrite& write) {
    return write.action == KeyWrite::Action::kExpire && open_.LockOn(write.key) != nullptr;
  };
  if (mutation.is_batch) std::erase_if(mutation.writes, expires_locked);
  if (IsBroken(Rule::kLocksOnlyAtProposal)) return std::nullopt;
  for (const KeyWrite& write : mutation.writes) {
    const Intent* lock = open_.LockOn(write.key);
    if (lock == nullptr) continue;
    if (write.writes() || open_.WriterOf(write.key) != nullptr) return Blocked{lock->vote};
    // A check shares a key with other checks, unless the key would have expired without them.
    KVD_ASSIGN_OR_RETURN(const auto before, keys_.Find(write.key, KeySpace::Need::kHead));
    if (before.stored && !before.exists) return Blocked{lock->vote};
  }
  return std::nullopt;
}

StatusOr<Outcome::What> PhaseApplier::Apply(const Prepare& prepare, Mutation& items, Index index) {
  if (const Intent* known = open_.IntentOf(prepare.attempt)) return Prepared{known->vote};
  Expansion appends;
  if (!IsBroken(Rule::kAppliedAtFinish)) {
    KVD_ASSIGN_OR_RETURN(appends, ExpandAppends(items, keys_));
  }
  KVD_ASSIGN_OR_RETURN(const auto blocked, FindLock(items));
  if (blocked) return *blocked;
  if (appends.refusal) return *appends.refusal->impossible();
  KVD_ASSIGN_OR_RETURN(const auto why_not, WhyNotWrite(items, keys_));
  if (why_not && why_not->impossible()) return *why_not->impossible();
  if (why_not) return Mismatch{items.writes[why_not->item].key, why_not->value};
  KVD_ASSIGN_OR_RETURN(const bool locks_expiring, EraseExpired(items.writes));
  auto intent = std::make_shared<Intent>(
      Intent{prepare.attempt, prepare.age, index, std::move(items.writes), locks_expiring});
  unstored_.push_back(intent);
  has_changes_ = true;
  open_.Add(std::move(intent));
  return Prepared{index};
}

// Afterwards, a key of `items` exists if it is stored. Returns whether any has an expiry time.
StatusOr<bool> PhaseApplier::EraseExpired(std::span<const KeyWrite> items) {
  bool any_expires = false;
  for (const KeyWrite& item : items) {
    KVD_ASSIGN_OR_RETURN(const auto before, keys_.Find(item.key, KeySpace::Need::kHead));
    keys_.Expire(item.key, before);
    any_expires = any_expires || before.end() != 0;
  }
  return any_expires;
}

StatusOr<std::variant<Blocked, Decision>> PhaseApplier::Write(Mutation& items, Index index,
                                                              const Intent* own) {
  const std::span<const KeyWrite> prepared =
      own != nullptr ? own->items : std::span<const KeyWrite>();
  KVD_ASSIGN_OR_RETURN(Expansion appends, ExpandAppends(items, keys_, prepared));
  KVD_ASSIGN_OR_RETURN(const auto blocked, FindLock(items));
  if (blocked) return *blocked;
  if (appends.refusal) return *std::move(appends.refusal);
  KVD_ASSIGN_OR_RETURN(Decision decision, Mutate(items, index, keys_));
  if (decision.kind == Decision::Kind::kWritten) decision.bytes = std::move(appends.positions);
  return decision;
}

Status PhaseApplier::Apply(const Decide& decide, bool commits, Index index) {
  Apply(decide.forget);
  if (!commits) return Apply(Finish{decide.attempt}, index);
  auto record = std::make_shared<const Record>(Record{decide.attempt, index, decide.votes});
  const Index vote = record->VoteOf(partition_);
  Store(index, EncodeRecord(*record));
  open_.Add(std::move(record));
  return Apply(Finish{decide.attempt, vote}, index);
}

Status PhaseApplier::Apply(const Finish& finish, Index index) {
  const Intent* found = open_.IntentOf(finish.attempt);
  if (found == nullptr) return OkStatus();
  const std::shared_ptr<const Intent> intent = open_.RemoveIntent(found->vote);
  const bool was_stored = std::erase(unstored_, intent) == 0;
  if (was_stored) Store(intent->vote, std::nullopt);
  const bool commits =
      finish.vote == intent->vote || (finish.vote != 0 && IsBroken(Rule::kFinishIgnoresVote));
  if (commits) KVD_RETURN_IF_ERROR(WritePrepared(intent->items, index, keys_));
  if (commits && IsBroken(Rule::kAppliedAtFinish)) {
    Mutation items(intent->items);
    Mutation appends = TakeAppends(items);
    KVD_RETURN_IF_ERROR(Write(appends, index).status());
  }
  if (!intent->locks_expiring) return OkStatus();
  // A sweep takes a key that has expired under its lock out of the expiry index.
  for (const KeyWrite& item : intent->items) KVD_RETURN_IF_ERROR(keys_.OnUnlocked(item.key));
  return OkStatus();
}

void PhaseApplier::Apply(std::span<const Attempt> forget) {
  for (const Attempt& attempt : forget) {
    const Record* record = open_.RecordOf(attempt);
    if (record == nullptr) continue;
    Store(record->index, std::nullopt);
    open_.RemoveRecord(attempt);
  }
}

void PhaseApplier::Store(Index index, std::optional<std::string> state) {
  changes_.push_back({partition_, applied_.generation, index, std::move(state)});
  has_changes_ = true;
}

bool PhaseApplier::MoveChangesTo(storage::StoreBatch& batch) {
  for (const auto& intent : std::exchange(unstored_, {}))
    Store(intent->vote, EncodeIntent(*intent));
  if (!std::exchange(has_changes_, false)) return false;
  for (auto& change : std::exchange(changes_, {})) batch.Add(std::move(change));
  applied_.transactions = open_.counts();
  return true;
}

}  // namespace kvd::partition
