#include "server/rpc/codec/convert_write.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {
namespace {

using partition::KeyWrite;
using partition::Lifetime;

constexpr uint64_t kMaxConditionBytes = 4096;

// Both count in the same order.
static_assert(static_cast<int>(KeyWrite::IfEnd::kAfter) == pb::KeyWrite::Touch::IfEnd_MAX);

std::optional<Refusal> ReadConditions(pb::KeyWrite& in, KeyWrite& out) {
  if (const uint64_t bytes = in.if_value().size(); bytes > kMaxConditionBytes) {
    return BadRequest(
        "if_value",
        fmt::format("if_value is {}, the limit is {}; compare the version instead",
                    FormatBytesBeside(bytes, kMaxConditionBytes), FormatBytes(kMaxConditionBytes)));
  }
  if (!pb::KeyWrite::Touch::IfEnd_IsValid(in.touch().if_end())) {
    return BadRequest("if_end", "if_end is of a later version than this node");
  }
  if (in.has_if_version()) out.if_version = in.if_version();
  if (in.has_if_value()) out.if_value = std::move(*in.mutable_if_value());
  if (in.has_if_exists()) out.if_exists = in.if_exists();
  out.if_end = static_cast<KeyWrite::IfEnd>(in.touch().if_end());
  return std::nullopt;
}

std::optional<Refusal> ReadAction(pb::KeyWrite& in, bool in_batch, KeyWrite& out) {
  switch (in.action_case()) {
    case pb::KeyWrite::kPut:
      out.value = std::move(*in.mutable_put()->mutable_value());
      return std::nullopt;
    case pb::KeyWrite::kDelete:
      out.action = KeyWrite::Action::kDelete;
      return std::nullopt;
    case pb::KeyWrite::kIncrement:
      if (in_batch) return BadRequest("action", "a batch has no increments; send it by itself");
      out.action = KeyWrite::Action::kIncrement;
      out.by = in.increment().has_by() ? in.increment().by() : 1;
      return std::nullopt;
    case pb::KeyWrite::kTouch:
      out.action = KeyWrite::Action::kTouch;
      return std::nullopt;
    case pb::KeyWrite::kCheck:
      if (!in_batch) return BadRequest("action", "a check belongs in a batch; use a get instead");
      if (!out.has_condition()) return BadRequest("action", "a check needs a condition");
      out.action = KeyWrite::Action::kCheck;
      return std::nullopt;
    case pb::KeyWrite::ACTION_NOT_SET:
      break;
  }
  return BadRequest("action", "the write has no action that this node knows");
}

std::optional<Refusal> ReadTtl(const std::string& field, int64_t ms, Lifetime::Kind kind,
                               Lifetime& out) {
  out = {.kind = kind, .ms = static_cast<uint64_t>(ms)};
  if (ms > 0 && out.ms <= Lifetime::kMaxMs) return std::nullopt;
  return BadRequest(field, fmt::format("{} is {}; a TTL is 1 ms to 100 years", field, ms));
}

std::optional<Refusal> ReadLifetime(const pb::KeyWrite& in, Lifetime& out) {
  switch (in.expiry_case()) {
    case pb::KeyWrite::kTtlMs:
      return ReadTtl("ttl_ms", in.ttl_ms(), Lifetime::Kind::kTtl, out);
    case pb::KeyWrite::kTtlIfNewMs:
      return ReadTtl("ttl_if_new_ms", in.ttl_if_new_ms(), Lifetime::Kind::kTtlIfNew, out);
    case pb::KeyWrite::kExpiresAtMs:
      out = {.kind = Lifetime::Kind::kUntil, .ms = static_cast<uint64_t>(in.expires_at_ms())};
      if (in.expires_at_ms() > 0 && out.ms <= partition::kLatestTime) break;
      return BadRequest("expires_at_ms",
                        fmt::format("expires_at_ms is {}; give milliseconds since 1970, at most "
                                    "100 years ahead",
                                    in.expires_at_ms()));
    case pb::KeyWrite::kKeepTtl:
      if (!in.keep_ttl()) return BadRequest("keep_ttl", "keep_ttl is false; leave it unset");
      out.kind = Lifetime::Kind::kKeep;
      break;
    case pb::KeyWrite::EXPIRY_NOT_SET:
      break;
  }
  return std::nullopt;
}

std::optional<Refusal> RefuseIdleExpiry(const pb::KeyWrite& in) {
  if (in.expiry_case() == pb::KeyWrite::EXPIRY_NOT_SET) return std::nullopt;
  if (in.has_delete_() || in.has_check()) {
    return BadRequest("expiry", "a deletion or a check has no expiry; leave it unset");
  }
  if (in.has_touch() && (in.has_keep_ttl() || in.has_ttl_if_new_ms())) {
    return BadRequest("expiry", "a touch takes ttl_ms, expires_at_ms or no expiry");
  }
  return std::nullopt;
}

void WriteAction(KeyWrite& in, pb::KeyWrite& out) {
  switch (in.action) {
    case KeyWrite::Action::kPut:
      return out.mutable_put()->set_value(std::move(in.value));
    case KeyWrite::Action::kDelete:
      out.mutable_delete_();
      return;
    case KeyWrite::Action::kIncrement:
      return out.mutable_increment()->set_by(in.by);
    case KeyWrite::Action::kTouch:
      return out.mutable_touch()->set_if_end(static_cast<pb::KeyWrite::Touch::IfEnd>(in.if_end));
    case KeyWrite::Action::kCheck:
      out.mutable_check();
      return;
    case KeyWrite::Action::kExpire:
      KVD_CHECK(false, "only an owner lets keys expire, so that is never forwarded");
  }
}

void WriteLifetime(const Lifetime& in, pb::KeyWrite& out) {
  const auto ms = static_cast<int64_t>(in.ms);
  switch (in.kind) {
    case Lifetime::Kind::kUnset:
      return;
    case Lifetime::Kind::kTtl:
      return out.set_ttl_ms(ms);
    case Lifetime::Kind::kUntil:
      return out.set_expires_at_ms(ms);
    case Lifetime::Kind::kKeep:
      return out.set_keep_ttl(true);
    case Lifetime::Kind::kTtlIfNew:
      return out.set_ttl_if_new_ms(ms);
  }
}

}  // namespace

std::optional<Refusal> ReadKeyWrite(pb::KeyWrite& in, bool in_batch, KeyWrite& out) {
  if (auto refusal = ReadConditions(in, out)) return refusal;
  if (auto refusal = ReadAction(in, in_batch, out)) return refusal;
  if (auto refusal = RefuseIdleExpiry(in)) return refusal;
  return ReadLifetime(in, out.lifetime);
}

void WriteKeyWrite(KeyWrite& in, pb::KeyWrite& out) {
  WriteAction(in, out);
  WriteLifetime(in.lifetime, out);
  if (in.if_version) out.set_if_version(*in.if_version);
  if (in.if_value) out.set_if_value(*std::move(in.if_value));
  if (in.if_exists) out.set_if_exists(*in.if_exists);
}

}  // namespace kvd::rpc
