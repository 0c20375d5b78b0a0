// `kvd recover` makes a working cluster of what is left after a majority was lost for good. It
// works offline, on the data directories of the surviving nodes, and only if the operator accepts
// the loss of data. topology/salvage.h decides what becomes of the cluster. This room reads the
// disks, informs the operator, and writes:
//
//   1. IDENTITY of every directory: bound to the new cluster. kvd now refuses to start on it
//   2. data and log of every directory: its replicas end, or continue alone
//   3. TOPOLOGY of every directory: the new one. kvd now starts on it
//
// Each step is durable everywhere before the next one begins. If the process dies in between, kvd
// refuses the directories and names this command. Run again with the same directories, it does what
// is missing. Repeating a step does no harm, because the best replica remains the best.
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
  std::string config;  // The cluster file that gets the new cluster.id; empty: none does.
  bool accepts_data_loss = false;
};

// `argv` begins with the word "recover".
[[nodiscard]] std::variant<RecoverLine, Ended> ParseRecoverLine(int argc, const char* const* argv);

// Reports, and does it if the loss of data was accepted. kNotConfirmed: it was not, and nothing was
// changed. Every other refusal changed nothing either, and says what is in the way.
[[nodiscard]] Ended Recover(const RecoverLine& line);

}  // namespace kvd::daemon
