#include "client/codec/key_write.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "client/codec/own_errors.h"
#include "client/codec/requests.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

// `Terms` is WriteOptions or BatchItem, which name conditions and expiry alike.
template <typename Terms>
bool HasFurtherTerms(const Terms& terms) {
  return terms.if_value.has_value() || terms.if_exists.has_value() ||
         terms.expiry.kind != Expiry::Kind::kUnset || terms.if_end != IfEnd::kAny;
}

std::optional<Error> BadExpiry(const Expiry& expiry, const v1::KeyWrite& write) {
  using Kind = Expiry::Kind;
  if (expiry.kind == Kind::kUnset) return std::nullopt;
  if (write.has_delete_() || write.has_check()) {
    return BadRequest(fmt::format("a {} takes no expiry; leave it out",
                                  write.has_check() ? "check" : "deletion"));
  }
  if (write.has_touch() && (expiry.kind == Kind::kKeep || expiry.kind == Kind::kTtlIfNew)) {
    return BadRequest(
        "a touch cannot keep the end of the key; give it a TTL, an end, or no expiry");
  }
  if (expiry.kind == Kind::kKeep) return std::nullopt;
  if (expiry.kind == Kind::kAt) {
    if (expiry.milliseconds > 0) return std::nullopt;
    return BadRequest(
        fmt::format("the end is {}; an end is a positive number of milliseconds since 1970",
                    expiry.milliseconds));
  }
  if (expiry.milliseconds > 0 && expiry.milliseconds <= kMaxTtl.count()) return std::nullopt;
  return BadRequest(
      fmt::format("the TTL is {} ms; a TTL is 1 ms to 100 years", expiry.milliseconds));
}

void SetExpiry(const Expiry& expiry, v1::KeyWrite& write) {
  switch (expiry.kind) {
    case Expiry::Kind::kUnset:
      return;
    case Expiry::Kind::kTtl:
      return write.set_ttl_ms(expiry.milliseconds);
    case Expiry::Kind::kAt:
      return write.set_expires_at_ms(expiry.milliseconds);
    case Expiry::Kind::kKeep:
      return write.set_keep_ttl(true);
    case Expiry::Kind::kTtlIfNew:
      return write.set_ttl_if_new_ms(expiry.milliseconds);
  }
}

v1::KeyWrite::Touch::IfEnd IfEndToProto(IfEnd if_end) {
  switch (if_end) {
    case IfEnd::kAny:
      break;
    case IfEnd::kNone:
      return v1::KeyWrite::Touch::IF_END_NONE;
    case IfEnd::kSet:
      return v1::KeyWrite::Touch::IF_END_SET;
    case IfEnd::kBefore:
      return v1::KeyWrite::Touch::IF_END_BEFORE;
    case IfEnd::kAfter:
      return v1::KeyWrite::Touch::IF_END_AFTER;
  }
  return v1::KeyWrite::Touch::IF_END_UNSPECIFIED;
}

// `write` has its action.
template <typename Terms>
Result<v1::KeyWrite> WithTerms(v1::KeyWrite write, const Terms& terms) {
  if (auto bad = BadExpiry(terms.expiry, write)) return *std::move(bad);
  if (terms.if_end != IfEnd::kAny && !write.has_touch()) {
    return BadRequest("only a touch takes the condition if_end; leave it out");
  }
  if (terms.if_value && terms.if_value->size() > kMaxIfValueBytes) {
    return BadRequest(
        fmt::format("the value to compare is {}, the limit is {}; compare the version instead",
                    FormatBytesBeside(terms.if_value->size(), kMaxIfValueBytes),
                    FormatBytes(kMaxIfValueBytes)));
  }
  if (terms.if_version) write.set_if_version(*terms.if_version);
  if (terms.if_value) write.set_if_value(*terms.if_value);
  if (terms.if_exists.has_value()) write.set_if_exists(*terms.if_exists);
  if (write.has_touch()) write.mutable_touch()->set_if_end(IfEndToProto(terms.if_end));
  SetExpiry(terms.expiry, write);
  return write;
}

Result<v1::WriteRequest> MakeWrite(std::string_view key, v1::KeyWrite action,
                                   const WriteOptions& options) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  auto write = WithTerms(std::move(action), options);
  if (!write.ok()) return write.error();
  v1::WriteRequest request;
  request.set_key(std::string(key));
  *request.mutable_write() = *std::move(write);
  return request;
}

}  // namespace

bool NeedsKeyWrite(const WriteOptions& options) {
  return HasFurtherTerms(options);
}

bool NeedsKeyWrite(const BatchItem& item) {
  return item.action != BatchItem::Action::kWrite || HasFurtherTerms(item);
}

bool IncrementNeedsKeyWrite(const WriteOptions& options) {
  return options.if_version.has_value() || HasFurtherTerms(options);
}

Result<v1::WriteRequest> MakePutWrite(std::string_view key, std::string_view value,
                                      const WriteOptions& options) {
  if (auto oversized = Oversized(value)) return *std::move(oversized);
  v1::KeyWrite action;
  action.mutable_put()->set_value(std::string(value));
  return MakeWrite(key, std::move(action), options);
}

Result<v1::WriteRequest> MakeDeleteWrite(std::string_view key, const WriteOptions& options) {
  v1::KeyWrite action;
  action.mutable_delete_();
  return MakeWrite(key, std::move(action), options);
}

Result<v1::WriteRequest> MakeIncrementWrite(std::string_view key, int64_t by,
                                            const WriteOptions& options) {
  v1::KeyWrite action;
  action.mutable_increment()->set_by(by);
  return MakeWrite(key, std::move(action), options);
}

Result<v1::WriteRequest> MakeTouch(std::string_view key, const WriteOptions& options) {
  v1::KeyWrite action;
  action.mutable_touch();
  return MakeWrite(key, std::move(action), options);
}

Result<v1::KeyWrite> MakeKeyWrite(const BatchItem& item) {
  v1::KeyWrite action;
  if (item.value) {
    if (item.action != BatchItem::Action::kWrite) {
      return BadRequest("a touch or a check takes no value; leave it out");
    }
    action.mutable_put()->set_value(*item.value);
  } else if (item.action == BatchItem::Action::kTouch) {
    action.mutable_touch();
  } else if (item.action == BatchItem::Action::kCheck) {
    if (!item.if_version && !item.if_value && !item.if_exists.has_value()) {
      return BadRequest("the check has no condition; give it one at least");
    }
    action.mutable_check();
  } else {
    action.mutable_delete_();
  }
  return WithTerms(std::move(action), item);
}

}  // namespace kvd::client
