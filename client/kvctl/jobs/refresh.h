// Looking at something again and again: one page, drawn anew in its place on a terminal, and
// elsewhere printed again when it says something new, or has not for a while.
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

struct Look {
  std::string page{};      // Empty: there is nothing to show this time.
  std::string state{};     // Differs if the page says something new, not only other figures.
  Result<> result = Ok();  // Of the command, if it ends after this page.
  bool is_last = false;
  std::optional<client::Error> error{};  // Instead of a page: nobody answered.
};

// Until a look is the last one, q is pressed, or the command's time is over. The exit
// code is that of the last look, or that of a page that could not be printed. Whoever watches wants
// to see the cluster return: that nobody answers is a page like any other, unless it is the first
// one, or time will not mend it.
Result<> RefreshUntilDone(Session& session, Duration interval, const std::function<Look()>& look);

}  // namespace kvd::kvctl
