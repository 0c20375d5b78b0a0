// Decides which tasks share a Round. Of many rounds that read and write the same key at once, only
// one would commit, and transactions that overwrite it would take two commits each. So at this node
// only one of them uses a key at a time. The others wait in their order, and those that are linked
// by keys then go into one round.
//
// Nodes take turns by reservations, for as long as their rounds meet other writers.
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

#include "absl/container/flat_hash_set.h"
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
  // If the group links several batches, the first takes over the groups of the others.
  [[nodiscard]] std::optional<Batch*> FindBatch(const Group& group,
                                                std::span<const std::string_view> keys,
                                                Takers& takers) const;
  static void Merge(Batch& from, Batch& to, Takers& takers);
  void Start(Batch batch);
  void OnRoundEnded(const std::vector<std::string>& keys, const Round::Report& report);

  Backend& backend_;
  MemoryPool& reply_memory_;
  std::vector<Group> waiting_;
  absl::flat_hash_set<std::string> in_use_;
  absl::flat_hash_set<uint64_t> hot_;  // The hashes of keys whose last round was contended.
  bool will_dispatch_ = false;
  uint64_t conflicts_ = 0;
};

}  // namespace kvd::resp
