#include "server/node/core/validation.h"

#include <fmt/format.h>

#include "common/bytes.h"

namespace kvd::node {
namespace {

using partition::Lifetime;

constexpr uint64_t kMaxConditionBytes = 4096;

std::optional<Refusal> ValidateAction(const KeyWrite& write, bool in_batch) {
  if (write.action == KeyWrite::Action::kExpire) {
    return BadRequest("action", "the write has no action that this node knows");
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

}  // namespace kvd::node
