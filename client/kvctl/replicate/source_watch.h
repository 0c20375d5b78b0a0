// The watch of a copy's source. It is strict, so it fails with HISTORY_LOST before it reports
// anything of a source that has lost changes which the token has seen.
//
// Below feature level 7 a source has no strict watches. This class then warns once, watches as
// well as it can, and becomes strict when the level has risen. A level never falls, so a source
// that has had strict watches and refuses them has lost history too.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/watch/patient_watch.h"

namespace kvd::kvctl {

class SourceWatch {
 public:
  // Begins behind the token of `state`.
  SourceWatch(CopyMonitor& monitor, const CopyState& state);

  // As PatientWatch::Next().
  Result<std::optional<client::WatchUpdate>> Next(Duration wait);

  // Goes back to an earlier token.
  void Rewind(std::string token);

  // Has the source confirm that it still has all changes that Next() has returned. What was read
  // from it before this call is then of the same history. Returns false if it has to be asked
  // again.
  Result<bool> Confirm();

  [[nodiscard]] bool is_caught_up() const { return watch_->is_caught_up(); }

  // Whether a strict watch has ever been served, also in an earlier run.
  [[nodiscard]] bool was_strict() const { return was_strict_; }

 private:
  void Open(bool strict);
  void OnUpdate(const client::WatchUpdate& update);
  Result<> OnTooOld(const Failure& refusal);

  CopyMonitor& monitor_;
  const std::string prefix_;
  std::string token_;
  std::optional<std::string> ahead_;  // How far Confirm() has followed the source beyond `token_`.
  std::optional<PatientWatch> watch_;
  bool is_strict_ = true;
  bool was_strict_;
  bool has_warned_ = false;
  Stopwatch since_level_;                   // Since the level was last looked at.
  std::optional<Stopwatch> since_too_old_;  // Since the first refusal after a strict update.
};

}  // namespace kvd::kvctl
