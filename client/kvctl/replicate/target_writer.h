// Writes changes to the target of a copy, and waits through its outages.
//
// A write of unknown outcome is repeated under its request id until the outcome is known. It can
// therefore not be applied after a later write of the same key.
//
// Threading: confined to the main thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_claim.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct KeyChange {
  std::optional<std::string> value{};  // nullopt: delete the key.
  UnixMillis expires_at_ms = 0;        // 0: the key does not expire.
  bool has_parts = false;              // The key is a large collection, and `value` is empty.
};

// One change per key, so that their order does not matter.
using KeyChanges = std::map<std::string, KeyChange>;

// The error of a write to the target, as the user gets it.
[[nodiscard]] client::Error WithKeyAndAdvice(client::Error error, const std::string& key);

// Fails if the target's feature level is too low for `value`, which may be a root.
Result<> CheckTargetLevel(CopyMonitor& monitor, const std::string& key, const std::string& value);

// Returns when all changes without parts are applied. Fails if a write is refused for good; no key
// is ever skipped.
Result<> WriteToTarget(CopyMonitor& monitor, UndoRecorder& recorder, CopyClaimKeeper& claim,
                       const KeyChanges& changes);

}  // namespace kvd::kvctl
