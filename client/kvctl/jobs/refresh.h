// Shows a page that is polled repeatedly. A terminal redraws it in place. Other streams get it
// again when its state changes, or after a few seconds.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

struct Frame {
  std::string page{};      // The text to show; empty if there is nothing to show this time.
  std::string state{};     // A summary of `page`; if it changes, the page is printed at once.
  Result<> result = Ok();  // The command's result if it ends after this page.
  bool is_last = false;
  std::optional<client::Error> error{};  // Set instead of `page` if the poll failed.
};

// Calls `poll` every `interval` until a frame is the last, the user presses q, or the command times
// out. Returns the result of the last frame. A transient error after the first poll is shown as a
// page, so that the user can watch the cluster recover.
Result<> RefreshUntilDone(Session& session, Duration interval, const std::function<Frame()>& poll);

}  // namespace kvd::kvctl
