#include "server/resp/commands/workspace.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/reserved_keys.h"
#include "server/resp/collections/large_string.h"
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
  work_before_task_ = work_;
  free_copies_ = around_.paging.max_large_bytes;
  const uint64_t on_port =
      std::min<uint64_t>(kWorkOnPort + around_.max_value_bytes, around_.max_work);
  work_limit_ = work_ + (around_.is_on_port ? on_port : around_.max_work);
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
  } else if ((access.flags & kTellsTime) != 0) {
    ++times_told_;
  }
  const bool was_sure = !table_.is_guessing();
  Reply reply = failure_ ? Reply() : command();
  if (table_.pages() != nullptr) LookAtPages(was_sure);
  access_ = outer;
  if (std::exchange(has_emptied_slot_, false) && (failure_ || reply.is_error())) {
    FailTask(failure_.value_or(reply.text));
  }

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

// Behind a damaged page the command has only guessed, so its own failure does not count.
void Workspace::LookAtPages(bool was_sure) {
  if (was_sure && table_.lacks_pages()) on_guess_();
  if (const auto damage = table_.pages()->TakeDamage()) {
    const std::string how = fmt::format("its page {} is missing or wrong", damage->page);
    failure_ = DamagedCollection(NameInDatabase(damage->key), how).text;
  }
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

bool Workspace::RequireCluster() {
  if (!around_.knows_cluster) Fail(ErrorOf(ClusterIsUnknown()).text);
  return around_.knows_cluster;
}

Value* Workspace::ValueIn(Slot* slot) {
  return slot != nullptr && slot->exists() && slot->value().is_set() ? &slot->value() : nullptr;
}

bool Workspace::Exists(std::string_view key) {
  const Slot* slot = Use(key, Extent::kHead);
  return slot != nullptr && slot->exists();
}

Expiry Workspace::ExpiryOf(std::string_view key) {
  Slot* slot = Use(key, Extent::kHead);
  return slot != nullptr ? table_.ExpiryOf(*slot) : Expiry();
}

std::string_view Workspace::TypeNameOf(std::string_view key) {
  const Value* value = ValueIn(Use(key, Extent::kValue));
  return value != nullptr ? value->type_name() : "none";
}

std::optional<uint64_t> Workspace::SizeOf(std::string_view key) {
  Slot* slot = Use(key, Extent::kValue);
  const Value* value = ValueIn(slot);
  if (value == nullptr) return std::nullopt;
  const auto tree = value->is_paged() ? CollectionIn(*slot) : std::nullopt;
  return slot->key.size() + (tree ? tree->bytes() : value->size());
}

bool Workspace::HasSeenAbsent(std::string_view key) {
  const auto found = table_.slots().find(StoredName(database_, key));
  if (found == table_.slots().end()) return false;
  const Slot& slot = found->second;
  // A noted key passes for absent until it is read. A failed blind write has not looked at its key.
  const bool was_seen = slot.is_changed() || slot.is_noted || slot.known != Extent::kNothing;
  return slot.used_by == task_number_ && was_seen && !slot.exists();
}

std::optional<Version> Workspace::VersionOf(std::string_view stored_key) {
  const Slot* slot = UseStored(stored_key, Extent::kHead);
  if (slot == nullptr || slot->is_changed()) return std::nullopt;
  return slot->version;
}

Workspace::FoundString Workspace::FindString(std::string_view key) {
  Slot* slot = Use(key, Extent::kValue);
  Value* value = ValueIn(slot);
  if (value == nullptr) return {};
  if (value->type() == CollectionType::kString) return {.pieces = CollectionIn(*slot)};
  if (!value->is_string()) Fail(WrongType().text);
  return failure_ ? FoundString() : FoundString{value->Bytes()};
}

std::string Workspace::TakeString(std::string_view key) {
  Slot* slot = Use(key, Extent::kValue);
  Value* value = ValueIn(slot);
  if (value == nullptr) return {};
  if (auto own = table_.IsSavedByEnclosing(*slot) ? value->TakeUnsharedBytes() : std::nullopt) {
    has_emptied_slot_ = true;
    return *std::move(own);
  }
  Spend(value->size());
  return value->Bytes();
}

void Workspace::ReturnString(std::string_view key, std::string value) {
  const bool is_plain = value.size() <= around_.max_value_bytes && !collection::IsMarked(value);
  if (!is_plain) return PutString(key, value);
  Store(Use(key, Extent::kHead), Value(std::move(value)), std::nullopt);
}

std::optional<Collection> Workspace::CollectionIn(Slot& slot) {
  Value& value = slot.value();
  if (const Status decoded = value.Decode(); !decoded.ok()) {
    Fail(InvalidCollection(NameInDatabase(slot.key), decoded).text);
    Spend(value.size());
    return std::nullopt;
  }
  Collection found = *value.collection();
  if (found.has_stored_pages() && !slot.has_parts) {
    Fail(DamagedCollection(NameInDatabase(slot.key), "it has no pages").text);
    return std::nullopt;
  }
  if (found.has_stored_pages()) found.UsePages(table_.PagesOf(slot, *around_.page_cache));
  return found;
}

Collection Workspace::FindCollection(std::string_view key, CollectionType type) {
  Slot* slot = Use(key, Extent::kValue);
  Value* value = ValueIn(slot);
  if (value != nullptr && value->type() == type) {
    if (auto found = CollectionIn(*slot)) return *std::move(found);
  } else if (value != nullptr && !std::ranges::binary_search(task_.awaited, slot->key)) {
    Fail(WrongType().text);
  }
  return {type, around_.seed};
}

void Workspace::Store(Slot* slot, Value value, std::optional<Expiry> expiry) {
  if (slot == nullptr) return;
  if (!expiry) expiry = table_.ExpiryOf(*slot);
  table_.Write(*slot, {std::move(value), expiry});
}

Value Workspace::CopyOf(std::string_view key) {
  Slot* slot = Use(key, Extent::kValue);
  Value* value = ValueIn(slot);
  if (value == nullptr) return {};
  if (!value->is_paged()) {
    if (value->size() > around_.max_value_bytes)
      FailAsTooLarge("string exceeds maximum allowed size:", value->size(), /*is_large=*/false, "");
    Spend(value->size());
    return failure_ ? Value() : value->Encoded();
  }
  const auto source = CollectionIn(*slot);
  if (!source) return {};
  if (source->bytes() > around_.max_work) {
    Fail(fmt::format(
        "ERR the {} {} has {}, and one command may copy {} "
        "(resp.max_command_bytes); not written, move its elements in parts",
        NameOf(source->type()), Cited(key), FormatBytesBeside(source->bytes(), around_.max_work),
        FormatBytes(around_.max_work)));
    return {};
  }
  Spend(source->bytes());
  auto copy = failure_ ? std::nullopt : source->Rebuilt(source->page_bytes(), around_.seed);
  return copy ? Value(*std::move(copy)) : Value();
}

void Workspace::PutCopy(std::string_view key, Value value, const Expiry& expiry) {
  Store(Use(key, Extent::kNothing), std::move(value), expiry);
}

void Workspace::Sweep(std::string_view stored_key) {
  constexpr size_t kPagesPerCommit = 1000;
  Slot* slot = UseStored(stored_key, Extent::kValue);
  const Value* value = ValueIn(slot);
  auto tree = value != nullptr && value->is_paged() ? CollectionIn(*slot) : std::nullopt;
  if (!tree || !tree->Sweep(kPagesPerCommit, table_.PagesOf(*slot, *around_.page_cache))) return;
  Store(slot, Value(*std::move(tree)), std::nullopt);
}

void Workspace::PutString(std::string_view key, std::string_view value,
                          std::optional<Expiry> expiry) {
  if (collection::IsMarked(value)) {
    return Fail(
        "ERR a string may not begin with the 16 bytes that mark a hash or another collection");
  }
  if (!Fits(value.size())) return;
  Spend(value.size());
  Slot* slot = Use(key, expiry ? Extent::kNothing : Extent::kHead);
  if (slot == nullptr) return;
  if (value.size() <= around_.max_value_bytes)
    return Store(slot, Value(std::string(value)), expiry);
  auto pieces = Collection(CollectionType::kString, 0).Rebuilt(around_.paging.leaf_bytes(), 0);
  WritePieces(*pieces, 0, value);
  Store(slot, Value(*std::move(pieces)), expiry);
}

void Workspace::PutCollection(std::string_view key, Collection value,
                              std::optional<Expiry> expiry) {
  Slot* slot = Use(key, Extent::kHead);
  const Value* old = ValueIn(slot);
  const Collection* before = old != nullptr ? old->collection() : nullptr;
  const size_t spent = before != nullptr ? before->work() : 0;
  Spend(value.work() > spent ? value.work() - spent : 0);  // Also if the change is refused.
  const bool is_torn =
      value.type() == CollectionType::kSortedSet && value.by_score.size() != value.size();
  if (is_torn && !table_.lacks_pages()) Fail(DamagedCollection(key, "its pages disagree").text);
  if (failure_) return;
  if (value.is_void()) return Erase(key);
  if (!RequireCluster()) return;
  // One value that does not grow stays one, so that a full disk or a lowered limit takes it.
  if (old == nullptr || old->is_paged() || value.bytes() > old->size()) {
    const size_t page_bytes = around_.paging.PageBytesFor(value);
    if (!MayStore(key, value, /*in_pages=*/page_bytes != 0)) return;
    if (page_bytes != value.page_bytes() && !is_torn) {
      if (auto rebuilt = value.Rebuilt(page_bytes, around_.seed)) value = *std::move(rebuilt);
    }
  }
  Store(slot, Value(std::move(value)), expiry);
}

bool Workspace::MayStore(std::string_view key, const Collection& value, bool in_pages) {
  const uint64_t bytes = in_pages ? value.elements.largest() : value.bytes();
  if (bytes <= around_.max_value_bytes) return true;
  const bool is_set =
      value.type() == CollectionType::kSet || value.type() == CollectionType::kSortedSet;
  const bool is_large = in_pages && !is_set && around_.paging.takes_large_values();
  // Call::Run() has judged each word. This leaves room for the names of fields.
  if (is_large && bytes - around_.max_value_bytes <= around_.paging.max_large_bytes) return true;
  const char* remedy =
      in_pages ? (is_set ? "store its data elsewhere" : "raise resp.max_value_bytes")
      : around_.paging.is_allowed ? "remove elements or split it"
                                  : "remove elements or split it, or set limits.large_collections";
  const std::string what = fmt::format("{}the {} {} would have", in_pages ? "an element of " : "",
                                       NameOf(value.type()), Cited(key));
  return FailAsTooLarge(what, bytes, is_large, fmt::format("; not written, {}", remedy));
}

// Returns false. `is_large`: which of the two limits was exceeded.
bool Workspace::FailAsTooLarge(std::string_view what, uint64_t bytes, bool is_large,
                               std::string_view rest) {
  const uint64_t limit = is_large ? around_.paging.max_large_bytes : around_.max_value_bytes;
  Fail(fmt::format("ERR {} {}, and the limit is {} ({}.max_value_bytes){}", what,
                   FormatBytesBeside(bytes, limit), FormatBytes(limit),
                   is_large ? "resp" : "limits", rest));
  return false;
}

void Workspace::Erase(std::string_view key) {
  Slot* slot = Use(key, Extent::kHead);
  const bool existed = slot != nullptr && slot->exists();
  Store(slot, Value(), Expiry());
  if (existed) slot->change.erased_by = task_number_;
}

void Workspace::SetExpiry(std::string_view key, const Expiry& expiry) {
  if (Slot* slot = Use(key, Extent::kHead)) table_.Write(*slot, {slot->change.value, expiry});
}

void Workspace::Await(std::span<const std::string> keys, Duration timeout, Words again) {
  if ((task_.flags & kBlocks) == 0 || !RequireCluster()) return;
  task_.wait = {.keys = {}, .timeout = timeout, .again = std::move(again)};
  for (const std::string& key : keys) task_.wait->keys.push_back(StoredName(database_, key));
}

void Workspace::IfUndelivered(Words put_back) {
  task_.pop = std::make_unique<Pop>(Pop{std::move(put_back), database_});
}

void Workspace::Publish(Message message) {
  if (!RequireCluster() || !Permits({access_.verb, kWrites}, message.channel)) return;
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
  if (value_bytes <= std::min(around_.max_value_bytes, around_.paging.max_large_bytes)) return true;
  if (!RequireCluster()) return false;  // Whether large values are allowed depends on the cluster.
  const bool is_lowered = around_.paging.has_lower_limit();
  const bool is_large = is_lowered || around_.paging.takes_large_values();
  if (is_large && value_bytes <= around_.paging.max_large_bytes) return true;
  const char* remedy = is_lowered || around_.paging.gives_pages() ? "; raise resp.max_value_bytes"
                       : !around_.paging.is_allowed ? "; set limits.large_collections for more"
                                                    : "";
  return FailAsTooLarge("string exceeds maximum allowed size:", value_bytes, is_large, remedy);
}

void Workspace::LeavePort() {
  if (!around_.is_on_port || has_task_failed_) return;
  needs_worker_ = true;
  FailTask("ERR this takes too long for the port's thread");
}

void Workspace::SpendOnCopy(uint64_t bytes) {
  const uint64_t free = bytes > around_.max_value_bytes ? std::min(bytes, free_copies_) : 0;
  free_copies_ -= free;
  work_before_task_ += free;
  Spend(bytes);
}

void Workspace::Spend(uint64_t bytes) {
  work_ += bytes;
  if (work_ <= work_limit_ || has_task_failed_) return;
  if (work_ - work_before_task_ <= around_.max_work) return LeavePort();
  FailAsTooLong();
}

void Workspace::FailAsTooLong() {
  if (!has_task_failed_) task_.is_too_long = true;
  FailTask(
      fmt::format("ERR this would read and write more than {} (resp.max_command_bytes); "
                  "nothing was written: send it in parts",
                  FormatBytes(around_.max_work)));
}

}  // namespace kvd::resp
