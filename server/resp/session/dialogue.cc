#include "server/resp/session/dialogue.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string>

#include "absl/strings/ascii.h"
#include "common/bytes.h"
#include "server/resp/codec/request_parser.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/scripts/script.h"
#include "server/resp/session/sentinel.h"
#include "server/resp/session/subscriber.h"
#include "server/resp/session/wait.h"

namespace kvd::resp {
namespace {

// In RESP2 a subscriber could not tell a reply from a message.
Reply ReplyToSubscriber(const Command& command, const Words& words) {
  if (command.has(kPings) && words.size() <= 2) {
    return Reply::Tuple(Reply::Bulk("pong"), Reply::Bulk(words.size() == 2 ? words[1] : ""));
  }
  return Reply::Error(
      fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / "
                  "RESET are allowed in this context",
                  command.name));
}

// A queued UNWATCH has no effect, because EXEC has ended all watching by then.
Reply QueuedUnwatch(const Words& /*words*/, Workspace& /*keys*/) {
  return Reply::Ok();
}

// Some commands need no right, such as CLIENT KILL among the connections of one identity.
std::optional<Reply> RefuseRevoked(const security::Identity& caller, const Command& command,
                                   Backend& backend) {
  const security::AccessRequest access{command.name, {}};
  if (!backend.access_rules()->RightsFor(caller, access).is_revoked) return std::nullopt;
  const auto refusal = backend.Authorize(caller, access);
  return refusal ? std::optional(ErrorOf(*refusal)) : std::nullopt;
}

std::string TooManyKeys(size_t keys) {
  return fmt::format("{} keys cannot be used at one moment, the limit is {}; send them in parts",
                     keys, Workspace::kMaxKeys);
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
      Command{"reset", 1, kNoKey, kNoScript | kNoAuth | kWhileSubscribed | kOfSentinel,
              &Dialogue::Reset},
      Command{"quit", -1, kNoKey, kNoScript | kNoAuth | kWhileSubscribed | kOfSentinel,
              &Dialogue::Quit},
  };
  return kCommands;
}

Dialogue::Dialogue(Client client, ServerState& server, Session* session)
    : client_(std::move(client)), backend_(server.backend), server_(server) {
  client_.id = ++server.last_client;
  client_.connected_at = client_.heard_at = backend_.Now();
  server.sessions.emplace(client_.id, session);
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
  server_.statistics.NoteRequest();
  client_.heard_at = backend_.Now();
  if (command != nullptr) client_.last_command = command->name;
  if (!caller_ && !has(kNoAuth)) {
    wants_other_database_ |= has(kSelects) && ToInteger(words.back()) != client_.database;
    tasks.push_back(Refuse(NotAuthenticated()));
  } else if (client_.sentinel_port && !has(kOfSentinel)) {
    tasks.push_back(Refuse(UnknownToSentinel(words[0], client_)));
  } else if (command == nullptr) {
    tasks.push_back(Refuse(UnknownCommand(words[0], multi_.has_value())));
  } else if (only_listens() && !has(kWhileSubscribed)) {
    tasks.push_back(Task::Answered(ReplyToSubscriber(*command, words)));
  } else if (has(kCountsKeys) && NeedsParts(words)) {
    tasks = InParts(*command, std::move(words));
  } else {
    tasks.push_back(InterpretRow(*command, std::move(words)));
  }
  for (Task& task : tasks) {
    task.command = command;
    task.arrived_at = client_.heard_at;
    if (!task.reply) task.caller = *caller_;
  }
  return tasks;
}

void Dialogue::RunInTurn(Task& task, absl::AnyInvocable<void()> ended) {
  if (task.calls.front().command->has(kRunsScript)) {
    return backend_.After(Duration::zero(), [this, &task, ended = std::move(ended)]() mutable {
      FetchScript(task, std::move(ended));
    });
  }
  Respond respond = [&task, ended = std::move(ended)](Reply reply) mutable {
    task.reply = std::move(reply);
    ended();
  };
  backend_.After(Duration::zero(), [this, &task, respond = std::move(respond)]() mutable {
    const Call& call = task.calls.front();
    std::get<Command::InTurn>(call.command->run)(call.words, context(), std::move(respond));
  });
}

void Dialogue::OnEnded(const Task& task) {
  if (task.has(kWrites)) NoteWritten(task, backend_.cluster(), client_);
}

void Dialogue::Close() {
  DropTransaction();
  EndSubscriptions(client_, server_.broker.audience());
  server_.sessions.erase(client_.id);
}

bool Dialogue::only_listens() const {
  return !client_.subscriptions.empty() && client_.protocol == Protocol::kResp2;
}

bool Dialogue::NeedsParts(const Words& words) const {
  const size_t keys = words.size() - 1;
  if (multi_ || keys <= node::kMaxItems) return false;
  constexpr size_t kFitsOneCommit = size_t{3} << 20U;
  return keys > Workspace::kMaxKeys || BytesOf(words) > kFitsOneCommit;
}

// A SELECT within MULTI does not make up for a refused one, because its EXEC may never come.
Task Dialogue::Select(const Command& command, Words words) {
  auto error = RefuseDatabase(words[1], backend_.databases());
  if (error && !backend_.cluster().is_known()) {
    has_quit_ = true;  // The database may exist, so the client must not go on in another.
    return Refuse(ErrorOf(ClusterIsUnknown()));
  }
  if (error || !multi_) wants_other_database_ = error.has_value();
  if (!error)
    (multi_ ? multi_->database : client_.database) = static_cast<uint32_t>(*ToInteger(words[1]));
  if (multi_) return InterpretCall(command, std::move(words));
  return Task::Answered(std::move(error).value_or(Reply::Ok()));
}

Task Dialogue::InterpretRow(const Command& command, Words words) {
  if (!FitsArity(words, command.arity)) {
    if (command.name != "exec") return Refuse(WrongArity(command.name));
    // The client takes any reply to EXEC for the end of its transaction.
    multi_.reset();
    (void)TakeWatched();
    return Task::Answered(ExecAborted(": wrong number of arguments for 'exec' command"));
  }
  if (const auto* run = std::get_if<Command::OnDialogue>(&command.run)) return (this->**run)(words);
  if (multi_ && command.has(kNoMulti)) {
    return Refuse(Reply::Error(fmt::format(
        "ERR Command not allowed inside a transaction: send '{}' outside of MULTI", command.name)));
  }
  if (command.has(kSelects)) return Select(command, std::move(words));
  if (wants_other_database_ && command.has(kFlushes)) return Refuse(WrongDatabase());
  if (!multi_ && command.has(kUnwatches)) return Unwatch();
  return InterpretCall(command, std::move(words));
}

Task Dialogue::InterpretCall(const Command& command, Words words, const SharedScript& script) {
  auto made = Call::Make(command, std::move(words), multi_ ? multi_->database : client_.database);
  if (auto* malformed = std::get_if<Reply>(&made)) return Refuse(std::move(*malformed));
  Call& call = std::get<Call>(made);
  if (script) AttachScript(script, call);
  if (auto error = RefuseCall(call)) return Refuse(*std::move(error));
  if (command.has(kOpenEnded) && CannotWrite(call)) call.flags &= ~kWrites;
  if (command.has(kRunsScript)) KeepScript(call);
  if (const auto* run = std::get_if<Command::OnServer>(&command.run)) {
    return {.flags = command.flags, .reply = (*run)(call.words, context())};
  }
  if (multi_) return Queue(std::move(call));
  Task task = Task::Of(std::move(call));
  if (task.keys.size() <= Workspace::kMaxKeys) return task;
  return Refuse(Reply::Error("ERR " + TooManyKeys(task.keys.size())));
}

void Dialogue::KeepScript(const Call& call) {
  const std::string owner = ScriptOwnerOf(*caller_);
  if (call.script) return server_.scripts.Add(owner, call.script);
  server_.scripts.Add(owner, call.source());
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

// Writers wait for the keys of a task with kWrites, so a client that may only read gets no such
// task. A call with keys has proven its right already.
bool Dialogue::CannotWrite(const Call& call) const {
  return call.keys.empty() && *caller_ && !backend_.access_rules()->MayWriteAnyKey(**caller_);
}

std::optional<Reply> Dialogue::RefuseCall(const Call& call) {
  const Command& command = *call.command;
  if (!caller_) return std::nullopt;  // Only a command with kNoAuth comes so far.
  if (auto error = RefuseKeys(call.keys, call.flags, command.name)) return error;
  if (*caller_ && call.keys.empty() && !command.has(kNoAuth)) {
    if (auto error = RefuseRevoked(**caller_, command, backend_)) return error;
  }
  if (!command.has(kScripting)) return std::nullopt;
  if (const auto refusal = backend_.Authorize(*caller_, {"use scripts", {}}))
    return ErrorOf(*refusal);
  if (auto error = RefuseScripting(backend_.settings().resp)) return error;
  return command.has(kRunsScript) ? RefuseScript(call.source()) : std::nullopt;
}

std::optional<Reply> Dialogue::RefuseKeys(std::span<const std::string_view> keys, Flags flags,
                                          std::string_view verb) {
  const uint64_t longest = backend_.settings().limits.max_key_bytes;
  for (const std::string_view key : keys) {
    if (auto error = RefuseKeySize(key, longest)) return error;
    if (auto refusal = backend_.Authorize(*caller_, {verb, RightsFor(flags), key})) {
      return ErrorOf(*refusal);
    }
  }
  return std::nullopt;
}

Task Dialogue::Queue(Call call) {
  constexpr size_t kBytesPerCall = 88;  // Fixed, so that a transaction that fits keeps fitting.
  if (multi_->has_failed) return Task::Answered(Reply::Status("QUEUED"));
  multi_->bytes += kBytesPerCall + BytesOf(call.words);
  if (const uint64_t most = backend_.settings().max_request_bytes(); multi_->bytes > most) {
    return Refuse(Reply::Error(
        fmt::format("ERR a transaction may have {}; send it in parts", FormatBytes(most))));
  }
  if (call.script && multi_->scripts.insert(call.script.get()).second) {
    multi_->script_bytes += call.source().size();
  }
  multi_->calls.push_back(std::move(call));
  return Task::Answered(Reply::Status("QUEUED"));
}

Task Dialogue::Refuse(Reply error) {
  if (multi_) multi_ = Multi{.calls = {}, .has_failed = true, .database = multi_->database};
  return Task::Answered(std::move(error));
}

std::shared_ptr<Watched> Dialogue::TakeWatched() {
  watched_bytes_ = 0;
  has_refused_watch_ = false;
  return std::exchange(watched_, std::make_shared<Watched>());
}

Task Dialogue::BeginMulti(Words& /*words*/) {
  if (multi_) return Task::Answered(Reply::Error("ERR MULTI calls can not be nested"));
  multi_ = Multi{.calls = {}, .has_failed = has_refused_watch_, .database = client_.database};
  return Task::Answered(Reply::Ok());
}

Task Dialogue::Exec(Words& /*words*/) {
  if (!multi_) return Refuse(Reply::Error("ERR EXEC without MULTI"));
  Multi multi = *std::exchange(multi_, std::nullopt);
  Task task = Task::Exec(std::move(multi.calls), TakeWatched());
  if (multi.has_failed || multi.unresolved > 0) return Refuse(ExecAborted(" previous errors."));
  if (task.keys.size() > Workspace::kMaxKeys)
    return Refuse(ExecAborted(": " + TooManyKeys(task.keys.size())));
  // The rules may have changed since the commands were queued.
  for (const Call& call : task.calls) {
    if (auto error = RefuseCall(call)) return Refuse(ExecAborted(": " + error->text));
  }
  // Later requests get their database before it is known whether a watched key has changed.
  if (multi.database != client_.database && !task.watched->empty()) {
    return Refuse(ExecAborted(": after WATCH, it must end in the database that it began in"));
  }
  client_.database = multi.database;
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
  std::vector<std::string> keys;
  std::optional<Reply> error;
  for (const std::string& name : std::span(words).subspan(1)) {
    if (IsReservedName(client_.database, name)) {
      error = ReservedName(name);
      break;
    }
    keys.push_back(StoredName(client_.database, name));
  }
  if (!error)
    error =
        RefuseKeys(std::vector<std::string_view>(keys.begin(), keys.end()), kReadsHeads, "watch");
  if (watched_->size() + keys.size() > Workspace::kMaxKeys) {
    error = Reply::Error("ERR " + TooManyKeys(watched_->size() + keys.size()));
  }
  if (error) {
    has_refused_watch_ = true;
    return Refuse(*std::move(error));
  }
  Task task = Task::Watch(keys, watched_);
  for (const std::string_view key : task.keys)
    watched_bytes_ += sizeof(Watched::value_type) + key.size();
  return task;
}

Task Dialogue::Unwatch() {
  (void)TakeWatched();
  return Task::Answered(Reply::Ok());
}

template <bool kMayWrite>
Task Dialogue::EvalSha(Words& words) {
  if (auto error = RefuseScripting(backend_.settings().resp)) return Refuse(*std::move(error));
  const SharedScript script = server_.scripts.Find(words[1]);
  const Command& eval = *FindCommand(kMayWrite ? "eval" : "eval_ro");
  if (script || !MayFetchScript(words[1])) return InterpretCached(eval, std::move(words), script);
  auto made = Call::Make(eval, std::move(words), multi_ ? multi_->database : client_.database);
  if (auto* malformed = std::get_if<Reply>(&made)) return Refuse(std::move(*malformed));
  if (multi_) ++multi_->unresolved;
  Task task{.kind = Task::Kind::kCall, .flags = kRunsInTurn};
  task.calls.push_back(std::get<Call>(std::move(made)));
  return task;
}

bool Dialogue::MayFetchScript(const std::string& sha1) const {
  return sha1.size() == kSha1Digits && server_.script_store.is_worth_asking() &&
         client_.May({"use scripts", {}}, backend_);
}

Task Dialogue::InterpretCached(const Command& eval, Words words, const SharedScript& script) {
  if (script) return InterpretCall(eval, std::move(words), script);
  return Refuse(Reply::Error("NOSCRIPT No matching script. Please use EVAL."));
}

// No later request is interpreted meanwhile, so the caller, the database and MULTI stay as they
// are.
void Dialogue::FetchScript(Task& task, absl::AnyInvocable<void()> ended) {
  auto fetched = [this, &task, ended = std::move(ended)]() mutable {
    if (multi_) --multi_->unresolved;
    Call& call = task.calls.front();
    const SharedScript script = server_.scripts.Find(call.words[1]);
    Task next = InterpretCached(*call.command, std::move(call.words), script);
    next.command = task.command;
    next.caller = task.caller;
    next.arrived_at = task.arrived_at;
    next.client_has_left = task.client_has_left;
    task = std::move(next);
    ended();
  };
  server_.script_store.Fetch(ScriptOwnerOf(task.caller),
                             absl::AsciiStrToLower(task.calls.front().words[1]),
                             std::move(fetched));
}

void Dialogue::DropTransaction() {
  multi_.reset();
  (void)TakeWatched();
}

Task Dialogue::Reset(Words& /*words*/) {
  DropTransaction();
  wants_other_database_ = false;
  EndSubscriptions(client_, server_.broker.audience());
  client_.database = 0;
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
