// Turns the requests of one connection into tasks, in the order of their arrival. It knows what
// they mean for later ones: who the client is, which database it wants, whether MULTI is open,
// and what is watched. It refuses what the client may not do and what is beyond a limit.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "server/resp/session/client.h"
#include "server/resp/session/server_state.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class Dialogue {
 public:
  // Gives the client its id, and lists `session` among those of the server.
  Dialogue(Client client, ServerState& server, Session* session);

  // One task, but for a DEL or EXISTS of more keys than one round takes.
  [[nodiscard]] absl::InlinedVector<Task, 1> Interpret(Words words);

  // Answers a request with `error`, which makes an open MULTI fail.
  [[nodiscard]] Task Refuse(Reply error);

  // Gives a task with kInTurn its reply, and then calls `ended`, never within this call. An EVALSHA
  // that has waited for its script may instead become a task that is still to run.
  void RunInTurn(Task& task, absl::AnyInvocable<void()> ended);

  // Notes what an ended task has written, for WAIT.
  void OnEnded(const Task& task);

  // Drops an open MULTI, what is watched and the subscriptions, and unlists the session.
  void Close();

  [[nodiscard]] const Client& client() const { return client_; }
  [[nodiscard]] bool is_authenticated() const {
    return client_.CallerUnder(backend_.settings()).has_value();
  }

  // The client's last SELECT of another database was refused. Many clients go on after that.
  [[nodiscard]] bool wants_other_database() const { return wants_other_database_; }

  // The client has said QUIT, has guessed too many passwords, or has to reconnect.
  [[nodiscard]] bool is_over() const;

  // The commands of an open MULTI.
  [[nodiscard]] std::optional<size_t> queued() const {
    return multi_ ? std::optional(multi_->calls.size()) : std::nullopt;
  }

  // The memory of an open MULTI, of WATCH and of subscriptions.
  [[nodiscard]] size_t bytes() const {
    return multi_bytes() + watched_bytes_ + client_.subscriptions.bytes;
  }
  [[nodiscard]] size_t multi_bytes() const {
    return multi_ ? multi_->bytes + multi_->script_bytes : 0;
  }

 private:
  friend std::span<const Command> DialogueCommands();

  struct Multi {
    std::vector<Call> calls;
    size_t bytes = 0;
    bool has_failed = false;
    uint32_t database = 0;  // Of the next call.

    // What its EVALSHAs keep alive. That takes memory, but does not count toward the limit.
    absl::flat_hash_set<const ScriptText*> scripts = {};
    size_t script_bytes = 0;

    // EVALSHAs that wait for their script, or were answered with an outage before their turn.
    size_t unresolved = 0;
  };

  [[nodiscard]] ServerContext context() { return {client_, backend_, server_}; }
  [[nodiscard]] bool only_listens() const;
  [[nodiscard]] bool NeedsParts(const Words& words) const;
  [[nodiscard]] Task Select(const Command& command, Words words);
  [[nodiscard]] std::optional<Reply> RefuseCall(const Call& call);
  [[nodiscard]] bool CannotWrite(const Call& call) const;
  void DropTransaction();
  [[nodiscard]] Task InterpretRow(const Command& command, Words words);
  [[nodiscard]] Task InterpretCall(const Command& command, Words words,
                                   const SharedScript& script = nullptr);
  void KeepScript(const Call& call);
  [[nodiscard]] bool MayFetchScript(const std::string& sha1) const;
  [[nodiscard]] Task InterpretCached(const Command& eval, Words words, const SharedScript& script);
  void FetchScript(Task& task, absl::AnyInvocable<void()> ended);
  [[nodiscard]] absl::InlinedVector<Task, 1> InParts(const Command& command, Words words);
  [[nodiscard]] std::optional<Reply> RefuseKeys(std::span<const std::string_view> keys, Flags flags,
                                                std::string_view verb);
  [[nodiscard]] Task Queue(Call call);
  [[nodiscard]] Task Unwatch();
  [[nodiscard]] std::shared_ptr<Watched> TakeWatched();

  Task BeginMulti(Words& words);
  Task Exec(Words& words);
  Task Discard(Words& words);
  Task Watch(Words& words);
  template <bool kMayWrite>
  Task EvalSha(Words& words);
  Task Reset(Words& words);
  Task Quit(Words& words);

  Client client_;
  Backend& backend_;
  ServerState& server_;
  std::optional<gateway::Caller> caller_;  // Of the request that is being interpreted.
  std::optional<Multi> multi_;
  std::shared_ptr<Watched> watched_ = std::make_shared<Watched>();
  size_t watched_bytes_ = 0;
  bool has_refused_watch_ = false;
  bool wants_other_database_ = false;
  bool has_quit_ = false;
};

// The memory that a request takes, as its limit counts it.
[[nodiscard]] size_t BytesOf(const Words& words);

}  // namespace kvd::resp
