// The watch of a copy's source. With `same_history`, it fails with HISTORY_LOST before it reports
// anything of a source that has lost changes which the token has seen.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/watch/patient_watch.h"

namespace kvd::kvctl {

class SourceWatch {
 public:
  // Begins as MoveTo() says.
  SourceWatch(CopyMonitor& monitor, const CopyState& state, bool is_atomic);

  // As PatientWatch::Next().
  Result<std::optional<client::WatchUpdate>> Next(Duration wait);

  // Goes on behind `token`. It opens the watch anew, unless that is there already and of the same
  // kind. An atomic watch returns its updates in pieces, and at most one update a second.
  void MoveTo(const std::string& token, bool is_atomic);

  // Has the source confirm that it still has all changes that Next() has returned. What was read
  // from it before this call is then of the same history.
  Result<> Confirm();

  [[nodiscard]] bool is_caught_up() const { return watch_->is_caught_up(); }

 private:
  void Open();

  CopyMonitor& monitor_;
  const std::string prefix_;
  std::string token_;
  bool is_atomic_;
  std::optional<std::string> ahead_;  // How far Confirm() has followed the source beyond `token_`.
  std::optional<PatientWatch> watch_;
};

}  // namespace kvd::kvctl
