// The first start of a copy overwrites or deletes the keys that the target has. This finds out what
// is at stake, and whether the two clusters may have been exchanged.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>

#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"

namespace kvd::kvctl {

// These options override the doubts SOURCE_SMALLER and TARGET_PROMOTED.
inline constexpr OptionSpec kDeleteTargetKeys{.name = "delete-target-keys",
                                              .text = "copy from an empty or far smaller source"};
inline constexpr OptionSpec kEraseTargetWrites{.name = "erase-target-writes",
                                               .text = "copy to a target that was promoted"};

// Whether the command line asks for a standby, by an option or by default.
[[nodiscard]] bool AsksForStandby(const CommandLine& line);

// REQUIRES, for all functions below: the monitor has identified the two clusters.

// The keys of both clusters are counted only if the target has some. At a first start, an empty
// source is a doubt however few keys the target has. Later, it may just have deleted its last keys.
Result<Impact> ImpactOfTakeover(CopyMonitor& monitor, const CommandLine& line,
                                const std::string& prefix, bool is_first_start);

// Fails unless the source was promoted from the target, and later than the target from the source.
Result<> CheckFailback(CopyMonitor& monitor, const std::string& prefix);

// If the target was promoted from the source: when that copy was last complete, or 0 if unknown.
Result<std::optional<UnixMillis>> PromotionOfTarget(CopyMonitor& monitor,
                                                    const std::string& prefix);

}  // namespace kvd::kvctl
