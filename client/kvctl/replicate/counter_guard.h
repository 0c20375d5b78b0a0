// Keeps the counters of event logs true in a target that gets changes as they come. The order of
// log_order.h is not enough there, because a counter can arrive long before its events: a watch
// that restarts, and a repair, go through the keys in their order. A copy that repeats changes
// after a crash can also bring a counter that is older than the target's.
//
// The guard holds no state, so the process may still be killed at any moment. It relies on the
// target having all events up to its own counter, as far as the source has them.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/key_change.h"
#include "common/key_range.h"

namespace kvd::kvctl {

class CounterGuard {
 public:
  using Writer = std::function<Result<>(const KeyChanges&)>;

  CounterGuard(CopyMonitor& monitor, Writer write) : monitor_(monitor), write_(std::move(write)) {}

  // Call this before `changes` are written. It copies the events that their counters need, and that
  // neither they nor the target have. It removes a counter that would take the target's log back,
  // unless the source's log has gone back too.
  //
  // `may_lack_events` says that the changes were read from the stored state. Only then can a
  // counter come without any of its events.
  Result<> Prepare(KeyChanges& changes, bool may_lack_events);

 private:
  Result<std::vector<std::string>> FindCounters(const KeyChanges& changes, bool may_lack_events);
  Result<std::vector<client::GetAnswer>> ReadKeys(CopySide& side,
                                                  const std::vector<std::string>& keys);
  Result<client::ScanPage> ReadPage(CopySide& side, const std::string& log, const KeyRange& range,
                                    client::ScanOptions& options);
  Result<uint64_t> FirstMissingInTarget(const std::string& log, uint64_t first, uint64_t last);
  Result<> CopyEvents(const std::string& log, uint64_t first, uint64_t last);

  CopyMonitor& monitor_;
  const Writer write_;
};

}  // namespace kvd::kvctl
