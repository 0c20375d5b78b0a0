// `kvd recover` makes a working cluster from the survivors of a permanently lost majority. It works
// offline, on their data directories, and only if the operator accepts the loss of data.
// topology/salvage.h decides what becomes of the cluster. This module reads the disks, informs the
// operator, and writes in three steps:
//
//   1. IDENTITY of every directory is bound to the new cluster. kvd now refuses to start on it.
//   2. In every data store and log, each replica is deleted or becomes its group's only voter.
//      Before that, a damaged store is replaced by a copy of what can be read of it.
//   3. TOPOLOGY of every directory is replaced by the new topology. kvd now starts on it.
//
// Each step is durable everywhere before the next begins. If the process dies in between, kvd
// refuses the directories and names this command. A second run with the same directories completes
// the work. Repeating a step does no harm, because each group continues from the same replica.
//
// Threading: confined to the main thread.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "server/daemon/process/options.h"

namespace kvd::daemon {

struct RecoverLine {
  std::vector<std::string> data_dirs;
  std::string config;  // The cluster file to write the new cluster.id into; empty: none.
  bool accepts_data_loss = false;
  bool rescues = false;  // --unreadable
};

// Parses the command line of `kvd recover`. `argv` begins with the word "recover".
[[nodiscard]] std::variant<RecoverLine, Ended> ParseRecoverLine(int argc, const char* const* argv);

// Reports what would be lost, and recovers if the loss of data was accepted. Otherwise exits with
// kNotConfirmed. If it refuses to recover, for whatever reason, it has changed nothing.
[[nodiscard]] Ended Recover(const RecoverLine& line);

}  // namespace kvd::daemon
