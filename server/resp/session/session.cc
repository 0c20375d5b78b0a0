#include "server/resp/session/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <variant>

#include "absl/container/flat_hash_set.h"
#include "common/bytes.h"
#include "common/check.h"
#include "server/resp/session/walks.h"

namespace kvd::resp {
namespace {

// The limit of a request, and of unread replies, before the client has authenticated.
constexpr size_t kMaxStrangersBytes = size_t{16} << 10U;

// How far a connection is read ahead of its replies.
constexpr size_t kMaxQueuedBytes = size_t{2} << 20U;

// How many of the first tasks may run at once in the order `per_key`.
constexpr size_t kWindow = 64;

// A task keeps the scripts of its EVALSHAs alive after the cache has dropped them.
size_t ScriptBytesOf(const Task& task) {
  absl::flat_hash_set<const ScriptText*> seen;
  size_t bytes = 0;
  for (const Call& call : task.calls) {
    if (call.script && seen.insert(call.script.get()).second) bytes += call.source().size();
  }
  return bytes;
}

size_t FootprintOf(const Task& task) {
  size_t bytes = sizeof task + (task.reply ? FootprintOf(*task.reply) : 0);
  for (const Call& call : task.calls) bytes += sizeof call + BytesOf(call.words);
  bytes += sizeof(std::string_view) * (task.keys.capacity() + task.reads.capacity());
  if (task.has(kRunsScript)) bytes += ScriptBytesOf(task);
  if (task.blocking) bytes += sizeof(Blocking) + sizeof(Client) + BytesOf(task.calls.front().words);
  if (task.watched == nullptr) return bytes;
  // The task keeps watched keys alive after the dialogue has dropped them.
  for (const std::string_view key : task.keys) bytes += sizeof(Watched::value_type) + key.size();
  return bytes;
}

// A script that has ended in an error of its own keeps its writes.
bool IsKnownNotApplied(const Task& task) {
  if (!task.reply || !task.reply->is_error() || task.is_unknown) return false;
  return !task.has(kRunsScript) || InvitesRetry(*task.reply);
}

// After a plain assignment, a string would keep its memory.
template <typename T>
void Free(T& value) {
  (void)std::exchange(value, T());
}

}  // namespace

void Session::OnInput(std::string_view bytes) {
  refusal_.OnInput(bytes.size(), parser_.is_within_request(), commons_.backend);
  Parse(bytes);
}

// A short request can take much memory, as EVALSHA does, so the rest of a read may have to wait.
void Session::Parse(std::string_view bytes) {
  while (!bytes.empty() && has_room()) {
    const size_t most = commons_.backend.settings().max_request_bytes();
    auto parsed = parser_.Next(bytes, dialogue_.is_authenticated() ? most : kMaxStrangersBytes);
    if (auto* words = std::get_if<Words>(&parsed)) {
      OnRequest(std::move(*words));
    } else if (const auto* malformed = std::get_if<RequestParser::Malformed>(&parsed)) {
      OnMalformed(*malformed);
    } else if (std::holds_alternative<RequestParser::Http>(parsed)) {
      spoke_http_ = true;
      EndInput();
    }
  }
  unparsed_ = takes_input_ ? bytes : "";
  HoldLargeRequest();
}

// Clients send all of a request before they read. Closing would take the error from them.
void Session::OnMalformed(const RequestParser::Malformed& malformed) {
  if (malformed.is_skipped && dialogue_.is_authenticated()) {
    const Settings& settings = commons_.backend.settings();
    const uint64_t most = settings.max_request_bytes();
    return queue_.push_back({dialogue_.Refuse(Reply::Error(
        fmt::format("ERR a request may have {} ({}); not done, send it in parts", FormatBytes(most),
                    most < settings.resp.max_command_bytes ? "limits.max_inflight_bytes"
                                                           : "resp.max_command_bytes")))});
  }
  queue_.push_back({Task::Answered(Reply::Error("ERR Protocol error: " + malformed.why))});
  EndInput();
}

// Large requests take turns, or a crowd of them would make the port close connections. The share
// grows with the bytes that arrive, so that announcing a request takes nothing from others.
void Session::HoldLargeRequest() {
  constexpr size_t kStepBytes = size_t{256} << 10U;
  const size_t announced = parser_.announced_bytes() + dialogue_.multi_bytes();
  if (announced > 0) {
    upload_pace_.Update(wants_input(), commons_.backend.Now());
  } else {
    upload_pace_ = {};
  }
  if (announced <= kMaxQueuedBytes) {
    awaits_memory_ = false;
    request_pool_->StopWaiting(request_share_);
    if (queued_bytes_ >= kMaxQueuedBytes) return;
    request_pool_->Release(request_share_);
    request_pool_ = &commons_.request_memory;
    return;
  }
  if (awaits_memory_) return;
  MoveRequestIfSlow();
  const size_t arrived = parser_.bytes() + dialogue_.multi_bytes();
  if (arrived < std::max(request_share_.bytes, kStepBytes)) return;
  awaits_memory_ = true;
  request_pool_->Grow(request_share_, arrived + kStepBytes, [self = shared_from_this()] {
    self->progressed_at_ = self->commons_.backend.Now();
    if (std::exchange(self->awaits_memory_, false)) self->on_change_();
  });
  upload_pace_.Update(wants_input(), commons_.backend.Now());
}

// A full pool reads only one request, at the pace of that client. Slow requests therefore have a
// pool of their own. In each pool one request can always grow to its end, so none waits for ever.
void Session::MoveRequestIfSlow() {
  MemoryPool& slow = commons_.slow_request_memory;
  if (request_pool_ == &slow || !upload_pace_.IsSlow(parser_.bytes() + dialogue_.multi_bytes()))
    return;
  if (slow.TryAdopt(request_share_, *request_pool_)) request_pool_ = &slow;
}

void Session::DropIfStalled() {
  constexpr Duration kPatience = std::chrono::seconds(10);
  if (request_share_.bytes == 0) return;
  if (wants_input()) HoldLargeRequest();
  const Instant now = commons_.backend.Now();
  const bool awaits_reader = long_reply_ != nullptr && is_backed_up();
  if ((running_bytes_ > 0 && !awaits_reader) || awaits_memory_) progressed_at_ = now;
  if (now - progressed_at_ < kPatience || !request_pool_->has_waiters()) return;
  Drop("it has stalled within a large request or MULTI, and others wait for its memory");
}

void Session::OnRequest(Words words) {
  for (Task& task : dialogue_.Interpret(std::move(words))) {
    if (task.has(kBlocks)) task.blocking = NewBlocking();
    refusal_.ApplyTo(task);
    const size_t bytes = FootprintOf(task);
    queue_.push_back({std::move(task), dialogue_.client().protocol, bytes});
    queued_bytes_ += bytes;
  }
  if (dialogue_.multi_bytes() == 0) upload_pace_ = {};
  if (dialogue_.is_over()) takes_input_ = false;
}

// The identity is copied, because a later request of the pipeline may change it.
std::unique_ptr<Blocking> Session::NewBlocking() {
  const Client& now = dialogue_.client();
  Client client{.certified = now.certified, .needs_identity = now.needs_identity, .user = now.user};
  return std::make_unique<Blocking>(Blocking{[this, client = std::move(client)] {
    return may_block_ && client.CallerUnder(commons_.backend.settings()).has_value();
  }});
}

void Session::EndInput() {
  takes_input_ = may_block_ = false;
  Unblock(std::nullopt);
}

void Session::OnClientHungUp() {
  constexpr Duration kPromptly = std::chrono::milliseconds(100);
  if (hang_up_ == HangUp::kNone) {
    const bool is_prompt = commons_.backend.Now() - dialogue_.client().heard_at < kPromptly;
    hang_up_ = is_prompt ? HangUp::kPrompt : HangUp::kAfterWaiting;
  }
  for (Entry& entry : queue_) entry.task.client_has_left = true;
  may_block_ = false;
  Unblock(std::nullopt);
}

void Session::Withdraw() {
  for (Entry& entry : queue_) entry.task.is_withdrawn = true;
  OnClientHungUp();
  Halt();
}

void Session::Halt() {
  is_halted_ = true;
  EndInput();
}

bool Session::Unblock(std::optional<Reply> reply) {
  if (is_blocked()) commons_.scheduler.waiters().Interrupt(*parked_, std::move(reply));
  return is_blocked();
}

void Session::Advance() {
  if (long_reply_ != nullptr && !is_backed_up()) long_reply_->Resume();
  WriteReplies();
  HoldLargeRequest();
  while (!unparsed_.empty() && has_room()) {
    Parse(std::exchange(unparsed_, {}));
    WriteReplies();
  }
  if (running_ == 0 && !queue_.empty() && queue_.front().task.is_abandoned()) Halt();
  if (is_halted_ && running_ == 0) {
    PutBackQueued();
    queue_.clear();
  }
  if (is_halted_ || queue_.empty() || is_backed_up()) return;
  if (commons_.backend.settings().resp.order == config::RespOrder::kPerKey) return BeginByKey();
  if (running_ == 0) BeginInStrictOrder();
}

// A client that closes its side right after its requests may still read, as `echo LPOP q | nc`
// does. Any other has given up. A pop that cannot go back is sent in any case.
bool Session::HasPoppedForNobody(const Task& task) const {
  if (task.pop == nullptr || !task.pop->is_reversible || !task.client_has_left) return false;
  return hang_up_ == HangUp::kAfterWaiting || task.blocking != nullptr || task.is_delayed;
}

void Session::WriteReplies() {
  for (; !queue_.empty() && queue_.front().task.reply; queue_.pop_front()) {
    Entry& entry = queue_.front();
    if (entry.is_running) return;  // A round may refuse a task, and use it until it ends.
    if (InvitesRetry(*entry.task.reply) && !entry.is_safe_to_retry && !MakeRetrySafe()) return;
    if (HasPoppedForNobody(entry.task)) return Halt();
    if (const auto pop = std::move(entry.task.pop))
      unsent_pops_.Add(std::move(*pop), unsent_bytes());
    KVD_CHECK_OP(>=, queued_bytes_, entry.bytes);
    queued_bytes_ -= entry.bytes;
    Record(entry);
    if (const auto reply = Join(entry.task)) {
      output_.Append(*reply, entry.protocol);
      const Instant now = commons_.backend.Now();
      commons_.server.statistics.NoteReply(entry.task, *reply, dialogue_.client().address.host,
                                           now);
      NoteDuration(entry.task, now);
    }
  }
}

// Some libraries repeat a whole pipeline if one reply invites a retry. So an outage refuses the
// commands behind it too. READONLY does not, because they may be for keys outside of the standby.
// Returns false while a running write leaves open whether the reply may stay as it is.
bool Session::MakeRetrySafe() {
  const Reply& reply = *queue_.front().task.reply;
  if (!IsOutage(reply)) {
    RewordBeforeWrites(!unparsed_.empty() || refusal_.GoesOn(parser_.is_within_request()));
    return true;
  }
  refusal_.Begin(reply, commons_.backend.Now());
  bool is_writing = false;
  for (Entry& entry : queue_) {
    if (!entry.is_running) refusal_.ApplyTo(entry.task);
    is_writing |= entry.is_running && entry.task.has(kWrites) && &entry.task != parked_;
  }
  if (!is_writing) RewordBeforeWrites(/*may_write_later=*/false);
  return !is_writing;
}

// Makes an ordinary error of each reply that invites a retry, if a write behind it can be applied.
void Session::RewordBeforeWrites(bool may_write_later) {
  for (size_t at = queue_.size(); at-- > 0;) {
    Entry& entry = queue_[at];
    Task& task = entry.task;
    if (entry.is_running || !IsKnownNotApplied(task)) {
      // An EVALSHA that has to fetch its script does not have its flags yet.
      may_write_later |= task.has(kInTurn) ? task.command->has(kWrites) : task.has(kWrites);
    } else if (InvitesRetry(*task.reply)) {
      if (may_write_later) task.reply->text.insert(0, "ERR not applied, but later writes may be: ");
      entry.is_safe_to_retry = true;
    }
  }
}

// The wait behind a blocking command is the client's own choice, and does not count.
void Session::NoteDuration(const Task& task, Instant now) {
  const Instant began = std::max(task.arrived_at, unparked_at_);
  commons_.server.slow_commands.Note(task, dialogue_.client(), began, now);
}

void Session::Push(const Reply& push) {
  if (!takes_input_ || !why_dropped_.empty()) return;
  if (long_reply_ != nullptr) {
    Encode(push, dialogue_.client().protocol, held_pushes_);
    return on_change_();
  }
  WriteReplies();
  output_.Append(push, dialogue_.client().protocol);
  on_change_();
}

void Session::Drop(std::string why) {
  if (why_dropped_.empty()) why_dropped_ = std::move(why);
  on_change_();
}

// Returns the reply to a request, or nullopt if more parts of it follow. If one part fails, the
// others may have taken effect, so clients must not take the error for a refusal.
std::optional<Reply> Session::Join(Task& task) {
  if (!task.is_part && !parts_) return std::move(task.reply);
  if (!parts_) parts_ = Reply::Integer(0);
  if (task.reply->is_error()) {
    parts_ = Reply::Error("ERR for a part of the keys: " + task.reply->text);
  }
  parts_->number += task.reply->number;
  return task.is_part ? std::nullopt : std::exchange(parts_, std::nullopt);
}

void Session::BeginInStrictOrder() {
  std::vector<Entry*> entries;
  size_t keys = 0;
  for (Entry& entry : queue_) {
    const Task& task = entry.task;
    const bool is_single = task.has(kBarrier) || task.runs_alone;
    keys += task.keys.size();
    if (!entries.empty() && (is_single || keys > node::kMaxItems)) break;
    if (!task.reply) entries.push_back(&entry);
    if (is_single || task.has(kBlocks)) break;
  }
  Begin(std::move(entries));
}

void Session::BeginByKey() {
  absl::flat_hash_set<std::string_view> in_use;
  for (size_t i = 0; i < std::min(queue_.size(), kWindow); ++i) {
    Entry& entry = queue_[i];
    const Task& task = entry.task;
    if (task.has(kBarrier | kOpenEnded) && i > 0) return;
    if (task.reply) continue;
    bool is_free = true;
    for (const std::string_view key : task.keys) is_free = in_use.insert(key).second && is_free;
    if (is_free && !entry.is_running) Begin({&entry});
    if (task.has(kBarrier | kOpenEnded)) return;
  }
}

void Session::Begin(std::vector<Entry*> entries) {
  std::vector<Task*> tasks;
  tasks.reserve(entries.size());
  for (Entry* entry : entries) {
    KVD_CHECK(!entry->is_running && !entry->task.reply,
              "a task runs in one round, until it has a reply");
    MarkRunning(*entry);
    tasks.push_back(&entry->task);
  }
  ++running_;
  Entry& head = *entries.front();
  auto ended = [self = shared_from_this(), entries = std::move(entries)] {
    self->OnEnded(entries);
  };
  Task& first = *tasks.front();
  if (first.is_long) return BeginLongReply(head, std::move(ended));
  if (first.has(kInTurn)) return dialogue_.RunInTurn(first, std::move(ended));
  Scheduler::Group group{std::move(tasks), std::move(ended)};
  if (!first.has(kWalks)) return RunWithinShare(head, std::move(group));
  if (first.has(kFlushes) && commons_.accounting) {
    commons_.accounting->RecordStartOfFlush(dialogue_.client(), first);
  }
  commons_.listing_turns.Enter(
      first, [this, group = std::move(group)]() mutable { RunAfterWalks(std::move(group)); });
}

void Session::RunAfterWalks(Scheduler::Group group) {
  Task& first = *group.tasks.front();
  RunWalks(first, commons_.backend, commons_.cursors, commons_.key_counter, commons_.walk_memory,
           [this, &first, group = std::move(group)]() mutable {
             first.reply ? group.ended() : commons_.scheduler.Run(std::move(group));
           });
}

// The client would take whatever follows an incomplete reply for its next items. So the session
// halts, and the task does not count as answered.
void Session::BeginLongReply(Entry& entry, absl::AnyInvocable<void()> ended) {
  KVD_CHECK(&entry == &queue_.front(), "all earlier replies are written before a long one");
  auto send = [this](std::string bytes) {
    if (!is_closed_) output_.AppendEncoded(std::move(bytes));
    progressed_at_ = commons_.backend.Now();
    on_change_();
  };
  auto end = [this, &entry, ended = std::move(ended)](std::string why_cut_off) mutable {
    long_reply_.reset();
    if (why_cut_off.empty()) {
      output_.AppendEncoded(std::exchange(held_pushes_, {}));
    } else {
      entry.task.reply.reset();
      Drop(std::move(why_cut_off));
      Halt();
    }
    ended();
  };
  long_reply_ = std::make_shared<LongReply>(
      commons_.scheduler.context(), entry.task,
      LongReply::Connection{entry.protocol, std::move(send), std::move(end)});
  long_reply_->Start();
}

void Session::RunWithinShare(Entry& first, Scheduler::Group group) {
  auto& accounting = commons_.accounting;
  if (accounting) first.turn = accounting->TryEnter(dialogue_.client(), group.tasks);
  if (!accounting || first.turn) return commons_.scheduler.Run(std::move(group));
  const std::vector<Task*> tasks = group.tasks;
  accounting->Wait(dialogue_.client(), tasks,
                   [this, &first, group = std::move(group)](Accounting::Turn turn) mutable {
                     first.turn = turn;
                     commons_.scheduler.Run(std::move(group));
                   });
}

// A task that has run is recorded at its end, because its client may not stay for the reply.
void Session::Record(Entry& entry) {
  if (!commons_.accounting || !entry.task.reply || std::exchange(entry.is_recorded, true)) return;
  commons_.accounting->Record(dialogue_.client(), entry.task);
}

void Session::MarkRunning(Entry& entry) {
  entry.is_running = true;
  running_bytes_ += entry.bytes;
  commons_.running_bytes += entry.bytes;
}

// Closing the connection frees a parked task, so its bytes do not count as running meanwhile.
void Session::Park(Entry& entry) {
  KVD_CHECK(parked_ == nullptr, "a connection waits in one command at a time");
  parked_ = &entry.task;
  entry.is_running = true;
  ++running_;
  commons_.scheduler.waiters().Park(entry.task, [self = shared_from_this(), &entry] {
    self->parked_ = nullptr;
    self->unparked_at_ = self->commons_.backend.Now();
    self->MarkRunning(entry);
    self->OnEnded({&entry});
  });
}

// Undoing the newest pop first restores the order of a list.
void Session::PutBackQueued() {
  for (size_t at = queue_.size(); at-- > 0;) {
    Entry& entry = queue_[at];
    if (entry.is_running || entry.task.pop == nullptr) continue;
    commons_.scheduler.put_backs().Add(std::move(*std::exchange(entry.task.pop, nullptr)));
    entry.task.reply.reset();
  }
}

void Session::OnEnded(const std::vector<Entry*>& entries) {
  KVD_CHECK_OP(>, running_, 0U);
  --running_;
  if (const auto turn = std::exchange(entries.front()->turn, {})) commons_.accounting->Leave(*turn);
  for (Entry* entry : entries) {
    KVD_CHECK(entry->is_running, "only a running task ends");
    KVD_CHECK_OP(>=, running_bytes_, entry->bytes);
    Record(*entry);
    dialogue_.OnEnded(entry->task);
    if (is_closed_ && entry->task.reply) NoteDuration(entry->task, commons_.backend.Now());
    running_bytes_ -= entry->bytes;
    commons_.running_bytes -= entry->bytes;
    size_t bytes = entry->task.reply ? FootprintOf(*entry->task.reply) : 0;
    if (entry->task.pop != nullptr) bytes += entry->task.pop->bytes();
    entry->bytes += bytes;
    queued_bytes_ += bytes;
    entry->is_running = false;
    entry->task.walked.clear();
    entry->task.listed_ranges.reset();
    if (entry->task.has(kWalks)) commons_.listing_turns.Leave(entry->task);
    commons_.walk_memory.Release(entry->task.walk_memory);
    is_halted_ = is_halted_ || entry->task.is_unknown;
  }
  if (is_closed_) return Close();
  const Task& last = entries.back()->task;
  if (last.blocking && last.blocking->must_park && !last.is_abandoned()) Park(*entries.back());
  if (is_halted_) EndInput();
  on_change_();
}

// Running tasks must stay at their addresses.
void Session::Close() {
  is_closed_ = true;
  OnClientLeft();
  is_halted_ = true;
  PutBackQueued();
  while (!unsent_pops_.empty()) commons_.scheduler.put_backs().Add(unsent_pops_.TakeNewest());
  while (!queue_.empty() && !queue_.back().is_running) queue_.pop_back();
  for (Entry& entry : queue_) {
    if (!entry.is_running) Free(entry.task);
    entry.task.is_disconnected = true;
  }
  queued_bytes_ = running_bytes_;
  dialogue_.Close();
  Free(unparsed_);
  Free(parser_);
  Free(output_);
  Free(held_pushes_);
  if (const auto long_reply = std::exchange(long_reply_, nullptr)) long_reply->Resume();
  HoldLargeRequest();
}

bool Session::is_backed_up() const {
  constexpr size_t kMaxUnsentWithinLongReply = size_t{256} << 10U;
  return unsent_bytes() >= (long_reply_ != nullptr ? kMaxUnsentWithinLongReply : kMaxUnsentBytes);
}

bool Session::has_room() const {
  if (awaits_memory_) return false;
  if (!takes_input_ || (!queue_.empty() && queue_.back().task.has(kInTurn))) return false;
  if (queued_bytes_ + unsent_bytes() < kMaxStrangersBytes) return true;
  return queued_bytes_ < kMaxQueuedBytes && unsent_bytes() < kMaxUnsentBytes &&
         dialogue_.is_authenticated();
}

size_t Session::bytes() const {
  return input_bytes() + dialogue_.bytes() + queued_bytes_ - running_bytes_ + output_.held_bytes() +
         held_pushes_.size() + unsent_pops_.bytes();
}

}  // namespace kvd::resp
