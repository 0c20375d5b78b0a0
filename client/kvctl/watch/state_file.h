// A small file in which a long-running command keeps its place. One process uses it at a time,
// which a lock on NAME.lock ensures.
//
// Threading: confined to the main thread.
#pragma once

#include <string>
#include <string_view>

#include "client/files/file.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {

class StateFile {
 public:
  // Locks the file that `option` names, and returns its content, which is empty if there is no such
  // file. Follows a symbolic link.
  Result<std::string> Open(std::string_view option, const std::string& name);

  // Replaces the content atomically.
  Result<> Write(std::string_view content);

  // Whether to write a place that has moved: a second after the last Write() if there were events
  // since, and otherwise after 10 s. Writes to other keys move the place too.
  [[nodiscard]] bool IsDue(bool had_events) const;

  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  std::string name_;
  files::File lock_;
  Stopwatch since_write_;
};

}  // namespace kvd::kvctl
