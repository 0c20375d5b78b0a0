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
#include "server/resp/session/flush.h"
#include "server/resp/session/walks.h"

namespace kvd::resp {
namespace {

using config::Permission;

// Like a write of kvd, a command needs the right to read only if it can reveal a value.
std::span<const Permission> RightsFor(Use use) {
  static constexpr std::array kBoth = {Permission::kRead, Permission::kWrite};
  if (!use.writes) return std::span(kBoth).first(1);
  return use.need == Need::kValues ? std::span<const Permission>(kBoth) : std::span(kBoth).last(1);
}

template <typename T>
const T* FindNamed(std::span<const T> commands, std::string_view name) {
  const auto found =
      std::ranges::find_if(commands, [&](const T& one) { return Is(name, one.name); });
  return found == commands.end() ? nullptr : &*found;
}

std::string TooManyKeys(size_t keys) {
  return fmt::format("{} keys cannot be used at one moment, the limit is {}; send them in parts",
                     keys, node::kMaxItems);
}

bool NeedsNoIdentity(std::string_view name) {
  return Is(name, "auth") || Is(name, "hello") || Is(name, "quit") || Is(name, "reset");
}

}  // namespace

size_t BytesOf(const Words& words) {
  size_t bytes = 0;
  for (const std::string& word : words) bytes += RequestParser::kBytesPerWord + word.size();
  return bytes;
}

std::span<const Dialogue::OwnCommand> Dialogue::Commands() {
  static constexpr std::array kCommands = {
      OwnCommand{"multi", 1, &Dialogue::BeginMulti},
      OwnCommand{"exec", 1, &Dialogue::Exec},
      OwnCommand{"discard", 1, &Dialogue::Discard},
      OwnCommand{"watch", -2, &Dialogue::Watch},
      OwnCommand{"unwatch", 1, &Dialogue::Unwatch},
      OwnCommand{"evalsha", -3, &Dialogue::EvalSha},
      OwnCommand{"evalsha_ro", -3, &Dialogue::EvalSha},
      OwnCommand{"reset", 1, &Dialogue::Reset},
      OwnCommand{"quit", -1, &Dialogue::Quit},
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
  if (Is(words[0], "select")) NoteSelect(words);
  if (!caller_ && !NeedsNoIdentity(words[0])) {
    tasks.push_back(Refuse(Reply::Error("NOAUTH Authentication required.")));
  } else if (command == nullptr) {
    tasks.push_back(InterpretOther(words));
  } else if (CountsKeys(*command) && words.size() > 1 + node::kMaxItems && !multi_) {
    return InParts(*command, std::move(words));
  } else {
    tasks.push_back(InterpretCall(*command, std::move(words)));
  }
  return tasks;
}

// A SELECT 0 within MULTI does not count, because its EXEC may never take effect.
void Dialogue::NoteSelect(const Words& words) {
  if (words.size() != 2) return;
  if (!IsDatabaseZero(words[1])) {
    wants_other_database_ = true;
  } else if (!multi_) {
    wants_other_database_ = false;
  }
}

Task Dialogue::InterpretOther(Words& words) {
  if (const auto* own = FindNamed(Commands(), words[0])) {
    return FitsArity(words, own->arity) ? (this->*own->run)(words) : Refuse(WrongArity(own->name));
  }
  if (multi_ && (Is(words[0], "save") || Is(words[0], "shutdown"))) {
    return Refuse(Reply::Error("ERR Command not allowed inside a transaction"));  // As in Redis.
  }
  const auto* walk = FindNamed(WalkCommands(), words[0]);
  const auto* other = FindNamed(ServerCommands(), words[0]);
  if (walk == nullptr && other == nullptr) return Refuse(UnknownCommand(words[0]));
  const std::string_view name = walk != nullptr ? walk->name : other->name;
  if (!FitsArity(words, walk != nullptr ? walk->arity : other->arity)) {
    return Refuse(WrongArity(name));
  }
  if (multi_) {
    return Refuse(Reply::Error(fmt::format(
        "ERR Command not allowed inside a transaction: send '{}' outside of MULTI", name)));
  }
  if (wants_other_database_ && IsFlush(words)) return Refuse(WrongDatabase());
  if (walk != nullptr) {
    return {.kind = Task::Kind::kWalk,
            .walk = std::move(words),
            .caller = *caller_,
            .arrived_at = backend_.Now(),
            .is_barrier = true};
  }
  if (const auto refusal =
          name == "script" ? backend_.Authorize(*caller_, {"use scripts", {}}) : std::nullopt) {
    return Refuse(ErrorOf(*refusal));
  }
  Task task = Task::Answered(other->run(words, {client_, backend_, scripts_}));
  task.is_barrier = name == "wait";
  return task;
}

Task Dialogue::InterpretCall(const Command& command, Words words) {
  auto made = Call::Make(command, std::move(words));
  if (auto* error = std::get_if<Reply>(&made)) return Refuse(std::move(*error));
  Call& call = std::get<Call>(made);
  if (auto error = RefuseKeys(call.keys, call.use, command.name)) return Refuse(*std::move(error));
  if (command.keys.are_counted) {
    if (auto error = RefuseScript(call.words[1])) return Refuse(*std::move(error));
    if (const auto refusal = backend_.Authorize(*caller_, {"use scripts", {}})) {
      return Refuse(ErrorOf(*refusal));
    }
    scripts_.Add(call.words[1]);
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

std::optional<Reply> Dialogue::RefuseKeys(std::span<const std::string_view> keys, Use use,
                                          std::string_view verb) {
  const uint64_t longest = backend_.settings().limits.max_key_bytes;
  for (const std::string_view key : keys) {
    if (key.empty() || key.size() > longest) {
      return Reply::Error(
          fmt::format("ERR the key {} is {}; a key has 1 byte to {} (limits.max_key_bytes)",
                      Cited(key), FormatBytesBeside(key.size(), longest), FormatBytes(longest)));
    }
    if (auto refusal = backend_.Authorize(*caller_, {verb, RightsFor(use), key})) {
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
  const auto abort = [this](const std::string& why) {
    return Refuse(Reply::Error("EXECABORT Transaction discarded because of" + why));
  };
  if (multi.has_failed) return abort(" previous errors.");
  if (task.keys.size() > node::kMaxItems) return abort(": " + TooManyKeys(task.keys.size()));
  // The rules may have changed since the commands were queued.
  for (const Call& call : task.calls) {
    if (auto error = RefuseKeys(call.keys, call.use, call.command->name))
      return abort(": " + error->text);
  }
  return task;
}

Task Dialogue::Discard(Words& words) {
  if (!multi_) return Refuse(Reply::Error("ERR DISCARD without MULTI"));
  multi_.reset();
  return Unwatch(words);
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

// Within MULTI it has no effect: EXEC comes first, and ends all watching.
Task Dialogue::Unwatch(Words& /*words*/) {
  if (multi_) return InterpretCall(*FindCommand("select"), {"select", "0"});
  (void)TakeWatched();
  return Task::Answered(Reply::Ok());
}

Task Dialogue::EvalSha(Words& words) {
  const std::string* source = scripts_.Find(words[1]);
  if (source == nullptr)
    return Refuse(Reply::Error("NOSCRIPT No matching script. Please use EVAL."));
  words[1] = *source;
  const Command& command = *FindCommand(Is(words[0], "evalsha") ? "eval" : "eval_ro");
  return InterpretCall(command, std::move(words));
}

Task Dialogue::Reset(Words& /*words*/) {
  multi_.reset();
  (void)TakeWatched();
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
