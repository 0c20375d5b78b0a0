// The log writer of a simulated process. The product decides what is written together and in which
// order (server/runtime/log_batch.h); here each step takes a while of the world's time.
//
// Threading: one world, one thread.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/partition/state_machines.h"
#include "server/runtime/log_batch.h"
#include "server/topology/topology.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/life.h"

namespace kvd::simulation {

class LogWriter {
 public:
  using Durable = std::vector<std::pair<GroupId, uint64_t>>;
  struct Callbacks {
    std::function<void(Durable)> on_durable;
    std::function<void()> on_bound;
    std::function<void()> on_topology_stored;
    std::function<void()> on_incarnations_stored;
    std::function<void(const Status&)> on_fatal;
  };

  LogWriter(const Surroundings& around, Life& life, Disk& disk, Callbacks callbacks);

  void Append(std::vector<raft::Write> writes) { Push(std::move(writes)); }
  void Bind(const topology::Binding& binding) { Push(binding); }
  void StoreTopology(const topology::Topology& topology) { Push(topology); }
  void StoreIncarnations(std::string record) {
    Push(runtime::IncarnationsRecord{std::move(record)});
  }
  void Truncate(runtime::LogTruncations truncations) { Push(std::move(truncations)); }

  // What is under way, and what follows, takes this long at least from now on.
  void Stall(Duration time) { stalled_until_ = around_.world.now() + time; }
  void EndStall() { stalled_until_ = {}; }

 private:
  // What a write of the disk does when it begins, and when it is durable.
  struct Step {
    std::function<void()> begin;
    std::function<Status()> end;
  };

  void Push(runtime::LogJob job);
  void TakeJobs();
  void Next();
  void Finish(const std::function<Status()>& end);
  [[nodiscard]] Status Sync();
  [[nodiscard]] Duration DrawTime();

  [[nodiscard]] Step StepOf(const topology::Binding& binding);
  [[nodiscard]] Step KeepStep(storage::KeptRecord which, const std::string& record,
                              const std::function<void()>& on_stored);
  [[nodiscard]] Step StepOf(const topology::Topology& topology);
  [[nodiscard]] Step StepOf(const runtime::IncarnationsRecord& incarnations);
  [[nodiscard]] Step StepOf(const runtime::LogTruncations& truncations);
  [[nodiscard]] Step StepOf(const std::function<void()>& done);
  [[nodiscard]] Step StepOf(runtime::LogAppend append);

  const Surroundings& around_;
  Life& life_;
  Disk& disk_;
  const Callbacks callbacks_;
  std::vector<runtime::LogJob> jobs_;
  std::deque<Step> steps_;
  bool busy_ = false;
  Duration stalled_until_{};
};

}  // namespace kvd::simulation
