// The progress line on standard error. A terminal redraws it in place; other streams get a new line
// now and then. Nothing is shown with --quiet or -o json.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class LiveLine {
 public:
  explicit LiveLine(Session& session) : session_(session) {}

  // On a terminal, replaces the progress line with `drawn`. Otherwise prints `line` if `due`.
  void Show(const std::string& drawn, const std::string& line, bool due);

  // Ends the drawn line, so that further output begins on a new line.
  void Finish();

  void Erase();

 private:
  Session& session_;
  bool is_drawn_ = false;
};

}  // namespace kvd::kvctl
