#include "server/partition/mutate.h"

#include <charconv>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "server/partition/patch.h"
#include "server/partition/rules.h"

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
      write.is_patch()) {
    return KeySpace::Need::kValue;
  }
  const bool may_keep_expiry = write.lifetime.kind == Lifetime::Kind::kKeep ||
                               write.lifetime.kind == Lifetime::Kind::kTtlIfNew;
  const bool is_blind = write.action == Action::kPut && !write.has_condition() && !may_keep_expiry;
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

bool PatchFits(const KeyWrite& patch, const Before& before) {
  const auto sizes = SizesOfPatch(patch.value);
  return before.exists && sizes && sizes->before == before.stored->bytes;
}

bool ConditionsHold(const KeyWrite& write, const Before& before, UnixMillis time) {
  if (write.is_patch()) {
    if (!PatchFits(write, before)) return false;
    if (IsBroken(TransactionRule::kPatchIgnoresVersion)) return true;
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

// REQUIRES: the conditions of the write hold.
Decision Perform(KeyWrite& write, Before& before, Index index, KeySpace& keys) {
  const auto store = [&](std::string&& value) {
    const UnixMillis end = ExpiryAfter(write, before, keys.time());
    keys.Write(std::move(write.key), before,
               {.version = index, .value = std::move(value), .expires_at = end});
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
      store(std::move(before.value));
      break;
    case Action::kPatch:
      // It fits, unless a rescue has lost the key of its intent. That key stays lost.
      if (auto patched = ApplyPatch(write.value, before.value)) {
        keys.CountTouched(patched->size());
        store(*std::move(patched));
      }
      break;
    case Action::kCheck:
      break;
    case Action::kExpire:
      keys.Expire(write.key, before);
      break;
  }
  return {.kind = Decision::Kind::kWritten};
}

StatusOr<Decision> WriteBatch(Mutation& batch, Index index, KeySpace& keys) {
  KVD_ASSIGN_OR_RETURN(const auto why_not, WhyNotWrite(batch, keys));
  if (why_not) return *why_not;
  for (KeyWrite& write : batch.writes) {
    if (write.action == Action::kCheck) continue;
    KVD_ASSIGN_OR_RETURN(Before before, keys.Find(write.key, NeedOf(write)));
    (void)Perform(write, before, index, keys);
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
    (void)Perform(write, before, index, keys);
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
  return WriteOne(mutation.writes.front(), index, keys);
}

}  // namespace kvd::partition
