// Keeps the target equal to the source: it writes the events of a watch, has the target confirm
// that it still has them (target_history.h), and then saves their token.
//
// No event reports the keys that the target had before the first start, or the deletions that a
// restart of a partition leaves out. A *sweep* compares the keys of both clusters, and removes
// these. A *repair* is a sweep that compares and mends values too, for a target that has lost
// writes. The steps of both alternate with the updates, and each step reads both clusters anew. A
// key that changes after a step has read the source is therefore written after that step's writes.
//
// A standby must never be promoted with a part of a transaction. Unless it needs a sweep, its copy
// therefore follows an atomic watch in *whole updates*. It stores each update in a file, notes in
// the target that it begins, writes the update, has it confirmed, and notes its end. The first copy
// and sweeps use a plain watch, so a standby is complete only after the whole update that follows.
//
// Once the first copy is complete, the counter of an event log is never written before its events:
// see log_order.h and counter_guard.h.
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
#include "client/kvctl/replicate/counter_guard.h"
#include "client/kvctl/replicate/log_order.h"
#include "client/kvctl/replicate/page_merge.h"
#include "client/kvctl/replicate/source_watch.h"
#include "client/kvctl/replicate/standby_reporter.h"
#include "client/kvctl/replicate/target_writer.h"
#include "client/kvctl/replicate/update_file.h"
#include "client/kvctl/replicate/update_receiver.h"
#include "client/kvctl/watch/state_file.h"

namespace kvd::kvctl {

// Reads the first keys of `prefix` behind the key `behind`, which may be empty.
Result<EntryPage> ReadSweepPage(CopyMonitor& monitor, CopySide& side, const std::string& prefix,
                                const std::string& behind, client::Want want);

class Replicator {
 public:
  // The recorder saves what the target had, and is finished when the copy is first complete.
  // REQUIRES: `file` holds `state`, and the sessions are pinned to its clusters. `standby` is
  // null if the target is none, and otherwise started.
  Replicator(CopyMonitor& monitor, UndoRecorder& recorder, StateFile& file, CopyState state,
             StandbyReporter* standby = nullptr);

  // Copies until it fails. With `once` it returns after a repair, when the target has all that the
  // source had at the start. If --timeout ends it, it succeeds if the copy is complete.
  Result<> Run(bool once);

  // Instead of Run(): finishes an update that an earlier process has stored, and returns the state
  // that it has saved. It does not need the source.
  Result<CopyState> FinishStoredUpdate(const UpdateSummary& update);

 private:
  // The updates that have arrived together.
  struct Arrived {
    KeyChanges changes{};
    size_t bytes = 0;
    bool has_restart = false;
    bool is_catching_up = false;  // Some changes were read from the source's stored state.
    std::string token{};          // Empty: no update has arrived.
    UnixMillis as_of_ms = 0;
  };

  // How far the copy is.
  struct Place {
    CopyState state{};
    UnixMillis as_of_ms = 0;                // The source's time at the token, also during a repair.
    bool repairs = false;                   // The next or running sweep is a repair.
    std::optional<std::string> swept_to{};  // The last key that the running sweep has compared.
    bool sweeps_again = false;              // A restart has come since the running sweep began.
    bool is_whole = false;     // The standby has exactly the state behind a whole update.
    bool is_one_state = true;  // False if large collections may be ahead of that update.
  };

  Result<> Step();
  Result<> FollowPlainly(Duration wait);
  Result<Arrived> Gather(Duration wait);
  Result<> Apply(Arrived& arrived);
  Result<> SweepOnePage();
  void EndSweep();
  void PublishTime();
  Result<> GuardCounters(KeyChanges& changes, bool may_lack_events);
  Result<> Write(const KeyChanges& changes);

  [[nodiscard]] bool FollowsWholeUpdates() const;
  Result<> FollowWholeUpdates(Duration wait);
  Result<> FinishUpdate();
  Result<> WriteAndConfirmUpdate();
  Result<> WriteUpdateEntry(UpdateEntry& entry, CounterDelay& counters);
  void OnWholeUpdate(const UpdateSummary& update);
  void DropUpdate();
  Result<> StopWholeUpdates();
  void AlignWatch();
  Result<> ReportToStandby();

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
  StandbyReporter* const standby_;
  const UnixMillis began_at_ = monitor_.SourceTime().value_or(0);
  Place place_;
  Place confirmed_;  // At the last checkpoint.
  CopyState saved_;
  SourceWatch watch_;
  CopyClaimKeeper claim_{monitor_, saved_, file_.name()};
  TargetWriter writer_{monitor_, recorder_, claim_};
  CollectionCopier collections_{monitor_, recorder_, claim_, watch_, writer_};
  CounterGuard counter_guard_{monitor_, [this](const KeyChanges& events) { return Write(events); }};
  ClockCheck clocks_{monitor_};
  UpdateFile update_file_{file_.name()};
  UpdateReceiver receiver_{monitor_, collections_, update_file_, saved_.prefix};
  std::optional<UpdateSummary> unfinished_;  // The update in `update_file_`, until it is confirmed.
  UnixMillis swept_at_ = 0;                  // The source's time at the end of the last sweep.
  std::optional<Stopwatch> since_unconfirmed_;  // Since the first write behind the last checkpoint.
  Stopwatch since_checkpoint_;
  std::optional<Stopwatch> since_refresh_;
};

}  // namespace kvd::kvctl
