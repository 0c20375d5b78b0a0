// Decides which tasks share a Round. Of many rounds that read and write the same key at once, only
// one would commit. So those of this node wait in a lane for that key, and all that have gathered
// there go into its next round.
//
// Between nodes, the key's owner would win every race. A busy lane therefore rests now and then.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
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

  explicit Scheduler(Backend& backend) : backend_(backend) {}

  void Run(Group group);

  // How many attempts to commit have found a key changed.
  [[nodiscard]] uint64_t conflicts() const { return conflicts_; }

 private:
  struct Lane {
    std::deque<Group> waiting;
    uint32_t wins = 0;
  };

  void RunNext(const std::string& key);
  void OnRoundEnded(const std::string& key, const Round::Report& report);

  Backend& backend_;
  LookupMap<std::string, Lane> lanes_;  // Those that run a round, or rest.
  uint64_t conflicts_ = 0;
};

}  // namespace kvd::resp
