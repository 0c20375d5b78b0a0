#include "client/kvctl/undo/undo_plan.h"

#include "common/hash.h"

namespace kvd::kvctl {
namespace {

// A partition's time may be a little ahead of the ClusterClock, so a key may be gone this early.
constexpr UnixMillis kUndoExpirySlackMillis = 5000;

}  // namespace

void UndoPlan::Add(const JournalEntry& entry) {
  if (const auto* outcome = std::get_if<WriteOutcome>(&entry)) return AddOutcome(*outcome);
  if (std::holds_alternative<JournalGap>(entry)) return open_.reset();
  if (const auto* saved = std::get_if<SavedKey>(&entry)) {
    ++ordinal_;
    open_ = *saved;
    missing_parts_ = saved->before.parts;
  } else if (open_) {
    --missing_parts_;
  }
  if (!open_ || missing_parts_ > 0) return;
  AddKey(*open_);
  open_.reset();
}

// A write that was refused may have met its own first attempt, so its content counts here too.
void UndoPlan::AddKey(const SavedKey& saved) {
  const auto [place, is_new] = keys_.try_emplace(Hash64(saved.key));
  Key& key = place->second;
  const uint64_t found =
      saved.is_equal ? saved.after.fingerprint : KeyContent::Of(saved.before).fingerprint;
  const bool has_expired = found == 0 && key.after.expires_at != 0 && key.write != Write::kRefused;
  const bool follows_own_write = saved.before.version == key.version || has_expired ||
                                 (key.write != Write::kWritten && found == key.after.fingerprint);
  if (is_new || !follows_own_write || key.lacks_value) {
    key.chosen = ordinal_;
    key.lacks_value = saved.is_equal;
  }
  key.after = saved.after;
  key.version = saved.before.version;
  key.write = Write::kUnanswered;
}

void UndoPlan::AddOutcome(const WriteOutcome& outcome) {
  const auto found = keys_.find(outcome.key_hash);
  if (found == keys_.end() || !found->second.awaits_answer) return;
  Key& key = found->second;
  key.write = outcome.version ? Write::kWritten : Write::kRefused;
  key.version = outcome.version.value_or(key.version);
}

void UndoPlan::AddLater(const JournalEntry& entry, bool is_undo) {
  if (const auto* outcome = std::get_if<WriteOutcome>(&entry)) return AddOutcome(*outcome);
  const auto* saved = std::get_if<SavedKey>(&entry);
  const auto found = saved != nullptr ? keys_.find(Hash64(saved->key)) : keys_.end();
  if (found == keys_.end()) return;
  Key& key = found->second;
  key.was_put_back = is_undo;
  key.awaits_answer = !is_undo && saved->after.fingerprint == key.after.fingerprint;
  if (key.awaits_answer) key.write = Write::kUnanswered;
}

bool UndoPlan::Has(std::string_view key) const {
  return keys_.contains(Hash64(key));
}

bool UndoPlan::IsChosen(std::string_view key, uint64_t ordinal) const {
  const auto found = keys_.find(Hash64(key));
  return found != keys_.end() && found->second.chosen == ordinal;
}

UndoVerdict UndoPlan::Judge(const SavedKey& saved, const client::KeyRoot& present,
                            UnixMillis now) const {
  const client::KeyRoot& before = saved.before;
  const bool is_absent = present.version == 0;
  if (saved.is_equal || present.version == before.version || (is_absent && IsGoneAt(before, now))) {
    return UndoVerdict::kIsBack;
  }
  const uint64_t content = KeyContent::Of(present).fingerprint;
  const auto found = keys_.find(Hash64(saved.key));
  if (found == keys_.end()) return UndoVerdict::kWrittenSince;
  const Key& key = found->second;
  // The root of a collection does not show all changes, so one is back only if an undo has written
  // it.
  const bool may_be_back =
      before.parts == 0 || (key.was_put_back && present.version != key.version);
  if (may_be_back && content == KeyContent::Of(before).fingerprint) return UndoVerdict::kIsBack;
  const bool has_expired = is_absent && key.write != Write::kRefused && key.after.expires_at != 0 &&
                           key.after.expires_at <= now + kUndoExpirySlackMillis;
  const bool is_as_left = present.version == key.version || has_expired ||
                          (key.write == Write::kUnanswered && content == key.after.fingerprint);
  return is_as_left ? UndoVerdict::kPutBack : UndoVerdict::kWrittenSince;
}

bool IsGoneAt(const client::KeyRoot& state, UnixMillis now) {
  return state.version == 0 || (state.expires_at != 0 && state.expires_at <= now);
}

}  // namespace kvd::kvctl
