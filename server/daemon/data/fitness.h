// Whether the machine suits kvd. Soon after the start the log warns of what would later look like
// unexplained slowness or lost data.
//
// Threading: values.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/durations.h"
#include "common/log.h"

namespace kvd::daemon {

// nullopt, here and below: nothing is wrong. Takes some ten microseconds where that is so.
[[nodiscard]] std::optional<LogLine> ExamineClock(const Clock& clock);

// `look`: what it costs to read the clock, which every round does; `today`: what lines of the log
// are stamped with, and certificates are judged by.
[[nodiscard]] std::optional<LogLine> JudgeClock(Duration look,
                                                std::chrono::system_clock::time_point today);

// Whether what is written to `folder` outlives the machine's next start, unless it is among the
// temporary files.
[[nodiscard]] std::optional<LogLine> ExamineFolder(const std::string& folder);

// How many batches of the log it takes to judge the disk.
inline constexpr uint64_t kEnoughSyncs = 20;

// `syncs`: how long the first ones took. REQUIRES: there is one.
[[nodiscard]] std::optional<LogLine> JudgeDisk(const Durations& syncs);

}  // namespace kvd::daemon
