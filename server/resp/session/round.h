// Makes tasks take effect at one moment, in their order. It reads their keys, runs them on a
// Workspace, and commits the changes on the condition that nothing that it read has changed.
// Otherwise it begins again, and reserves the keys as it reads them. Tasks that only overwrite need
// no read, and those that only read need no commit.
//
// When it has ended, a task has its reply, or has not taken effect and is to be run again: because
// the round was large enough, or was refused for what may be the fault of another task.
//
// Pure. Threading: confined to the port's thread. It keeps itself alive until it has ended.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/session/backend.h"
#include "server/resp/session/task.h"

namespace kvd::resp {

class Round : public std::enable_shared_from_this<Round> {
 public:
  // For how long it begins again after conflicts and while the node is overloaded.
  static constexpr Duration kPatience = std::chrono::seconds(10);

  // No further task is run after this much work, so that other connections get their turn.
  static constexpr uint64_t kEnoughWork = uint64_t{2} << 20U;

  struct Report {
    uint32_t conflicts = 0;
    bool is_contended = false;  // Other writers wanted its keys, so the next round should reserve.
  };
  using Ended = absl::AnyInvocable<void(const Report&)>;

  // The tasks must live until `ended` is called, which is never within this call. `is_hot`: the
  // first read reserves already.
  static void Start(Backend& backend, MemoryPool& memory, std::vector<Task*> tasks, bool is_hot,
                    Ended ended);

  Round(Backend& backend, MemoryPool& memory, std::vector<Task*> tasks, Ended ended);

 private:
  void Ask(node::Operation operation, void (Round::*then)(node::Result));

  // Increments of one key need no read: the owner adds their sum.
  [[nodiscard]] std::optional<int64_t> SumOfSteps() const;
  void OnAdded(node::Result result);

  void Read();
  void OnRead(node::Result result);
  void Compute(Workspace& workspace);
  void AwaitMemory(uint64_t bytes);
  void OnCommitted(node::Result result);
  void OnRefused(const Refusal& refusal);
  [[nodiscard]] bool TryAgainAfter(Duration pause);
  void Release();
  void End();

  Backend& backend_;
  MemoryPool& memory_;
  MemoryPool::Share share_;  // For `replies_`, if they are large.
  const std::vector<Task*> tasks_;
  Ended ended_;
  const Instant give_up_at_;
  Instant attempt_began_;
  std::vector<std::string_view> reads_;
  std::vector<Reply> replies_;  // Of the first tasks. They count only when the round ends.
  bool reserves_ = false;
  node::Age reservation_;
  size_t committed_reads_ = 0;  // How many of `reads_` the last commit has named.
  Report report_;
};

}  // namespace kvd::resp
