// Runs a task that only reads, and whose reply is too long for a round. It freezes the task's keys,
// and then builds and sends the reply in slices, no faster than the client reads them. Its memory
// is that of one slice, which is about 1 MiB or a single element.
//
// Each call first runs for its outline: its reply, with a gap for each SlicedReply(). Then each gap
// is filled slice by slice. Every outline and slice takes passes of its own, as in a round.
//
// RESP cannot take back a reply that has begun. A failure before the first byte is therefore an
// error reply, and one after it ends the connection.
//
// Pure. Threading: confined to the port's thread, but its passes run on a worker thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "common/refusal.h"
#include "server/resp/codec/reply.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/commands/workspace.h"
#include "server/resp/rounds/frozen_keys.h"
#include "server/resp/rounds/round.h"
#include "server/resp/tasks/memory_pool.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class LongReply : public std::enable_shared_from_this<LongReply> {
 public:
  struct Connection {
    Protocol protocol;

    // Takes the next bytes. Nothing further is read until Resume() is called.
    absl::AnyInvocable<void(std::string)> send;

    // The task has its reply, which is empty if all was sent. Otherwise `why_cut_off` says why the
    // reply is incomplete, and the connection must be closed.
    absl::AnyInvocable<void(std::string why_cut_off)> ended;
  };

  // `task` must live until `ended` is called. REQUIRES: task.may_stream().
  LongReply(Round::Context& context, Task& task, Connection connection);

  // Neither of these calls the connection before it returns. While the reply waits for Resume(),
  // only its owner keeps it alive. Also call Resume() when the task is disconnected.
  void Start();
  void Resume();

 private:
  // What a pass has made.
  struct Piece {
    bool is_guess = false;  // It has lacked a key or a page, and does not count.
    std::optional<Reply> error = {};
    std::vector<std::string> encoded = {};  // A slice, or an outline around its gaps.
    std::vector<Workspace::Sliced> gaps = {};
    uint64_t cost = 0;  // The larger of its work and the size of its pages.
  };

  // Calls `step` later, and keeps this object alive until then.
  void After(Duration pause, void (LongReply::*step)());
  [[nodiscard]] FrozenKeys::Done ThenOrRetry(void (LongReply::*then)(), void (LongReply::*again)());

  void Freeze();
  void OnFrozen();
  void BeginPiece();
  void ResetTable();
  void RunPass();
  [[nodiscard]] Piece MakeOutline(Workspace& workspace) const;
  [[nodiscard]] Piece MakeSlice(Workspace& workspace) const;
  void OnPassed();
  [[nodiscard]] bool Hold(uint64_t bytes);
  void Send();
  void Fail(Reply error);
  void End(Reply reply, std::string why_cut_off = {});

  [[nodiscard]] bool is_in_gap() const { return gap_ < outline_.gaps.size(); }
  [[nodiscard]] Ranks slice() const;
  [[nodiscard]] uint64_t slice_bytes() const { return around_.max_work / 64; }

  Round::Context& context_;
  Backend& backend_;
  Task& task_;
  Connection connection_;
  FrozenKeys frozen_;
  std::shared_ptr<const security::Rules> rules_;
  Workspace::Surroundings around_;

  // Where the reply stands.
  size_t call_ = 0;
  Piece outline_;  // Of that call. It has no gaps until it is made.
  size_t gap_ = 0;
  size_t entries_sent_ = 0;  // Of that gap.
  size_t slice_entries_ = 1;
  std::string prefix_;  // Goes out with the next piece.
  bool has_sent_ = false;
  bool is_paused_ = false;

  // Of the piece that is being made.
  std::optional<KeyTable> table_;
  std::optional<Piece> piece_;  // nullopt if the worker has skipped the pass.
  MemoryPool::Share share_;
  Instant begun_at_;
  Instant progressed_at_;  // When the piece was begun, or a read for it has last succeeded.

  // The root of the tree that the last piece has used, which the next one probably needs too.
  std::string_view root_key_;
  Value root_;
};

}  // namespace kvd::resp
