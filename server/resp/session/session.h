// One connection, from the bytes that arrive to those that are to be sent. It decides when each
// task begins, and writes the replies in the order of the requests.
//
// In the order `strict`, the tasks that have arrived and not begun go into one round, and later
// ones wait for it. Nobody can then see them take effect in another order. In the order `per_key`
// each task has its own round, and waits only for earlier ones that share a key with it. One that
// is kOpenEnded shares a key with all.
//
// After an unknown outcome no further task begins, because it could overtake that write.
//
// Pure. Threading: confined to the port's thread. Its running tasks keep it alive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/codec/output_buffer.h"
#include "server/resp/codec/request_parser.h"
#include "server/resp/rounds/long_reply.h"
#include "server/resp/rounds/scheduler.h"
#include "server/resp/session/accounting.h"
#include "server/resp/session/cursors.h"
#include "server/resp/session/dialogue.h"
#include "server/resp/session/key_counter.h"
#include "server/resp/session/listing_turns.h"
#include "server/resp/session/pipeline_refusal.h"
#include "server/resp/session/unsent_pops.h"
#include "server/resp/session/upload_pace.h"

namespace kvd::resp {

// What all sessions of a node share.
struct Commons {
  Backend& backend;
  ServerState server{backend};
  MemoryPool walk_memory{backend};     // What KEYS and its kin have found so far.
  MemoryPool reply_memory{backend};    // What rounds hold while they wait.
  MemoryPool request_memory{backend};  // Large requests, from their first bytes to their end.
  MemoryPool slow_request_memory{backend, 3};  // The same for those that arrive slowly.
  uint64_t running_bytes = 0;  // The requests of running tasks, also of closed connections.
  Scheduler scheduler{backend, reply_memory, server.broker};
  Cursors cursors = {};
  KeyCounter key_counter{backend};
  ListingTurns listing_turns{backend};
  std::optional<Accounting> accounting = {};  // nullopt: clients are not charged.
};

class Session : public std::enable_shared_from_this<Session> {
 public:
  // No task begins while this much is unsent. Clients may send a long pipeline before they read.
  static constexpr size_t kMaxUnsentBytes = size_t{32} << 20U;

  // `on_change` is called when Advance() has something to do. Other sessions can reach
  // this one until Close().
  Session(Client client, Commons& commons, std::function<void()> on_change)
      : commons_(commons),
        dialogue_(std::move(client), commons.server, this),
        on_change_(std::move(on_change)) {}

  // REQUIRES: wants_input().
  void OnInput(std::string_view bytes);

  // No more requests are taken. Those that were taken are still answered, up to the first blocking
  // command that is not in a commit yet.
  void EndInput();

  // As EndInput(), for a connection that the port is not serving at the moment.
  void SendAway() {
    EndInput();
    on_change_();
  }

  // The client has closed the connection, or its own direction of it.
  void OnClientLeft() {
    OnClientHungUp();
    EndInput();
  }

  // As OnClientLeft(), but requests that it has sent before are still to come. It applies to those
  // that were taken, so call it before each Advance().
  void OnClientHungUp();

  // As OnClientLeft(), but the client has given up: no further task begins, and a running one
  // writes only if its commit is sent already.
  void Withdraw();

  // Answers a parked command with `reply`, unless a round serves it first. False if there is none.
  bool Unblock(std::optional<Reply> reply);
  [[nodiscard]] bool is_blocked() const { return parked_ != nullptr; }

  // Writes the replies that are due, and begins the tasks that may.
  void Advance();

  // Sends what no request has asked for, behind the replies that are due.
  void Push(const Reply& push);

  // Asks the port to close the connection at once. `why` is for the log.
  void Drop(std::string why);

  // Call it regularly. A client that has stopped within a large request first counts as slow, and
  // is later dropped if others wait for its memory.
  void DropIfStalled();

  // The connection is gone. Frees all but the running tasks, which go on. Only a walk whose
  // task writes nothing is cancelled.
  void Close();

  // The next bytes to send. More may follow them.
  [[nodiscard]] std::string_view unsent() const { return output_.front(); }
  [[nodiscard]] size_t unsent_bytes() const { return output_.unsent_bytes(); }
  [[nodiscard]] size_t unread_bytes() const { return unsent_bytes() + held_pushes_.size(); }

  // Whether it goes on only once the client has read more.
  [[nodiscard]] bool is_backed_up() const;
  [[nodiscard]] bool has_unsent_pops() const { return !unsent_pops_.empty(); }

  // The part of unsent() that may be sent now. Send it at once, and then call OnSent().
  [[nodiscard]] std::string_view BeginSend() {
    return unsent().substr(0, unsent_pops_.BeforeSend(unsent().size()));
  }
  void OnSent(size_t bytes) {
    output_.Consume(bytes);
    unsent_pops_.OnSent(bytes);
  }

  [[nodiscard]] bool wants_input() const { return has_room() && unparsed_.empty(); }
  [[nodiscard]] bool is_over() const { return !takes_input_ && queue_.empty() && unsent().empty(); }
  [[nodiscard]] size_t bytes() const;  // The memory that Close() would free.
  [[nodiscard]] size_t input_bytes() const { return unparsed_.size() + parser_.bytes(); }
  [[nodiscard]] size_t queued_bytes() const { return queued_bytes_; }
  [[nodiscard]] const Dialogue& dialogue() const { return dialogue_; }
  [[nodiscard]] bool spoke_http() const { return spoke_http_; }
  [[nodiscard]] const std::string& why_dropped() const { return why_dropped_; }

 private:
  // When the client has closed its side, counted from its last request.
  enum class HangUp : uint8_t { kNone, kPrompt, kAfterWaiting };

  struct Entry {
    Task task;
    Protocol protocol = Protocol::kResp2;
    size_t bytes = 0;
    bool is_running = false;
    bool is_recorded = false;
    bool is_safe_to_retry = false;              // MakeRetrySafe() has seen its reply.
    std::optional<Accounting::Turn> turn = {};  // Of the running group that it is the first of.
  };

  [[nodiscard]] bool has_room() const;
  void Parse(std::string_view bytes);
  void OnMalformed(const RequestParser::Malformed& malformed);
  void HoldLargeRequest();
  void MoveRequestIfSlow();
  void OnRequest(Words words);
  [[nodiscard]] bool HasPoppedForNobody(const Task& task) const;
  void WriteReplies();
  [[nodiscard]] bool MakeRetrySafe();
  void RewordBeforeWrites(bool may_write_later);
  [[nodiscard]] std::optional<Reply> Join(Task& task);
  void BeginInStrictOrder();
  void BeginByKey();
  void Begin(std::vector<Entry*> entries);
  void BeginLongReply(Entry& entry, absl::AnyInvocable<void()> ended);
  void RunAfterWalks(Scheduler::Group group);
  void RunWithinShare(Entry& first, Scheduler::Group group);
  void Record(Entry& entry);
  void NoteDuration(const Task& task, Instant now);
  void MarkRunning(Entry& entry);
  void OnEnded(const std::vector<Entry*>& entries);
  void Halt();
  [[nodiscard]] std::unique_ptr<Blocking> NewBlocking();
  void Park(Entry& entry);
  void PutBackQueued();

  Commons& commons_;
  std::string unparsed_;
  RequestParser parser_;
  Dialogue dialogue_;
  const std::function<void()> on_change_;
  std::deque<Entry> queue_;
  size_t queued_bytes_ = 0;
  size_t running_bytes_ = 0;    // A part of `queued_bytes_`.
  size_t running_ = 0;          // Rounds, walks and `parked_`.
  std::optional<Reply> parts_;  // What the parts of a command have answered so far.
  UploadPace upload_pace_;
  MemoryPool* request_pool_ = &commons_.request_memory;  // The one that has `request_share_`.
  MemoryPool::Share request_share_;
  Instant progressed_at_ = {};  // When `request_share_` has last grown, or a task was seen running.
  bool awaits_memory_ = false;
  OutputBuffer output_;
  std::shared_ptr<LongReply> long_reply_;  // Of the first task, while that is being sent.
  std::string held_pushes_;                // Encoded. They follow `long_reply_`.
  UnsentPops unsent_pops_{commons_.scheduler.notes()};
  PipelineRefusal refusal_;
  const Task* parked_ = nullptr;
  Instant unparked_at_ = Instant::min();
  HangUp hang_up_ = HangUp::kNone;
  bool may_block_ = true;
  std::string why_dropped_;
  bool is_closed_ = false;
  bool takes_input_ = true;
  bool is_halted_ = false;
  bool spoke_http_ = false;
};

}  // namespace kvd::resp
