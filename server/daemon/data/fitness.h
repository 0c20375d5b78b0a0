// Checks whether the machine suits kvd. Soon after the start, the log warns of conditions that
// would later look like unexplained slowness or lost data. Each check returns a warning or nullopt.
//
// Threading: no shared state.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/durations.h"
#include "common/log.h"

namespace kvd::daemon {

// Measures the clock and calls CheckClock(). Takes about 10 microseconds with a fast clock.
[[nodiscard]] std::optional<LogLine> ExamineClock(const Clock& clock);

// Warns if the clock, which is read for every batch of events, is slow to read: one reading takes
// `look`. Also warns if the wall clock time `today` is before kvd's first release, because logs and
// certificate checks rely on it.
[[nodiscard]] std::optional<LogLine> CheckClock(Duration look,
                                                std::chrono::system_clock::time_point today);

// Warns if `folder` is on a file system in memory, unless it is in the temporary directory.
[[nodiscard]] std::optional<LogLine> ExamineFolder(const std::string& folder);

// The number of log syncs to observe before calling CheckDiskSpeed().
inline constexpr uint64_t kEnoughSyncs = 20;

// Warns if most of the first log syncs were slow. REQUIRES: `syncs` is not empty.
[[nodiscard]] std::optional<LogLine> CheckDiskSpeed(const Durations& syncs);

}  // namespace kvd::daemon
