#include "server/partition/mutate.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "common/sabotage.h"
#include "server/partition/edit.h"
#include "server/partition/patch.h"

namespace kvd::partition {
namespace {

using Action = KeyWrite::Action;
using Before = KeySpace::Before;

std::optional<int64_t> ParseNumber(std::string_view text) {
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || stopped != end) return std::nullopt;
  return number;
}

KeySpace::Need NeedOf(const KeyWrite& write) {
  if (write.if_value || write.traits().computes || write.action == Action::kTouch ||
      write.is_patch() || write.is_append() || (write.if_version && write.has_edit())) {
    return KeySpace::Need::kValue;
  }
  const bool may_keep_expiry = write.lifetime.kind == Lifetime::Kind::kKeep ||
                               write.lifetime.kind == Lifetime::Kind::kTtlIfNew;
  const bool replaces = write.action == Action::kPut || write.has_edit();
  const bool is_blind = replaces && !write.has_condition() && !may_keep_expiry;
  return is_blind ? KeySpace::Need::kNothing : KeySpace::Need::kHead;
}

// The expiry time that the key has after the write; 0: none.
UnixMillis ExpiryAfter(const KeyWrite& write, const Before& before, UnixMillis time) {
  switch (write.lifetime.kind) {
    case Lifetime::Kind::kUnset:
      return write.traits().computes ? before.end() : 0;
    case Lifetime::Kind::kTtl:
      return time + write.lifetime.ms;
    case Lifetime::Kind::kUntil:
      return write.lifetime.ms;
    case Lifetime::Kind::kKeep:
      return before.end();
    case Lifetime::Kind::kTtlIfNew:
      return before.exists ? before.end() : time + write.lifetime.ms;
  }
  return 0;
}

bool ExpiryIs(KeyWrite::IfExpiry condition, UnixMillis end, UnixMillis new_expiry) {
  const auto when = [](UnixMillis one) {
    return one == 0 ? std::numeric_limits<UnixMillis>::max() : one;
  };
  switch (condition) {
    case KeyWrite::IfExpiry::kAny:
      return true;
    case KeyWrite::IfExpiry::kNone:
      return end == 0;
    case KeyWrite::IfExpiry::kSet:
      return end != 0;
    case KeyWrite::IfExpiry::kBefore:
      return when(end) < when(new_expiry);
    case KeyWrite::IfExpiry::kAfter:
      return when(end) > when(new_expiry);
  }
  return false;
}

bool ConditionsHold(const KeyWrite& write, const Before& before, UnixMillis time) {
  if (write.is_patch()) {
    if (!before.exists || !PatchFits(write.value, before.stored->bytes)) return false;
    if (IsBroken(Rule::kPatchIgnoresVersion)) return true;
  }
  if (write.if_version && *write.if_version != before.version()) return false;
  if (write.if_exists && *write.if_exists != before.exists) return false;
  if (!before.exists) return !write.if_value;
  if (write.if_value && *write.if_value != before.value) return false;
  return ExpiryIs(write.if_expiry, before.end(), ExpiryAfter(write, before, time));
}

Decision Sum(const Before& before, int64_t by) {
  const std::optional<int64_t> number = before.exists ? ParseNumber(before.value) : 0;
  if (!number) return {.kind = Decision::Kind::kNotANumber, .value = before.version()};
  int64_t sum = 0;
  if (__builtin_add_overflow(*number, by, &sum)) {
    return {.kind = Decision::Kind::kOverflow, .value = static_cast<uint64_t>(*number)};
  }
  return {.kind = Decision::Kind::kComputed, .value = static_cast<uint64_t>(sum)};
}

// Whether the value and the parts that `edit` changes are there.
bool EditFits(const Edit& edit, const KeyWrite& write, const Before& before) {
  const bool keeps_parts = edit.base == Edit::Base::kKey;
  if (!edit.is_patch && !keeps_parts) return true;
  if (!write.if_version || !before.exists) return false;
  if (edit.is_patch && !PatchFits(edit.value, before.stored->bytes)) return false;
  return !keeps_parts || before.parts() != 0;
}

bool LacksDraft(const Edit& edit, const KeyWrite& write, const KeySpace& keys) {
  return edit.draft != 0 && keys.parts().ledger().FindDraft(edit.draft, write.key) == nullptr;
}

StatusOr<std::optional<Decision>> WhyNotEdit(const KeyWrite& write, uint32_t item,
                                             const KeySpace& keys) {
  KVD_ASSIGN_OR_RETURN(
      const Before before,
      keys.Find(write.key, write.if_value ? KeySpace::Need::kValue : KeySpace::Need::kHead));
  Decision mismatch{.kind = Decision::Kind::kMismatch, .item = item, .value = before.version()};
  const auto edit = DecodeEdit(write.value);
  if (!edit || write.action != Action::kEdit || !EditFits(*edit, write, before)) return mismatch;
  if (!ConditionsHold(write, before, keys.time()) && !IsBroken(Rule::kEditIgnoresVersion)) {
    return mismatch;
  }
  if (LacksDraft(*edit, write, keys)) {
    return Decision{.kind = Decision::Kind::kDraftIsGone, .bytes = write.key};
  }
  KVD_ASSIGN_OR_RETURN(const bool fits, keys.parts().ChangesFit(*edit, before.parts()));
  if (fits) return std::nullopt;
  return Decision{.kind = Decision::Kind::kPartsDoNotFit, .bytes = write.key};
}

// The edit fits, unless a rescue has lost the key or the draft of its intent. It then does nothing.
Status PerformEdit(const KeyWrite& write, const Before& before, Index index, KeySpace& keys) {
  const auto edit = DecodeEdit(write.value);
  if (!edit || LacksDraft(*edit, write, keys)) return OkStatus();
  auto value = edit->ValueAfter(before.value);
  if (!value || (edit->base == Edit::Base::kKey && before.parts() == 0)) return OkStatus();
  KVD_ASSIGN_OR_RETURN(const uint64_t staged, keys.parts().StagedBytes(*edit));
  KVD_ASSIGN_OR_RETURN(const PartsId parts, keys.parts().Apply(*edit, before.parts()));
  const uint64_t logged = write.value.size();
  keys.CountTouched(std::max(edit->stored_bytes() + staged, logged) - logged);
  keys.Write(std::string(write.key), before,
             {index, *std::move(value), ExpiryAfter(write, before, keys.time()), parts});
  return OkStatus();
}

// REQUIRES: the conditions of the write hold, and it has no edit.
Decision Perform(KeyWrite& write, Before& before, Index index, KeySpace& keys) {
  const auto store = [&](std::string&& value, PartsId parts = 0) {
    const UnixMillis end = ExpiryAfter(write, before, keys.time());
    keys.Write(std::move(write.key), before,
               {.version = index, .value = std::move(value), .expires_at = end, .parts = parts},
               /*is_touch=*/write.action == Action::kTouch);
  };
  switch (write.action) {
    case Action::kPut:
      store(std::move(write.value));
      break;
    case Action::kDelete:
      if (!before.exists) return {.kind = Decision::Kind::kAbsent};
      keys.Erase(write.key, before);
      break;
    case Action::kIncrement: {
      Decision sum = Sum(before, write.by);
      if (sum.kind != Decision::Kind::kComputed) return sum;
      store(std::to_string(static_cast<int64_t>(sum.value)));
      return sum;
    }
    case Action::kTouch:
      if (!before.exists) return {.kind = Decision::Kind::kAbsent};
      keys.CountTouched(before.value.size());
      store(std::move(before.value), IsBroken(Rule::kTouchDropsParts) ? 0 : before.parts());
      break;
    case Action::kPatch:
      // It fits, unless a rescue has lost the key of its intent. That key stays lost.
      if (auto patched = ApplyPatch(write.value, before.value)) {
        keys.CountTouched(patched->size());
        store(*std::move(patched), before.parts());
      }
      break;
    case Action::kCheck:
    case Action::kEdit:
    case Action::kDraft:
    case Action::kAppend:
      break;
    case Action::kExpire:
      keys.Expire(write.key, before);
      break;
  }
  return {.kind = Decision::Kind::kWritten};
}

Status PerformItem(KeyWrite& write, Before& before, Index index, KeySpace& keys) {
  if (write.has_edit()) return PerformEdit(write, before, index, keys);
  (void)Perform(write, before, index, keys);
  return OkStatus();
}

StatusOr<Decision> WriteBatch(Mutation& batch, Index index, KeySpace& keys) {
  KVD_ASSIGN_OR_RETURN(const auto why_not, WhyNotWrite(batch, keys));
  if (why_not) return *why_not;
  for (KeyWrite& write : batch.writes) {
    if (write.action == Action::kCheck) continue;
    KVD_ASSIGN_OR_RETURN(Before before, keys.Find(write.key, NeedOf(write)));
    KVD_RETURN_IF_ERROR(PerformItem(write, before, index, keys));
  }
  return Decision{.kind = Decision::Kind::kWritten};
}

StatusOr<Decision> WriteOne(KeyWrite& write, Index index, KeySpace& keys) {
  auto before = keys.Find(write.key, NeedOf(write));
  if (!before.ok()) return before.status();
  if (write.has_condition() && !ConditionsHold(write, *before, keys.time())) {
    return Decision{.kind = Decision::Kind::kMismatch, .value = before->version()};
  }
  return Perform(write, *before, index, keys);
}

}  // namespace

bool ReadsItsKey(const KeyWrite& write) {
  return NeedOf(write) != KeySpace::Need::kNothing;
}

StatusOr<std::optional<Decision>> WhyNotWrite(const Mutation& batch, const KeySpace& keys) {
  uint64_t touched_bytes = 0;
  for (uint32_t item = 0; item < batch.writes.size(); ++item) {
    const KeyWrite& write = batch.writes[item];
    if (write.has_edit()) {
      auto why_not = WhyNotEdit(write, item, keys);
      if (!why_not.ok() || *why_not) return why_not;
      continue;
    }
    const bool is_touch = write.action == Action::kTouch;
    if (!write.has_condition() && !is_touch && !write.traits().computes) continue;
    const auto need = write.is_patch() && !write.if_value ? KeySpace::Need::kHead : NeedOf(write);
    KVD_ASSIGN_OR_RETURN(const Before before, keys.Find(write.key, need));
    if (!ConditionsHold(write, before, keys.time()) || (is_touch && !before.exists)) {
      return Decision{.kind = Decision::Kind::kMismatch, .item = item, .value = before.version()};
    }
    if (write.action == Action::kIncrement) {
      const Decision sum = Sum(before, write.by);
      if (sum.impossible()) return Decision{.kind = sum.kind, .bytes = write.key};
    }
    if (is_touch) touched_bytes += before.value.size();
    if (touched_bytes > Mutation::kMaxBytes)
      return Decision{.kind = Decision::Kind::kTouchesTooMuch};
  }
  return std::nullopt;
}

Status WritePrepared(std::span<const KeyWrite> items, Index index, KeySpace& keys) {
  for (const KeyWrite& item : items) {
    if (!item.writes()) continue;
    KVD_ASSIGN_OR_RETURN(Before before, keys.Find(item.key, NeedOf(item)));
    before.exists = before.stored.has_value();
    keys.CountTouched(item.value.size());  // The entry is tiny, as that of a touch is.
    KeyWrite write = item;
    KVD_RETURN_IF_ERROR(PerformItem(write, before, index, keys));
  }
  return OkStatus();
}

std::optional<storage::StoredValue> ValueAfter(const KeyWrite& item,
                                               std::optional<storage::StoredValue> stored,
                                               Index index, UnixMillis time) {
  const bool is_touch = item.action == Action::kTouch;
  if (item.action == Action::kDelete || (is_touch && !stored)) return std::nullopt;
  Before before{.stored = storage::HeadOf(stored), .exists = stored.has_value()};
  storage::StoredValue after{index, item.value, ExpiryAfter(item, before, time)};
  if (is_touch) after.value = std::move(stored->value);
  if (is_touch || item.is_patch()) after.parts = before.parts();
  if (item.has_edit()) {
    const auto edit = DecodeEdit(item.value);
    auto edited = edit ? edit->ValueAfter(stored ? stored->value : "") : std::nullopt;
    if (!edited) return stored;
    after.value = *std::move(edited);
  }
  if (item.is_patch()) {
    auto patched = stored ? ApplyPatch(item.value, stored->value) : std::nullopt;
    if (!patched) return stored;
    after.value = *std::move(patched);
  }
  if (item.action == Action::kIncrement) {
    if (stored) before.value = std::move(stored->value);
    const Decision sum = Sum(before, item.by);
    KVD_CHECK(!sum.impossible(), "Prepare has tested the sum, and has locked its key");
    after.value = std::to_string(static_cast<int64_t>(sum.value));
  }
  return after;
}

StatusOr<Decision> Mutate(Mutation& mutation, Index index, KeySpace& keys) {
  if (mutation.is_batch) return WriteBatch(mutation, index, keys);
  KeyWrite& write = mutation.writes.front();
  if (!write.has_edit()) return WriteOne(write, index, keys);
  const auto draft = write.action == Action::kDraft ? DecodeEdit(write.value) : std::nullopt;
  return draft ? keys.parts().WriteDraft(write.key, *draft) : WriteBatch(mutation, index, keys);
}

}  // namespace kvd::partition
