// The file of `watch --resume`: the token behind the last update that was handled completely.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/term/console.h"
#include "client/kvctl/watch/state_file.h"
#include "client/watch.h"

namespace kvd::kvctl {

class ResumeFile {
 public:
  explicit ResumeFile(Console& console) : console_(console) {}

  // Returns the saved token, or nothing if the file is absent or empty. Refuses any other file.
  Result<std::string> Open(const std::string& name);

  // Records that the events of `update` are handled, and saves its token if that is due.
  Result<> OnHandled(const client::WatchUpdate& update);

  // Saves the last token, unless it is saved. First makes standard output durable if it is a file.
  Result<> Save();

 private:
  Console& console_;
  StateFile file_;
  std::string saved_;
  std::string token_;
  bool has_unsaved_events_ = false;
};

}  // namespace kvd::kvctl
