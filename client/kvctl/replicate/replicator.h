// Keeps the target equal to the source: it writes the events of a watch, has the target confirm
// that it still has them (target_history.h), and then saves their token.
//
// No event reports the keys that the target had before the first start, or the deletions that a
// restart of a partition leaves out. A *sweep* compares the keys of both clusters, and removes
// these. A *repair* is a sweep that compares and mends values too, for a target that has lost
// writes. The steps of both alternate with the updates, and each step reads both clusters anew. A
// key that changes after a step has read the source is therefore written after that step's writes.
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
#include "client/kvctl/replicate/clock_check.h"
#include "client/kvctl/replicate/collection_copier.h"
#include "client/kvctl/replicate/copy_claim.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/replicate/page_merge.h"
#include "client/kvctl/replicate/source_watch.h"
#include "client/kvctl/replicate/target_writer.h"
#include "client/kvctl/watch/state_file.h"

namespace kvd::kvctl {

// Reads the first keys of `prefix` behind the key `behind`, which may be empty.
Result<EntryPage> ReadSweepPage(CopyMonitor& monitor, CopySide& side, const std::string& prefix,
                                const std::string& behind, client::Want want);

class Replicator {
 public:
  // The recorder saves what the target had, and is finished when the copy is first complete.
  // REQUIRES: `file` holds `state`, and the sessions are pinned to its clusters.
  Replicator(CopyMonitor& monitor, UndoRecorder& recorder, StateFile& file, CopyState state);

  // Copies until it fails. With `once` it returns after a repair, when the target has all that the
  // source had at the start. If --timeout ends it, it succeeds if the copy is complete.
  Result<> Run(bool once);

  // The source's time up to which the target has confirmed all changes. 0: it is not complete.
  [[nodiscard]] UnixMillis CompleteAt() const;

  // Whether keys that live in the source have expired in the target, because its clock is ahead.
  [[nodiscard]] bool has_lost_keys() const { return clocks_.has_lost(); }

 private:
  // The updates that have arrived together.
  struct Arrived {
    KeyChanges changes{};
    size_t bytes = 0;
    bool has_restart = false;
    std::string token{};  // Empty: no update has arrived.
    UnixMillis as_of_ms = 0;
  };

  // How far the copy is.
  struct Place {
    CopyState state{};
    UnixMillis as_of_ms = 0;                // The source's time at the token, also during a repair.
    bool repairs = false;                   // The next or running sweep is a repair.
    std::optional<std::string> swept_to{};  // The last key that the running sweep has compared.
    bool sweeps_again = false;              // A restart has come since the running sweep began.
  };

  Result<> Step();
  Result<Arrived> Gather(Duration wait);
  Result<> Apply(const Arrived& arrived);
  Result<> SweepOnePage();
  void EndSweep();
  void PublishTime();
  Result<> Write(const KeyChanges& changes);

  [[nodiscard]] bool IsCheckpointDue() const;
  Result<> Checkpoint();
  void BeginRepair();
  Result<> Save(CopyState state);
  Result<> End(const Failure& failure);

  void RefreshIfDue();
  [[nodiscard]] CopyPhase Phase() const;

  CopyMonitor& monitor_;
  UndoRecorder& recorder_;
  StateFile& file_;
  const UnixMillis began_at_ = monitor_.SourceTime().value_or(0);
  Place place_;
  Place confirmed_;  // At the last checkpoint.
  CopyState saved_;
  SourceWatch watch_;
  CopyClaimKeeper claim_{monitor_, saved_, file_.name()};
  TargetWriter writer_{monitor_, recorder_, claim_};
  CollectionCopier collections_{monitor_, recorder_, claim_, watch_, writer_};
  ClockCheck clocks_{monitor_};
  UnixMillis swept_at_ = 0;                     // The source's time at the end of the last sweep.
  std::optional<Stopwatch> since_unconfirmed_;  // Since the first write behind the last checkpoint.
  Stopwatch since_checkpoint_;
  std::optional<Stopwatch> since_refresh_;
};

}  // namespace kvd::kvctl
