// Clients that watch through all faults. They read at their own pace, fall asleep, and resume at
// any node. At the end each must catch up, be sent only what watch_history.h allows, and know the
// keys as the committed logs have them. Atomic ones must also keep whole_updates.h.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "server/node/core/watch.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/rules/whole_updates.h"
#include "tests/support/watch_history.h"

namespace kvd::simulation {

class Watchers {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Watchers(const Surroundings& around, Machines& machines, uint64_t seed);

  // No-op unless Swarm::watches is set.
  void Start();

  // Lets all watchers catch up, ends them, and judges them. REQUIRES: nothing is written any more.
  void Finish();

  [[nodiscard]] uint32_t events() const { return events_; }
  [[nodiscard]] uint32_t states() const { return states_; }

 private:
  struct Client {
    node::WatchRequest request;
    bool is_slow = false;
    std::string token_before = {};
    std::vector<testing::SeenUpdate> seen = {};
    WholeUpdates states = {};  // If it is atomic.
    std::string refusal = {};  // The last one.

    // The present call. `calls` counts them, so that a timer can tell that its call is over.
    uint64_t calls = 0;
    Machine* at = nullptr;  // Null between calls.
    node::WatchId id = {};
    std::map<PartitionId, Index> committed = {};  // When the call began.
    Truth::Step began = 0;
    bool has_caught_up = false;
    std::vector<std::shared_ptr<const node::WatchPage>> unfinished =
        {};  // Of an update with `more`.
  };

  void WatchEventLogs();
  [[nodiscard]] node::WatchRequest DrawRequest();
  void MakeAtomic(node::WatchRequest& request);
  [[nodiscard]] Duration DrawPause(const Client& client);
  void Call(Client& client);
  void CallLater(Client& client);
  void Close(Client& client);
  void OnUpdate(Client& client, const std::optional<node::WatchUpdate>& update);
  void Record(Client& client, const node::WatchUpdate& update);
  void RecordPart(Client& client, const node::WatchUpdate& part);
  void Judge(const Client& client);

  const Surroundings& around_;
  Machines& machines_;
  Random random_;
  std::deque<Client> clients_;
  uint32_t events_ = 0;
  uint32_t states_ = 0;
  bool is_finishing_ = false;
  bool is_over_ = false;
};

}  // namespace kvd::simulation
