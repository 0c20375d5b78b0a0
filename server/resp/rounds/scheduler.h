// Decides which tasks share a Round. Of many rounds that read and write the same key at once, only
// one would commit, and transactions that overwrite it would take two commits each. So at this node
// only one of them uses a key at a time. The others wait in their order, and those that are linked
// by keys then go into one round. That round also claims the waiters of its keys.
//
// Nodes take turns by reservations, for as long as their rounds meet other writers.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "common/lookup_map.h"
#include "server/resp/rounds/group_commit.h"
#include "server/resp/rounds/round.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class Scheduler {
 public:
  // Tasks of one connection, with at most node::kMaxItems keys unless it is one task. Only the last
  // may block. See Round for when they have ended.
  struct Group {
    std::vector<Task*> tasks;
    absl::AnyInvocable<void()> ended;
    size_t bulk_keys = 0;  // Run() sets it, for the group commit.
  };

  Scheduler(Backend& backend, MemoryPool& memory, Broker& broker)
      : notes_(backend),
        put_backs_(backend, notes_,
                   [this](Task& task, absl::AnyInvocable<void()> ended) {
                     Run({{&task}, std::move(ended)});
                   }),
        settler_(backend, notes_, put_backs_),
        context_{backend, memory, broker, notes_, settler_},
        waiters_(backend, [this](const std::string& key) { Wake(key); }) {}

  void Run(Group group);

  // Whether a popped element would be at risk if the node stopped now.
  [[nodiscard]] bool has_open_pops() const { return !settler_.empty() || !put_backs_.empty(); }

  // Logs and counts these pops. REQUIRES: the backend runs no more callbacks.
  void Stop() {
    settler_.Stop();
    put_backs_.Stop();
  }

  [[nodiscard]] PopNotes& notes() { return notes_; }
  [[nodiscard]] PutBacks& put_backs() { return put_backs_; }
  [[nodiscard]] Settler& settler() { return settler_; }
  [[nodiscard]] Round::Context& context() { return context_; }
  [[nodiscard]] Waiters& waiters() { return waiters_; }
  [[nodiscard]] const Waiters& waiters() const { return waiters_; }
  void SetHeldByClients(uint64_t bytes) { context_.held_by_clients = bytes; }
  [[nodiscard]] const Round::Counts& counts() const { return context_.counts; }

 private:
  struct Batch {
    std::vector<Group> groups = {};
    size_t keys = 0;         // With repetitions.
    bool is_shared = false;  // By the group commit.

    [[nodiscard]] bool HasRoomFor(size_t more) const {
      return !groups.empty() && keys + more <= node::kMaxItems;
    }
  };

  struct Running {
    std::vector<Group> groups;
    std::vector<std::string> keys = {};  // Its part of `in_use_`.
    Waiters::Claim claim = {};
    Instant began = {};
    bool is_shared = false;  // By the group commit.
  };

  // The batch that has each key; nullptr: a group waits for it.
  using Takers = LookupMap<std::string_view, Batch*>;

  [[nodiscard]] bool NeedsTurn(const Group& group) const;
  [[nodiscard]] bool MayShare(const Group& group) const;
  void Wake(const std::string& key);
  void Sweep(std::string_view key, bool runs_alone = false);
  void DispatchSoon();
  void DispatchAfter(Duration pause);
  void Dispatch();
  [[nodiscard]] std::deque<Batch> TakeBatches();

  // The batch that the group has to join, or nullptr for a new one. nullopt: it has to wait.
  // If the group links several batches, the first takes over the groups of the others. Only a group
  // that `shares` joins a shared batch, and shared batches merge only with each other.
  [[nodiscard]] std::optional<Batch*> FindBatch(const Group& group, bool shares,
                                                std::span<const std::string_view> keys,
                                                Takers& takers) const;
  static void Merge(Batch& from, Batch& to, Takers& takers);
  void Start(std::unique_ptr<Running> running);
  bool Occupy(std::string_view key, Running& running);
  void MarkDelayed(const Running& running);
  void TellGroupCommit(const Running& running, const Round::Report& report);
  void OnRoundEnded(Running& running, const Round::Report& report);

  PopNotes notes_;
  PutBacks put_backs_;
  Settler settler_;
  Round::Context context_;
  Waiters waiters_;
  std::vector<Group> waiting_;
  absl::flat_hash_map<std::string, const Running*> in_use_;
  absl::flat_hash_set<uint64_t> hot_;  // The hashes of keys whose last round was contended.
  absl::flat_hash_set<std::string> sweeping_;
  GroupCommit group_commit_;
  bool will_dispatch_ = false;
};

}  // namespace kvd::resp
