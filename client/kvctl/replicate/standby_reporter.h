// Tells the target how far the copy of a standby is, because a promotion goes by that.
//
// The copy waits for every report that changes whether the standby can be promoted. In addition,
// the last report is repeated in the background once a second. Its answer shows a promotion also to
// an idle copy, and its rising number shows `promote` that the copy is alive.
//
// Threading: confined to the main thread. Background reports run on a thread of their own.
#pragma once

#include <future>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/standby.h"

namespace kvd::kvctl {

class StandbyReporter {
 public:
  StandbyReporter(CopyMonitor& monitor, Standby standby);
  ~StandbyReporter();
  StandbyReporter(const StandbyReporter&) = delete;
  StandbyReporter& operator=(const StandbyReporter&) = delete;

  // Reads what earlier processes have reported, and has the monitor repeat that until there is
  // news. Call it before the other methods.
  Result<> Start();

  // Call one of these two before writing to a standby that may be whole. They return when the
  // target knows that it must not be promoted, and wait while a promotion has paused the copy.
  Result<> BeginUpdate();
  Result<> ReportIncomplete();

  // The standby has all changes up to `complete_at`, and no part of a later update. Unless it is
  // one state of the source, the report has no number, so `promote` promises no whole transactions.
  Result<> ReportWhole(UnixMillis complete_at, bool is_one_state);

  // Sends the last report once more, and waits for its answer but not through an outage.
  Result<> Flush();

 private:
  Result<> RepeatInBackground();

  // Returns `report` as it is to be sent next.
  StandbyState Numbered(StandbyState report);

  // Repeats `report` under new numbers until the target has stored it, and returns its answer.
  Result<StandbyState> Store(StandbyState report);

  CopyMonitor& monitor_;
  const Standby standby_;
  StandbyState state_;  // What the target has or will be told, with the last number that was used.
  bool is_one_state_ = true;  // As in the last call of ReportWhole().
  std::future<Result<>> background_;
};

}  // namespace kvd::kvctl
