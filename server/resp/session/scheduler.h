// Decides which tasks share a Round. Of many rounds that read and write the same key at once, only
// one would commit. So at this node only one of them uses a key at a time. The others wait in their
// order, and those that are linked by keys then go into one round.
//
// Between nodes, the key's owner would win every race. A key that is in demand is therefore left
// alone now and then.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/lookup_map.h"
#include "server/resp/session/backend.h"
#include "server/resp/session/round.h"
#include "server/resp/session/task.h"

namespace kvd::resp {

class Scheduler {
 public:
  // Tasks of one connection, with at most node::kMaxItems keys. See Round for when they have ended.
  struct Group {
    std::vector<Task*> tasks;
    absl::AnyInvocable<void()> ended;
  };

  Scheduler(Backend& backend, MemoryPool& reply_memory)
      : backend_(backend), reply_memory_(reply_memory) {}

  void Run(Group group);

  // How many attempts to commit have found a key changed.
  [[nodiscard]] uint64_t conflicts() const { return conflicts_; }

 private:
  struct Batch {
    std::vector<Group> groups = {};
    size_t keys = 0;  // With repetitions.
  };

  // The batch that has each key; nullptr: a group waits for it.
  using Takers = LookupMap<std::string_view, Batch*>;

  void DispatchSoon();
  void Dispatch();

  // The batch that the group has to join, or nullptr for a new one. nullopt: it has to wait.
  [[nodiscard]] std::optional<Batch*> FindBatch(const Group& group,
                                                std::span<const std::string_view> keys,
                                                const Takers& takers);
  void Start(Batch batch);
  void OnRoundEnded(std::vector<std::string> keys, const Round::Report& report);

  Backend& backend_;
  MemoryPool& reply_memory_;
  std::vector<Group> waiting_;
  LookupMap<std::string, bool> in_use_;  // Whether a group waits for the key.
  bool will_dispatch_ = false;
  uint64_t conflicts_ = 0;
};

}  // namespace kvd::resp
