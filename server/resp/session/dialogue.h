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

#include "absl/container/inlined_vector.h"
#include "server/resp/session/client.h"
#include "server/resp/session/task.h"

namespace kvd::resp {

class Dialogue {
 public:
  // The limit of a request, and of all that a MULTI has queued.
  static constexpr size_t kMaxRequestBytes = size_t{8} << 20U;

  Dialogue(Client client, Backend& backend, ScriptCache& scripts)
      : client_(std::move(client)), backend_(backend), scripts_(scripts) {}

  // One task, but for a DEL or EXISTS of more keys than one round takes.
  [[nodiscard]] absl::InlinedVector<Task, 1> Interpret(Words words);

  // Drops an open MULTI and what is watched.
  void DropTransaction();

  [[nodiscard]] const Client& client() const { return client_; }
  [[nodiscard]] bool is_authenticated() const {
    return client_.CallerUnder(backend_.settings()).has_value();
  }

  // The client's last SELECT named another database than 0. Many clients go on after its refusal.
  [[nodiscard]] bool wants_other_database() const { return wants_other_database_; }

  // The client has said QUIT, or has guessed too many passwords.
  [[nodiscard]] bool is_over() const;

  // The memory of an open MULTI and of WATCH.
  [[nodiscard]] size_t bytes() const { return (multi_ ? multi_->bytes : 0) + watched_bytes_; }

 private:
  friend std::span<const Command> DialogueCommands();

  struct Multi {
    std::vector<Call> calls;
    size_t bytes = 0;
    bool has_failed = false;
  };

  void NoteSelect(const Words& words);
  [[nodiscard]] Task InterpretRow(const Command& command, Words words);
  [[nodiscard]] Task InterpretCall(const Command& command, Words words);
  [[nodiscard]] absl::InlinedVector<Task, 1> InParts(const Command& command, Words words);
  [[nodiscard]] std::optional<Reply> RefuseKeys(std::span<const std::string_view> keys, Flags flags,
                                                std::string_view verb);
  [[nodiscard]] Task Queue(Call call);
  [[nodiscard]] Task Unwatch();
  [[nodiscard]] Task Refuse(Reply error);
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
  ScriptCache& scripts_;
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
