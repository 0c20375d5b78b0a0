// Keeps the target equal to the source: it writes the events of a watch, and then saves their
// token.
//
// No event reports the keys that the target had before the first start, or the deletions that a
// restart of a partition leaves out. A sweep (sweep.h) removes these. Its steps alternate with the
// updates, and each step reads both clusters anew. A key that is created after a step has read the
// source is therefore written after that step's deletions.
//
// The state file only ever lags behind the target, so the process may be killed at any moment.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/replicate/sweep.h"
#include "client/kvctl/replicate/target_writer.h"
#include "client/kvctl/watch/patient_watch.h"
#include "client/kvctl/watch/state_file.h"

namespace kvd::kvctl {

// Reads the first keys of `prefix` behind the key `behind`, which may be empty.
Result<SweepPage> ReadSweepPage(CopyMonitor& monitor, CopySide& side, const std::string& prefix,
                                const std::string& behind);

class Replicator {
 public:
  // REQUIRES: `file` holds `state`.
  Replicator(CopyMonitor& monitor, StateFile& file, CopyState state);

  // Copies until it fails. With `once` it returns when the target has all that the source had at
  // the start.
  Result<> Run(bool once);

 private:
  // The updates that have arrived together.
  struct Arrived {
    KeyChanges changes{};
    size_t bytes = 0;
    bool has_restart = false;
    std::string token{};  // Empty: no update has arrived.
    UnixMillis as_of_ms = 0;
  };

  Result<> Step();
  Result<Arrived> Gather(Duration wait);
  Result<> Apply(const Arrived& arrived);
  Result<> SweepOnePage();
  Result<> Write(const KeyChanges& changes);
  Result<> Verify(CopySide& side, const Uuid& known);
  Result<> Save();
  void RefreshIfDue();
  [[nodiscard]] CopyPhase Phase() const;

  CopyMonitor& monitor_;
  StateFile& file_;
  CopyState state_;
  CopyState saved_;
  PatientWatch watch_;
  bool has_unsaved_events_ = false;
  std::optional<std::string> swept_to_;  // The last key that the running sweep has compared.
  bool sweeps_again_ = false;            // A restart has come since the running sweep began.
  std::optional<Stopwatch> since_refresh_;
};

}  // namespace kvd::kvctl
