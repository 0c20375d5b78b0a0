// Writes changes to the target of a copy, and waits through its outages.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_claim.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/key_change.h"
#include "client/watch.h"
#include "common/clock.h"

namespace kvd::kvctl {

// Each write to the target takes a round trip and an fsync, so up to this much is written together.
inline constexpr size_t kMostGatheredKeys = 4000;
inline constexpr size_t kMostGatheredBytes = size_t{4} << 20U;

// Moves the value out of `event`. REQUIRES: the event is no restart.
[[nodiscard]] KeyChange ChangeOfEvent(client::WatchEvent& event);

// The error of a write to the target, as the user gets it.
[[nodiscard]] client::Error WithKeyAndAdvice(client::Error error, const std::string& key);

class TargetWriter : private OutageHandler {
 public:
  TargetWriter(CopyMonitor& monitor, UndoRecorder& recorder, CopyClaimKeeper& claim)
      : monitor_(monitor),
        claim_(claim),
        writer_(monitor.target().session, {.recorder = &recorder, .outages = this}) {}

  // Returns when all changes without parts are applied, those of event logs in the order of
  // log_order.h. Fails if a write is refused for good; no key is ever skipped.
  Result<> Write(const KeyChanges& changes);

 private:
  // `log` is the name of the event log that the key belongs to, or empty.
  Result<> Add(const std::string& log, const std::string& key, const KeyChange& change);

  Result<Duration> AwaitTurn() override;
  Result<> OnWait(Duration waited) override;
  void OnError(const client::Error& error, const std::string& key) override;

  CopyMonitor& monitor_;
  CopyClaimKeeper& claim_;
  BulkWriter writer_;
  std::optional<client::Error> worst_;  // Since the last request was sent.
};

}  // namespace kvd::kvctl
