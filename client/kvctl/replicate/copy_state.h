// What `replicate` must know to go on after a crash, and its form in the state file.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/kvctl/cli/result.h"
#include "common/clock.h"
#include "common/uuid.h"

namespace kvd::kvctl {

struct CopyState {
  Uuid source{};
  Uuid target{};
  std::string prefix{};
  std::string token{};         // The target has all events up to this token. Empty: none yet.
  UnixMillis as_of_ms = 0;     // The source's time at `token`. 0: the copy is not complete.
  bool needs_sweep = true;     // The target may have keys whose deletion no event will report.
  bool needs_repair = false;   // The target may lack changes from before `token`.
  std::string target_token{};  // The mark behind the writes up to `token` (target_history.h).
  uint64_t copy_id = 0;        // Of its standby (common/standby.h). 0: the target is none.
  std::string undo_record{};   // The path of its record, as long as it saves what it displaces.

  friend bool operator==(const CopyState&, const CopyState&) = default;
};

[[nodiscard]] std::string CopyStateText(const CopyState& state);

// Returns nullopt unless CopyStateText() of this or an earlier release has made `text`.
[[nodiscard]] std::optional<CopyState> ParseCopyState(std::string_view text);

// Fails unless `found` is the cluster that the state file names. `side` is "the source" or "the
// target".
Result<> CheckSameCluster(std::string_view side, const Uuid& known, const Uuid& found,
                          const std::string& state_file);

// Says what to do if `failure` is WRONG_CLUSTER, HISTORY_LOST of the source, or bars the copy.
// Others stay.
[[nodiscard]] Failure ExplainStop(Failure failure, const CopyState& state,
                                  const std::string& state_file);

}  // namespace kvd::kvctl
