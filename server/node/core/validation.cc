#include "server/node/core/validation.h"

#include <fmt/format.h>

#include "common/bytes.h"
#include "common/reserved_keys.h"
#include "server/partition/append.h"
#include "server/partition/edit.h"
#include "server/partition/patch.h"

namespace kvd::node {
namespace {

using partition::Lifetime;

constexpr uint64_t kMaxConditionBytes = 4096;

[[gnu::noinline]] std::optional<Refusal> ValidateEdit(const KeyWrite& write, bool in_batch) {
  const auto edit = partition::DecodeEdit(write.value);
  if (!edit || write.is_plain) return BadRequest("parts", "the parts of the write are malformed");
  if ((edit->is_patch || edit->base == partition::Edit::Base::kKey) && !write.if_version) {
    return BadRequest("if_version", "an edit that keeps the key's parts needs if_version");
  }
  const bool is_bare =
      !in_batch && !write.has_condition() && write.lifetime == Lifetime() && edit->value.empty();
  if (write.action == KeyWrite::Action::kEdit || is_bare) return std::nullopt;
  return BadRequest("action",
                    "a draft is a write of its own, without conditions or expiry; give "
                    "these to the edit that ends it");
}

[[gnu::noinline]] std::optional<Refusal> ValidateAppend(const KeyWrite& write) {
  if (write.is_plain || partition::EventsOf(write).empty()) {
    return BadRequest("values", "the append has no value; give it at least one");
  }
  const Lifetime::Kind kind = write.lifetime.kind;
  if (kind != Lifetime::Kind::kKeep && kind != Lifetime::Kind::kTtlIfNew) return std::nullopt;
  return BadRequest("expiry", "an append takes ttl_ms, expires_at_ms or no expiry");
}

std::optional<Refusal> ValidateAction(const KeyWrite& write, bool in_batch) {
  if (write.action < KeyWrite::Action::kCheck) return std::nullopt;
  if (write.has_edit()) return ValidateEdit(write, in_batch);
  if (write.is_append()) return ValidateAppend(write);
  if (write.action == KeyWrite::Action::kExpire) {
    return BadRequest("action", "the write has no action that this node knows");
  }
  if (write.is_patch() &&
      (write.is_plain || !write.if_version || !partition::SizesOfPatch(write.value))) {
    return BadRequest("action", "a patch is malformed, or names no version");
  }
  if (write.action != KeyWrite::Action::kCheck) return std::nullopt;
  if (!in_batch) return BadRequest("action", "a check belongs in a batch; use a get instead");
  if (!write.has_condition()) return BadRequest("action", "a check needs a condition");
  return std::nullopt;
}

std::optional<Refusal> ValidateLifetime(const KeyWrite& write) {
  const auto [kind, ms] = write.lifetime;
  if (kind == Lifetime::Kind::kUnset) return std::nullopt;
  if (write.action == KeyWrite::Action::kDelete || write.action == KeyWrite::Action::kCheck) {
    return BadRequest("expiry", "a deletion or a check has no expiry; leave it unset");
  }
  const bool may_keep = kind == Lifetime::Kind::kKeep || kind == Lifetime::Kind::kTtlIfNew;
  if (write.action == KeyWrite::Action::kTouch && may_keep) {
    return BadRequest("expiry", "a touch takes ttl_ms, expires_at_ms or no expiry");
  }
  const auto given = static_cast<int64_t>(ms);
  if (kind == Lifetime::Kind::kUntil) {
    if (ms > 0 && ms <= partition::kLatestTime) return std::nullopt;
    return BadRequest("expires_at_ms", fmt::format("expires_at_ms is {}; give milliseconds since "
                                                   "1970, at most 100 years ahead",
                                                   given));
  }
  if (kind == Lifetime::Kind::kKeep || (ms > 0 && ms <= Lifetime::kMaxMs)) return std::nullopt;
  const std::string_view field = kind == Lifetime::Kind::kTtl ? "ttl_ms" : "ttl_if_new_ms";
  return BadRequest(field, fmt::format("{} is {}; a TTL is 1 ms to 100 years", field, given));
}

std::optional<Refusal> ValidateWrite(const KeyWrite& write, bool in_batch) {
  if (write.if_value && write.if_value->size() > kMaxConditionBytes) {
    return BadRequest("if_value",
                      fmt::format("if_value is {}, the limit is {}; compare the version instead",
                                  FormatBytesBeside(write.if_value->size(), kMaxConditionBytes),
                                  FormatBytes(kMaxConditionBytes)));
  }
  if (auto refusal = ValidateAction(write, in_batch)) return refusal;
  return ValidateLifetime(write);
}

std::optional<Refusal> ValidateId(const RequestId& id) {
  if (id.sequence == 0) {
    return BadRequest("request_id", "request_id has no sequence; sequences count from 1");
  }
  if (id.done_below <= id.sequence) return std::nullopt;
  return BadRequest("request_id",
                    "request_id calls itself finished: done_below is above its sequence");
}

}  // namespace

std::optional<Refusal> Validate(const Operation& operation) {
  const auto* command = std::get_if<Command>(&operation);
  if (command == nullptr) return std::nullopt;
  const auto& [writes, is_batch] = command->mutation;
  const std::string_view whole = command->is_transaction ? "transaction" : "batch";
  if (writes.empty()) return BadRequest("items", fmt::format("the {} is empty", whole));
  for (size_t i = 0; i < writes.size(); ++i) {
    auto refusal = ValidateWrite(writes[i], is_batch);
    if (!refusal) continue;
    if (is_batch) refusal->message.insert(0, fmt::format("item {} of the {}: ", i, whole));
    return refusal;
  }
  return command->id ? ValidateId(*command->id) : std::nullopt;
}

size_t CountItems(const Operation& operation) {
  if (const auto* read = std::get_if<AtomicRead>(&operation)) return read->keys.size();
  size_t items = 0;
  for (const KeyWrite& write : WritesOf(operation)) {
    items += write.is_append() ? partition::EventsOf(write).size() : 1;
  }
  return items;
}

size_t MaxItemsOf(const Operation& operation) {
  const auto* read = std::get_if<AtomicRead>(&operation);
  return read != nullptr && !read->reserves ? kMaxPortItems : kMaxItems;
}

Refusal WrongItemCount(const Operation& operation, size_t most) {
  const size_t count = CountItems(operation);
  if (const auto* command = std::get_if<Command>(&operation)) {
    return BadRequest("items",
                      fmt::format("a {} has 1 to {} items, this one has {}",
                                  command->is_transaction ? "transaction" : "batch", most, count));
  }
  const bool reserves = std::get<AtomicRead>(operation).reserves;
  return BadRequest("keys", fmt::format("an atomic read{} has 1 to {} keys, this one has {}",
                                        reserves ? " that reserves" : "", most, count));
}

std::optional<Refusal> RefuseIfOnlyForPort(const Operation& operation) {
  if (const auto* get = std::get_if<Get>(&operation)) return RefuseIfMessage(get->key);
  const size_t most = MaxItemsOf(operation);
  if (CountItems(operation) > most) return WrongItemCount(operation, most);
  if (const auto* read = std::get_if<AtomicRead>(&operation)) {
    for (const std::string& key : read->keys) {
      if (auto refusal = RefuseIfMessage(key)) return refusal;
    }
  }
  for (const KeyWrite& write : WritesOf(operation)) {
    if (auto refusal = RefuseIfMessage(write.key)) return refusal;
  }
  return std::nullopt;
}

std::optional<Refusal> RefuseIfMessage(std::string_view key) {
  if (!IsMessageKey(key)) return std::nullopt;
  return BadRequest("key",
                    fmt::format("keys that begin with {} carry the messages of Redis clients; "
                                "use another key, or PUBLISH and SUBSCRIBE",
                                Quoted(kMessagePrefix)));
}

}  // namespace kvd::node
