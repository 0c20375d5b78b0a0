// The log writer of a simulated process. The product decides what is written together, in which
// order, and what is reported (server/driver/log_batch.h). Here each step takes simulated time.
//
// Threading: one world, one thread.
#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "server/driver/log_batch.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/life.h"

namespace kvd::simulation {

class LogWriter {
 public:
  struct Callbacks {
    std::function<void(const driver::Reports&)> on_done;
    std::function<void(const Status&)> on_fatal;
  };

  LogWriter(const Surroundings& around, Life& life, Disk& disk, Callbacks callbacks);

  void Write(driver::LogJob job);

  // The step in progress, and those that follow, end no sooner than after `time`.
  void Stall(Duration time) { stalled_until_ = around_.world.now() + time; }
  void EndStall() { stalled_until_ = {}; }

 private:
  void Next();
  void Finish();
  void Begin(driver::LogStep& step);
  void BeginAppend(driver::LogAppend& append);
  [[nodiscard]] Status End(const driver::LogStep& step);
  [[nodiscard]] bool ReportsEarly(const driver::LogStep& step) const;
  [[nodiscard]] Duration DrawTime();

  const Surroundings& around_;
  Life& life_;
  Disk& disk_;
  const Callbacks callbacks_;
  std::vector<driver::LogJob> jobs_;
  std::deque<driver::LogStep> steps_;  // The first is in progress.
  Duration stalled_until_{};
};

}  // namespace kvd::simulation
