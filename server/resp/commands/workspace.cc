#include "server/resp/commands/workspace.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/features.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

// What it costs to handle a key, in bytes that could be copied meanwhile.
constexpr uint64_t kWorkPerKey = 64;

// Of log lines, and of denials, in one pass.
constexpr size_t kMaxReports = 16;

// EXISTS is mostly followed by a read of the value, and DEL or EXPIRE is not.
Extent ExtentToFetch(Flags flags) {
  if ((flags & (kReads | kReadsHeads)) == 0) return Extent::kNothing;
  return (flags & kRewrites) == kWrites ? Extent::kHead : Extent::kValue;
}

}  // namespace

void Workspace::BeginTask(TaskState task) {
  task_ = std::move(task);
  ++task_number_;
  failure_.reset();
  has_task_failed_ = false;
  work_limit_ = work_ + kMaxWork;
  message_limit_ = effects_.message_bytes + around_.max_value_bytes;
}

Reply Workspace::Attempt(Access access, std::span<const std::string_view> keys,
                         absl::FunctionRef<Reply()> command) {
  const Access outer = std::exchange(access_, access);
  const size_t savepoint = table_.Save();
  const size_t messages = effects_.messages.size();
  const uint64_t message_bytes = effects_.message_bytes;
  Spend(kWorkPerKey * (keys.size() + 1));
  // Noting all keys at once saves passes.
  if ((outer.flags & kRunsScript) != 0) {
    for (const std::string_view key : keys) UseStored(key, ExtentToFetch(access.flags));
  }
  Reply reply = failure_ ? Reply() : command();
  access_ = outer;

  const bool is_script = (access.flags & kRunsScript) != 0;
  if (!failure_ && (!reply.is_error() || (is_script && around_.keeps_script_errors))) {
    table_.Keep(savepoint);
    return reply;
  }
  const bool had_effects = table_.Undo(savepoint) || effects_.messages.size() > messages;
  if (is_script && had_effects) ++effects_.undone_scripts;
  effects_.messages.resize(messages);
  effects_.message_bytes = message_bytes;
  if (failure_) reply = Reply::Error(*failure_);
  if (!has_task_failed_) failure_.reset();
  return reply;
}

void Workspace::Fail(std::string error) {
  if (!failure_) failure_ = std::move(error);
}

void Workspace::FailTask(std::string error) {
  if (!std::exchange(has_task_failed_, true)) failure_ = std::move(error);
}

Workspace::Slot* Workspace::Use(std::string_view key, Extent extent) {
  if (IsReservedName(database_, key)) Fail(ReservedName(key).text);
  if (IsStoredAsItIs(database_, key)) return UseStored(key, extent);
  return UseStored(StoredName(database_, key), extent);
}

Workspace::Slot* Workspace::UseStored(std::string_view key, Extent extent) {
  if (failure_) return nullptr;
  if ((task_.flags & kOpenEnded) != 0) {
    if (auto error = RefuseKeySize(key, around_.max_key_bytes)) Fail(std::move(error->text));
    if (failure_ || !Permits(access_, key)) return nullptr;
  }
  Slot& slot = table_.At(key);
  if (slot.used_by != task_number_) {
    task_.key_bytes += key.size();
    if (task_.used.size() == kMaxKeys || task_.key_bytes > node::kMaxReadBytes) {
      FailTask(
          fmt::format("ERR this would use more than {} keys, or {} of their names; nothing was "
                      "written: send it in parts",
                      kMaxKeys, FormatBytes(node::kMaxReadBytes)));
      return nullptr;
    }
    slot.used_by = task_number_;
    task_.used.push_back(&slot);
  }
  const bool was_sure = table_.unread().keys.empty();
  table_.Need(slot, extent);
  if (was_sure && slot.is_noted) on_guess_();
  return &slot;
}

// EXEC itself has no verb. It only looks at keys that were judged before.
bool Workspace::Permits(Access access, std::string_view key) {
  if (task_.caller == nullptr || access.verb.empty()) return true;
  const auto refusal =
      around_.rules->WhyNot(*task_.caller, {access.verb, RightsFor(access.flags), key});
  if (!refusal) return true;
  if (effects_.denials.size() < kMaxReports) {
    effects_.denials.push_back({task_.caller, access, std::string(key)});
  }
  Fail(ErrorOf(*refusal).text);
  return false;
}

bool Workspace::IsUpgraded() {
  if (around_.has_collections) return true;
  const Refusal refusal{
      .reason = Reason::kNodeTooOld,
      .message = fmt::format("'{}' needs feature level {}; finish the upgrade of all nodes",
                             access_.verb, static_cast<uint32_t>(Feature::kCollections))};
  Fail(ErrorOf(refusal).text);
  return false;
}

Value* Workspace::ValueIn(Slot* slot) {
  return slot != nullptr && slot->exists() && slot->value().is_set() ? &slot->value() : nullptr;
}

const std::string* Workspace::BytesIn(Value* value) {
  if (value == nullptr) return nullptr;
  Spend(value->size());
  return failure_ ? nullptr : &value->Bytes();
}

const std::string* Workspace::Find(std::string_view key) {
  return BytesIn(ValueIn(Use(key, Extent::kValue)));
}

bool Workspace::Exists(std::string_view key) {
  const Slot* slot = Use(key, Extent::kHead);
  return slot != nullptr && slot->exists();
}

Expiry Workspace::ExpiryOf(std::string_view key) {
  const Slot* slot = Use(key, Extent::kHead);
  return slot != nullptr && slot->exists() ? slot->expiry() : Expiry();
}

std::string_view Workspace::TypeNameOf(std::string_view key) {
  const Value* value = ValueIn(Use(key, Extent::kValue));
  return value != nullptr ? value->type_name() : "none";
}

std::optional<Version> Workspace::VersionOf(std::string_view stored_key) {
  const Slot* slot = UseStored(stored_key, Extent::kHead);
  if (slot == nullptr || slot->is_changed()) return std::nullopt;
  return slot->version;
}

const std::string* Workspace::FindString(std::string_view key) {
  Value* value = ValueIn(Use(key, Extent::kValue));
  if (value == nullptr || value->is_string()) return BytesIn(value);
  Fail(WrongType().text);
  return nullptr;
}

Collection Workspace::FindCollection(std::string_view key, CollectionType type) {
  Slot* slot = Use(key, Extent::kValue);
  Value* value = ValueIn(slot);
  if (value != nullptr && value->type() == type) {
    const Status decoded = value->Decode();
    if (decoded.ok()) return *value->collection();
    Fail(InvalidCollection(key, decoded).text);
    Spend(value->size());
  } else if (value != nullptr && !std::ranges::binary_search(task_.awaited, slot->key)) {
    Fail(WrongType().text);
  }
  return {type, around_.seed};
}

void Workspace::Store(Slot* slot, Value value, std::optional<Expiry> expiry) {
  if (slot == nullptr) return;
  if (!expiry) expiry = slot->exists() ? slot->expiry() : Expiry();
  table_.Write(*slot, {std::move(value), expiry});
}

void Workspace::Put(std::string_view key, std::string value, std::optional<Expiry> expiry) {
  if (!Fits(value.size())) return;
  Spend(value.size());
  Store(Use(key, expiry ? Extent::kNothing : Extent::kHead), Value(std::move(value)), expiry);
}

void Workspace::PutString(std::string_view key, std::string value, std::optional<Expiry> expiry) {
  if (!collection::IsMarked(value)) return Put(key, std::move(value), expiry);
  Fail("ERR a string may not begin with the 16 bytes that mark a hash or another collection");
}

void Workspace::PutCollection(std::string_view key, Collection value,
                              std::optional<Expiry> expiry) {
  Slot* slot = Use(key, Extent::kHead);
  const Value* old = ValueIn(slot);
  const Collection* before = old != nullptr ? old->collection() : nullptr;
  const size_t spent = before != nullptr ? before->work() : 0;
  Spend(value.work() > spent ? value.work() - spent : 0);  // Also if the change is refused.
  if (value.is_void()) return Erase(key);
  if (value.type() != CollectionType::kHash && !IsUpgraded()) return;
  const bool grows = old == nullptr || value.bytes() > old->size();
  if (grows && value.bytes() > around_.max_value_bytes) {
    return Fail(fmt::format(
        "ERR the {} {} would have {}, and the limit is {} (limits.max_value_bytes); not written, "
        "remove elements or split it",
        NameOf(value.type()), Cited(key), FormatBytesBeside(value.bytes(), around_.max_value_bytes),
        FormatBytes(around_.max_value_bytes)));
  }
  Store(slot, Value(std::move(value)), expiry);
}

void Workspace::Erase(std::string_view key) {
  Store(Use(key, Extent::kHead), Value(), Expiry());
}

void Workspace::SetExpiry(std::string_view key, const Expiry& expiry) {
  if (Slot* slot = Use(key, Extent::kHead)) table_.Write(*slot, {slot->change.value, expiry});
}

void Workspace::Await(std::span<const std::string> keys, Duration timeout, Words again) {
  if ((task_.flags & kBlocks) == 0 || !IsUpgraded()) return;
  task_.wait = {.keys = {}, .timeout = timeout, .again = std::move(again)};
  for (const std::string& key : keys) task_.wait->keys.push_back(StoredName(database_, key));
}

void Workspace::IfUndelivered(Words put_back) {
  if ((task_.flags & kBlocks) != 0) task_.put_back = std::move(put_back);
}

const Reply* Workspace::FindListed(std::string_view pattern) {
  constexpr size_t kMaxListings = 8;  // Each further one repeats the walks of the others.
  Listing wanted{database_, std::string(pattern)};
  const auto found = std::ranges::find(task_.listings, wanted);
  if (found != task_.listings.end()) return &task_.listed[found - task_.listings.begin()];
  if (task_.listings.size() < kMaxListings) task_.unlisted = std::move(wanted);
  FailTask(fmt::format("ERR a script may give KEYS and SCAN {} patterns; nothing was written",
                       kMaxListings));
  return nullptr;
}

void Workspace::Publish(Message message) {
  if (!IsUpgraded() || !Permits({access_.verb, kWrites}, message.channel)) return;
  const uint64_t bytes = EncodeMessages({&message, 1}).size();
  Spend(bytes);
  if (effects_.message_bytes + bytes > message_limit_) {
    return Fail(
        fmt::format("ERR the messages of one command, script or transaction may have {} "
                    "(limits.max_value_bytes); not published",
                    FormatBytes(around_.max_value_bytes)));
  }
  effects_.message_bytes += bytes;
  effects_.messages.push_back(std::move(message));
}

void Workspace::Log(LogLevel level, std::string text) {
  constexpr size_t kMaxLineBytes = 1000;
  if (effects_.log.size() == kMaxReports) return;
  if (text.size() > kMaxLineBytes) text = text.substr(0, kMaxLineBytes);
  effects_.log.emplace_back(level, std::move(text));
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
  if (work_ <= work_limit_ || has_task_failed_) return;
  FailTask(fmt::format(
      "ERR this would read and write more than {}; nothing was written: send it in parts",
      FormatBytes(kMaxWork)));
}

}  // namespace kvd::resp
