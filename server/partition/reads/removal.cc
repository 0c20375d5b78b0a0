#include "server/partition/reads/removal.h"

#include <algorithm>

#include "server/partition/rules.h"

namespace kvd::partition {
namespace {

// The earliest time at which the key expires if `write` stores it; 0: not known.
UnixMillis LastsUntil(const KeyWrite& write, UnixMillis now) {
  switch (write.lifetime.kind) {
    case Lifetime::Kind::kUnset:
      return write.traits().computes ? 0 : kLatestTime;
    case Lifetime::Kind::kTtl:
      return now + write.lifetime.ms;
    case Lifetime::Kind::kUntil:
      return write.lifetime.ms;
    default:
      return 0;
  }
}

}  // namespace

void RemovalFinder::Note(const Command& command, const KeyWrite& write, Index index) {
  const auto* decide = command.phase_as<Decide>();
  if (const auto* prepare = command.phase_as<Prepare>()) {
    if (write.action == KeyWrite::Action::kDelete) deleting_ = prepare->attempt;
    MayRemove({index, /*has_expired=*/true}, Chance::kSlight);  // If the key has expired.
  } else if (const auto* finish = command.phase_as<Finish>()) {
    NoteFinish(finish->attempt, write, index);
  } else if (decide != nullptr && !decide->has_items()) {
    NoteFinish(decide->attempt, write, index);
  } else if (write.action == KeyWrite::Action::kExpire) {
    // The owner has seen the key expired, so earlier deletions have failed. It may have been
    // renewed since.
    const bool is_renewed = command.now < lasts_until_;
    if (!is_renewed && removal_ && !removal_->has_expired) chance_ = Chance::kSlight;
    MayRemove({index, /*has_expired=*/true}, is_renewed ? Chance::kSlight : Chance::kExpected);
  } else if (write.writes()) {
    NoteWrite(command, write, index);
  }
}

// Intent::Names() also calls a write a deletion that has an expiry time, which may have passed.
void RemovalFinder::NoteFinish(const Attempt& attempt, const KeyWrite& name, Index index) {
  if (deleting_ == attempt) return MayRemove({index}, Chance::kExpected);
  MayStore(index);
  if (name.action == KeyWrite::Action::kDelete) MayRemove({index}, Chance::kSlight);
}

void RemovalFinder::NoteWrite(const Command& command, const KeyWrite& write, Index index) {
  const auto may_fail = [&](const KeyWrite& item) {
    const bool names_stored = &item == &write && item.if_version == stored_at_ && stored_at_ != 0;
    return item.has_condition() && !names_stored;
  };
  const bool is_expected = std::ranges::none_of(command.mutation.writes, may_fail);
  const bool has_expiry_time = write.lifetime.kind == Lifetime::Kind::kUntil;
  if (write.action == KeyWrite::Action::kDelete ||
      (has_expiry_time && write.lifetime.ms <= command.now)) {
    return MayRemove({index}, is_expected ? Chance::kExpected : Chance::kFair);
  }
  MayStore(index);
  if (is_expected) lasts_until_ = LastsUntil(write, command.now);
  // The partition's time may be later than that of the entry.
  if (has_expiry_time) MayRemove({index}, Chance::kSlight);
}

// Keeps the removal, in case that the entry had no effect and no other removal follows.
void RemovalFinder::MayStore(Index index) {
  stored_at_ = index;
  lasts_until_ = 0;
  chance_ = Chance::kSlight;
}

void RemovalFinder::MayRemove(Removal removal, Chance chance) {
  if (chance_ == Chance::kExpected || chance < chance_) return;
  if (removal_ && IsBroken(ReadRule::kFirstRemovalCounts)) return;
  removal_ = removal;
  chance_ = chance;
}

}  // namespace kvd::partition
