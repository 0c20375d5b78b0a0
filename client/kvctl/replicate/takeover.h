// The first start of a copy overwrites or deletes the keys that the target has. This finds out what
// is at stake, and whether the two clusters may have been exchanged.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>

#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"

namespace kvd::kvctl {

// REQUIRES, for all functions: the monitor has identified the two clusters.

// The keys of both are counted only if the target has some.
Result<Impact> ImpactOfTakeover(CopyMonitor& monitor, const CommandLine& line,
                                const std::string& prefix);

// Fails unless the source was promoted from the target, and later than the target from the source.
Result<> CheckFailback(CopyMonitor& monitor, const std::string& prefix);

// If the target was promoted from the source: when that copy was last complete, or 0 if unknown.
Result<std::optional<UnixMillis>> PromotionOfTarget(CopyMonitor& monitor,
                                                    const std::string& prefix);

}  // namespace kvd::kvctl
