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
  // Begins behind the token of `state`.
  SourceWatch(CopyMonitor& monitor, const CopyState& state);

  // As PatientWatch::Next().
  Result<std::optional<client::WatchUpdate>> Next(Duration wait);

  // Goes back to an earlier token.
  void Rewind(std::string token);

  // Has the source confirm that it still has all changes that Next() has returned. What was read
  // from it before this call is then of the same history.
  Result<> Confirm();

  [[nodiscard]] bool is_caught_up() const { return watch_->is_caught_up(); }

 private:
  CopyMonitor& monitor_;
  const std::string prefix_;
  std::string token_;
  std::optional<std::string> ahead_;  // How far Confirm() has followed the source beyond `token_`.
  std::optional<PatientWatch> watch_;
};

}  // namespace kvd::kvctl
