#include "server/rpc/codec/convert_write.h"

#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "server/partition/append.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/convert_parts.h"

namespace kvd::rpc {
namespace {

using partition::KeyWrite;
using partition::Lifetime;

// KeyWrite::IfExpiry and the protobuf enum IfEnd use the same numeric values.
static_assert(static_cast<int>(KeyWrite::IfExpiry::kAfter) == pb::KeyWrite::Touch::IfEnd_MAX);

// False: the message has no action that this release knows.
bool ReadAction(pb::KeyWrite& in, KeyWrite& out) {
  switch (in.action_case()) {
    case pb::KeyWrite::kPut:
      out.action = KeyWrite::Action::kPut;
      out.value = std::move(*in.mutable_put()->mutable_value());
      return true;
    case pb::KeyWrite::kDelete:
      out.action = KeyWrite::Action::kDelete;
      return true;
    case pb::KeyWrite::kIncrement:
      out.action = KeyWrite::Action::kIncrement;
      out.by = in.increment().has_by() ? in.increment().by() : 1;
      return true;
    case pb::KeyWrite::kTouch:
      out.action = KeyWrite::Action::kTouch;
      out.if_expiry = static_cast<KeyWrite::IfExpiry>(in.touch().if_end());
      return true;
    case pb::KeyWrite::kCheck:
      out.action = KeyWrite::Action::kCheck;
      return true;
    case pb::KeyWrite::kEdit:
      out.action = KeyWrite::Action::kEdit;
      return true;
    case pb::KeyWrite::kDraft:
      out.action = KeyWrite::Action::kDraft;
      return true;
    case pb::KeyWrite::kAppend:
      out.action = KeyWrite::Action::kAppend;
      for (const std::string& value : in.append().values()) partition::AddEvent(value, out);
      return true;
    case pb::KeyWrite::ACTION_NOT_SET:
      break;
  }
  return false;
}

Lifetime ReadLifetime(const pb::KeyWrite& in) {
  switch (in.expiry_case()) {
    case pb::KeyWrite::kTtlMs:
      return {Lifetime::Kind::kTtl, static_cast<uint64_t>(in.ttl_ms())};
    case pb::KeyWrite::kTtlIfNewMs:
      return {Lifetime::Kind::kTtlIfNew, static_cast<uint64_t>(in.ttl_if_new_ms())};
    case pb::KeyWrite::kExpiresAtMs:
      return {Lifetime::Kind::kUntil, static_cast<uint64_t>(in.expires_at_ms())};
    case pb::KeyWrite::kKeepTtl:
      return {Lifetime::Kind::kKeep};
    case pb::KeyWrite::EXPIRY_NOT_SET:
      break;
  }
  return {};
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
      return out.mutable_touch()->set_if_end(static_cast<pb::KeyWrite::Touch::IfEnd>(in.if_expiry));
    case KeyWrite::Action::kCheck:
      out.mutable_check();
      return;
    case KeyWrite::Action::kAppend:
      for (const std::string_view value : partition::EventsOf(in)) {
        out.mutable_append()->add_values(value.data(), value.size());
      }
      return;
    case KeyWrite::Action::kExpire:
      KVD_UNREACHABLE("only an owner lets keys expire, so that is never forwarded");
    case KeyWrite::Action::kPatch:
    case KeyWrite::Action::kEdit:
    case KeyWrite::Action::kDraft:
      KVD_UNREACHABLE("patches and parts travel in the format of the log");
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

std::optional<Refusal> ReadKeyWrite(pb::KeyWrite& in, KeyWrite& out) {
  if (!pb::KeyWrite::Touch::IfEnd_IsValid(in.touch().if_end())) {
    return UnknownToNode("if_end", "if_end is of a later version than this node");
  }
  if (!ReadAction(in, out)) {
    return UnknownToNode("action", "the write has no action that this node knows");
  }
  if (in.has_keep_ttl() && !in.keep_ttl()) {
    return BadRequest("keep_ttl", "keep_ttl is false; leave it unset");
  }
  out.lifetime = ReadLifetime(in);
  if (in.has_if_version()) out.if_version = in.if_version();
  if (in.has_if_value()) out.if_value = std::move(*in.mutable_if_value());
  if (in.has_if_exists()) out.if_exists = in.if_exists();
  return out.has_edit() ? ReadEdit(in, out) : std::nullopt;
}

void WriteKeyWrite(KeyWrite& in, pb::KeyWrite& out) {
  WriteAction(in, out);
  WriteLifetime(in.lifetime, out);
  if (in.if_version) out.set_if_version(*in.if_version);
  if (in.if_value) out.set_if_value(*std::move(in.if_value));
  if (in.if_exists) out.set_if_exists(*in.if_exists);
}

}  // namespace kvd::rpc
