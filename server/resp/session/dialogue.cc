#include "server/resp/session/dialogue.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string>

#include "common/bytes.h"
#include "server/resp/codec/request_parser.h"
#include "server/resp/commands/errors.h"
#include "server/resp/scripts/script.h"

namespace kvd::resp {
namespace {

using config::Permission;

// Like a write of kvd, a command needs the right to read only if it can reveal a value.
std::span<const Permission> RightsFor(Flags flags) {
  static constexpr std::array kBoth = {Permission::kRead, Permission::kWrite};
  if ((flags & kWrites) == 0) return std::span(kBoth).first(1);
  return (flags & kReads) != 0 ? std::span<const Permission>(kBoth) : std::span(kBoth).last(1);
}

std::string TooManyKeys(size_t keys) {
  return fmt::format("{} keys cannot be used at one moment, the limit is {}; send them in parts",
                     keys, node::kMaxItems);
}

// A queued UNWATCH has no effect, because EXEC has ended all watching by then.
Reply QueuedUnwatch(const Words& /*words*/, Workspace& /*keys*/) {
  return Reply::Ok();
}

}  // namespace

size_t BytesOf(const Words& words) {
  size_t bytes = 0;
  for (const std::string& word : words) bytes += RequestParser::kBytesPerWord + word.size();
  return bytes;
}

std::span<const Command> DialogueCommands() {
  static constexpr std::array kCommands = {
      Command{"multi", 1, kNoKey, kNoScript, &Dialogue::BeginMulti},
      Command{"exec", 1, kNoKey, kNoScript, &Dialogue::Exec},
      Command{"discard", 1, kNoKey, kNoScript, &Dialogue::Discard},
      Command{"watch", -2, kAllKeys, kNoScript, &Dialogue::Watch},
      Command{"unwatch", 1, kNoKey, kNoScript | kUnwatches, QueuedUnwatch},
      Command{"evalsha", -3, kDeclaredKeys, kRewrites | kNoScript, &Dialogue::EvalSha<true>},
      Command{"evalsha_ro", -3, kDeclaredKeys, kReads | kNoScript, &Dialogue::EvalSha<false>},
      Command{"reset", 1, kNoKey, kNoScript | kNoAuth, &Dialogue::Reset},
      Command{"quit", -1, kNoKey, kNoScript | kNoAuth, &Dialogue::Quit},
  };
  return kCommands;
}

bool Dialogue::is_over() const {
  constexpr uint32_t kMostGuesses = 3;
  return has_quit_ || client_.wrong_passwords >= kMostGuesses;
}

absl::InlinedVector<Task, 1> Dialogue::Interpret(Words words) {
  absl::InlinedVector<Task, 1> tasks;
  caller_ = client_.CallerUnder(backend_.settings());
  const Command* command = FindCommand(words[0]);
  const auto has = [command](Flag flag) { return command != nullptr && command->has(flag); };
  if (has(kSelects)) NoteSelect(words);
  if (!caller_ && !has(kNoAuth)) {
    tasks.push_back(Refuse(Reply::Error("NOAUTH Authentication required.")));
  } else if (command == nullptr) {
    tasks.push_back(Refuse(UnknownCommand(words[0], multi_.has_value())));
  } else if (has(kCountsKeys) && words.size() > 1 + node::kMaxItems && !multi_) {
    return InParts(*command, std::move(words));
  } else {
    Task& task = tasks.emplace_back(InterpretRow(*command, std::move(words)));
    if (task.has(kWalks)) task.caller = *caller_;
    if (task.has(kFlushes)) task.arrived_at = backend_.Now();
  }
  return tasks;
}

// A SELECT 0 within MULTI does not count, because its EXEC may never take effect.
void Dialogue::NoteSelect(const Words& words) {
  if (words.size() != 2) return;
  if (ToInteger(words[1]) != 0) {
    wants_other_database_ = true;
  } else if (!multi_) {
    wants_other_database_ = false;
  }
}

Task Dialogue::InterpretRow(const Command& command, Words words) {
  if (!FitsArity(words, command.arity)) return Refuse(WrongArity(command.name));
  if (const auto* run = std::get_if<Command::OnDialogue>(&command.run)) return (this->**run)(words);
  if (multi_ && command.has(kNoMulti)) {
    return Refuse(Reply::Error(fmt::format(
        "ERR Command not allowed inside a transaction: send '{}' outside of MULTI", command.name)));
  }
  if (wants_other_database_ && command.has(kFlushes)) return Refuse(WrongDatabase());
  if (!multi_ && command.has(kUnwatches)) return Unwatch();
  return InterpretCall(command, std::move(words));
}

Task Dialogue::InterpretCall(const Command& command, Words words) {
  auto made = Call::Make(command, std::move(words));
  if (auto* malformed = std::get_if<Reply>(&made)) return Refuse(std::move(*malformed));
  Call& call = std::get<Call>(made);
  auto error = RefuseKeys(call.keys, call.flags, command.name);
  if (!error && command.has(kRunsScript)) error = RefuseScript(call.words[1]);
  if (error) return Refuse(*std::move(error));
  if (command.has(kScripting)) {
    const auto refusal = backend_.Authorize(*caller_, {"use scripts", {}});
    if (refusal) return Refuse(ErrorOf(*refusal));
  }
  if (command.has(kRunsScript)) scripts_.Add(call.words[1]);
  if (const auto* run = std::get_if<Command::OnServer>(&command.run)) {
    return {.flags = command.flags, .reply = (*run)(call.words, {client_, backend_, scripts_})};
  }
  if (multi_) return Queue(std::move(call));
  Task task = Task::Of(std::move(call));
  if (task.keys.size() <= node::kMaxItems) return task;
  return Refuse(Reply::Error("ERR " + TooManyKeys(task.keys.size())));
}

absl::InlinedVector<Task, 1> Dialogue::InParts(const Command& command, Words words) {
  absl::InlinedVector<Task, 1> parts;
  for (auto from = words.begin() + 1; from != words.end();) {
    const auto to = from + std::min<ptrdiff_t>(node::kMaxItems, words.end() - from);
    Words part = {words[0]};
    std::move(from, to, std::back_inserter(part));
    from = to;
    Task task = InterpretCall(command, std::move(part));
    const bool is_refused = task.reply.has_value();
    if (is_refused) parts.clear();
    task.is_part = !is_refused && to != words.end();
    parts.push_back(std::move(task));
    if (is_refused) break;
  }
  return parts;
}

std::optional<Reply> Dialogue::RefuseKeys(std::span<const std::string_view> keys, Flags flags,
                                          std::string_view verb) {
  const uint64_t longest = backend_.settings().limits.max_key_bytes;
  for (const std::string_view key : keys) {
    if (key.empty() || key.size() > longest) {
      return Reply::Error(
          fmt::format("ERR the key {} is {}; a key has 1 byte to {} (limits.max_key_bytes)",
                      Cited(key), FormatBytesBeside(key.size(), longest), FormatBytes(longest)));
    }
    if (auto refusal = backend_.Authorize(*caller_, {verb, RightsFor(flags), key})) {
      return ErrorOf(*refusal);
    }
  }
  return std::nullopt;
}

Task Dialogue::Queue(Call call) {
  if (multi_->has_failed) return Task::Answered(Reply::Status("QUEUED"));
  multi_->bytes += sizeof call + BytesOf(call.words);
  if (multi_->bytes > kMaxRequestBytes) {
    return Refuse(Reply::Error(fmt::format("ERR a transaction may have {}; send it in parts",
                                           FormatBytes(kMaxRequestBytes))));
  }
  multi_->calls.push_back(std::move(call));
  return Task::Answered(Reply::Status("QUEUED"));
}

Task Dialogue::Refuse(Reply error) {
  if (multi_) multi_ = Multi{.calls = {}, .has_failed = true};
  return Task::Answered(std::move(error));
}

std::shared_ptr<Watched> Dialogue::TakeWatched() {
  watched_bytes_ = 0;
  has_refused_watch_ = false;
  return std::exchange(watched_, std::make_shared<Watched>());
}

Task Dialogue::BeginMulti(Words& /*words*/) {
  if (multi_) return Task::Answered(Reply::Error("ERR MULTI calls can not be nested"));
  multi_ = Multi{.calls = {}, .has_failed = has_refused_watch_};
  return Task::Answered(Reply::Ok());
}

Task Dialogue::Exec(Words& /*words*/) {
  if (!multi_) return Refuse(Reply::Error("ERR EXEC without MULTI"));
  Multi multi = *std::exchange(multi_, std::nullopt);
  Task task = Task::Exec(std::move(multi.calls), TakeWatched());
  if (multi.has_failed) return Refuse(ExecAborted(" previous errors."));
  if (task.keys.size() > node::kMaxItems)
    return Refuse(ExecAborted(": " + TooManyKeys(task.keys.size())));
  // The rules may have changed since the commands were queued.
  for (const Call& call : task.calls) {
    if (auto error = RefuseKeys(call.keys, call.flags, call.command->name))
      return Refuse(ExecAborted(": " + error->text));
  }
  return task;
}

Task Dialogue::Discard(Words& /*words*/) {
  if (!multi_) return Refuse(Reply::Error("ERR DISCARD without MULTI"));
  multi_.reset();
  return Unwatch();
}

// A refused WATCH still makes the next EXEC fail, because a pipeline does not see the refusal
// first.
Task Dialogue::Watch(Words& words) {
  if (multi_) return Task::Answered(Reply::Error("ERR WATCH inside MULTI is not allowed"));
  const auto keys = std::span<const std::string>(words).subspan(1);
  auto error =
      RefuseKeys(std::vector<std::string_view>(keys.begin(), keys.end()), kReadsHeads, "watch");
  if (watched_->size() + keys.size() > node::kMaxItems) {
    error = Reply::Error("ERR " + TooManyKeys(watched_->size() + keys.size()));
  }
  if (error) {
    has_refused_watch_ = true;
    return Refuse(*std::move(error));
  }
  Task task = Task::Watch(keys, watched_);
  for (const std::string_view key : task.keys) watched_bytes_ += key.size();
  return task;
}

Task Dialogue::Unwatch() {
  (void)TakeWatched();
  return Task::Answered(Reply::Ok());
}

template <bool kMayWrite>
Task Dialogue::EvalSha(Words& words) {
  const std::string* source = scripts_.Find(words[1]);
  if (source == nullptr)
    return Refuse(Reply::Error("NOSCRIPT No matching script. Please use EVAL."));
  words[1] = *source;
  return InterpretCall(*FindCommand(kMayWrite ? "eval" : "eval_ro"), std::move(words));
}

void Dialogue::DropTransaction() {
  multi_.reset();
  (void)TakeWatched();
}

Task Dialogue::Reset(Words& /*words*/) {
  DropTransaction();
  wants_other_database_ = false;
  client_.user.reset();
  client_.protocol = Protocol::kResp2;
  client_.name.clear();
  return Task::Answered(Reply::Status("RESET"));
}

Task Dialogue::Quit(Words& /*words*/) {
  has_quit_ = true;
  return Task::Answered(Reply::Ok());
}

}  // namespace kvd::resp
