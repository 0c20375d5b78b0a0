// Notices that the target's clock is ahead of the source's. Expiry times are copied as absolute
// times, so keys then expire early in the target, or at once.
//
// Copying goes on, because stopping would withhold all other keys too. But such a copy is not
// called complete.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/target_writer.h"
#include "common/clock.h"

namespace kvd::kvctl {

class ClockCheck {
 public:
  explicit ClockCheck(CopyMonitor& monitor) : monitor_(monitor) {}

  // Warns when the target is first found to be ahead. `time` must be fresh.
  void OnTargetTime(UnixMillis time);

  void OnWrite(const KeyChanges& changes);

  // Looks for the keys that must outlive their write. Only this shows a single partition that is
  // ahead, as it stays after its nodes' clocks were corrected.
  Result<> ReadBack(const KeyChanges& written);

  [[nodiscard]] bool has_lost() const { return first_lost_.has_value(); }

  // Fails with CLOCKS_APART if a key was written that had expired in the target alone.
  [[nodiscard]] Result<> CheckNoneLost() const;

 private:
  // Zero if the target is not ahead by more than the tolerance.
  [[nodiscard]] Duration LeadOf(UnixMillis target_time) const;

  CopyMonitor& monitor_;
  Duration lead_{};
  std::optional<std::string> first_lost_;  // A key.
};

}  // namespace kvd::kvctl
