#include "server/resp/commands/workspace.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/bytes.h"

namespace kvd::resp {
namespace {

using Action = node::KeyWrite::Action;

constexpr char kWrongType[] = "WRONGTYPE Operation against a key holding the wrong kind of value";

// What it costs to handle a key or a field, in bytes that could be copied meanwhile.
constexpr uint64_t kWorkPerItem = 64;

}  // namespace

void Workspace::Load(std::string_view key, node::Found found) {
  Slot& slot = slots_[key];
  slot.version = found.version;
  if (found.version == 0) return;
  slot.value = std::make_shared<const std::string>(std::move(found.value));
  if (found.expires_at == 0) return;
  slot.expiry = {{partition::Lifetime::Kind::kUntil, found.expires_at},
                 found.expires_at,
                 std::max<int64_t>(1, static_cast<int64_t>(found.expires_in_ms))};
}

Reply Workspace::Attempt(std::span<const std::string_view> keys,
                         absl::FunctionRef<Reply()> command) {
  if (depth_++ == 0) work_limit_ = work_ + kMaxWork;
  absl::InlinedVector<State, 2> before;
  for (const std::string_view key : keys) before.push_back(slots_[key]);
  Spend(kWorkPerItem * (keys.size() + 1));
  Reply reply = failure_ ? Reply() : command();
  --depth_;
  if (failure_) reply = Reply::Error(*std::exchange(failure_, std::nullopt));
  if (!reply.is_error()) return reply;
  for (size_t i = 0; i < keys.size(); ++i) static_cast<State&>(slots_[keys[i]]) = before[i];
  return reply;
}

void Workspace::Fail(std::string error) {
  if (!failure_) failure_ = std::move(error);
}

Workspace::Slot& Workspace::Use(std::string_view key) {
  Slot& slot = slots_.at(key);
  slot.is_used = true;
  return slot;
}

const std::string* Workspace::Find(std::string_view key) {
  const Slot& slot = Use(key);
  const std::string* value = slot.exists() ? slot.value.get() : nullptr;
  if (value != nullptr) Spend(value->size());
  return failure_ ? nullptr : value;
}

std::optional<Version> Workspace::VersionOf(std::string_view key) {
  const Slot& slot = Use(key);
  return slot.change == Change::kNone ? slot.version : std::nullopt;
}

const std::string* Workspace::FindString(std::string_view key) {
  const std::string* value = Find(key);
  if (value == nullptr || !IsHash(*value)) return value;
  Fail(kWrongType);
  return nullptr;
}

Hash Workspace::FindHash(std::string_view key) {
  const std::string* value = Find(key);
  if (value == nullptr) return {};
  auto hash = DecodeHash(*value);
  if (!hash) Fail(kWrongType);
  if (hash) Spend(kWorkPerItem * hash->size());
  return std::move(hash).value_or(Hash());
}

void Workspace::Put(std::string_view key, std::string value, std::optional<Expiry> expiry) {
  if (!Fits(value.size())) return;
  Spend(value.size());
  Slot& slot = Use(key);
  if (!slot.exists()) slot.expiry = {};
  slot.value = std::make_shared<const std::string>(std::move(value));
  slot.change = Change::kValue;
  if (expiry) SetExpiry(key, *expiry);
}

void Workspace::PutString(std::string_view key, std::string value, std::optional<Expiry> expiry) {
  if (IsHash(value)) return Fail("ERR a string may not begin with the 16 bytes that mark a hash");
  Put(key, std::move(value), expiry);
}

void Workspace::PutHash(std::string_view key, const Hash& hash) {
  hash.empty() ? Erase(key) : Put(key, EncodeHash(hash));
}

void Workspace::Erase(std::string_view key) {
  static_cast<State&>(Use(key)) = {.change = Change::kValue};
}

void Workspace::SetExpiry(std::string_view key, const Expiry& expiry) {
  Slot& slot = Use(key);
  slot.expiry = expiry;
  slot.change = std::max(slot.change, Change::kExpiry);
}

bool Workspace::Fits(uint64_t value_bytes) {
  if (value_bytes <= around_.max_value_bytes) return true;
  Fail(
      fmt::format("ERR string exceeds maximum allowed size: {}, and the limit is {} "
                  "(limits.max_value_bytes)",
                  FormatBytesBeside(value_bytes, around_.max_value_bytes),
                  FormatBytes(around_.max_value_bytes)));
  return false;
}

void Workspace::Spend(uint64_t bytes) {
  work_ += bytes;
  if (work_ <= work_limit_ || failure_) return;
  Fail(
      fmt::format("ERR this would read and write more than {}; nothing was written: send it in "
                  "parts",
                  FormatBytes(kMaxWork)));
}

node::KeyWrite Workspace::WriteOf(std::string_view key, const Slot& slot) {
  node::KeyWrite write{.key = std::string(key), .if_version = slot.version};
  if (slot.change == Change::kNone || (slot.value == nullptr && slot.version == Version{0})) {
    write.action = Action::kCheck;
  } else if (slot.value == nullptr) {
    write.action = Action::kDelete;
  } else if (slot.change == Change::kExpiry) {
    write.action = Action::kTouch;
    write.lifetime = slot.expiry.lifetime;
  } else {
    write.value = *slot.value;
    write.lifetime = slot.expiry.lifetime;
  }
  return write;
}

std::vector<node::KeyWrite> Workspace::Changes() const {
  const auto is_changed = [](const auto& one) { return one.second.change != Change::kNone; };
  std::vector<node::KeyWrite> writes;
  if (std::ranges::none_of(slots_, is_changed)) return writes;
  for (const auto& [key, slot] : slots_) {
    if (slot.change != Change::kNone || (slot.is_used && slot.version)) {
      writes.push_back(WriteOf(key, slot));
    }
  }
  if (std::ranges::none_of(writes, &node::KeyWrite::writes)) writes.clear();
  return writes;
}

}  // namespace kvd::resp
