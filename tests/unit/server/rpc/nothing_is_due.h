// For an event loop that serves no node.
#pragma once

#include "server/runtime/round_runner.h"

namespace kvd::rpc {

class NothingIsDue final : public runtime::RoundRunner {
 public:
  [[nodiscard]] Instant SleepUntil() override { return Instant::max(); }
  void RoundIfDue() override {}
  void StartWatching(std::function<void()> /*wake*/) override {}
  [[nodiscard]] bool IsBusy() const override { return false; }
  [[nodiscard]] bool Gather() override { return false; }
  void RoundOfGathered() override {}
  void StopWatching() override {}
};

}  // namespace kvd::rpc
