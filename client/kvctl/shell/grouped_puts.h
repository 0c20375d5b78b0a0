// A group of puts from a script that are sent without waiting for each other's answers, and so are
// applied in any order. Two rules limit this. A key occurs only once in a group, so two puts of one
// key keep their order. The last put is sent only after the others are answered, so a script can
// use it to mark its data as complete. Unless the script keeps going after errors, that put is not
// sent if another has failed.
//
// Threading: confined to the main thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/formats/words.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class GroupedPuts {
 public:
  using Words = formats::Words;

  // Whether the command is `put KEY VALUE` without options.
  [[nodiscard]] static bool Takes(const Words& words);

  // Whether `put` can join this group. If not, the group must be sent first.
  [[nodiscard]] bool HasCapacityFor(const Words& put) const;

  // REQUIRES: Takes(put) and HasCapacityFor(put).
  void Add(formats::Command put);

  [[nodiscard]] size_t size() const { return puts_.size(); }

  // Line numbers in the script. REQUIRES: size() > 0.
  [[nodiscard]] uint64_t first_line() const { return puts_.front().line; }
  [[nodiscard]] uint64_t last_line() const { return puts_.back().line; }

  // Sends the puts, waits for the answers, and reports them in the order of the script. The result
  // has the exit code of the first put that failed. Empties the group. REQUIRES: size() > 0.
  Result<> Send(Session& session, ShellState& shell, bool keeps_going);

 private:
  std::vector<formats::Command> puts_;
  std::set<std::string> keys_;
  size_t bytes_ = 0;  // The total size of the values in puts_.
};

}  // namespace kvd::kvctl
