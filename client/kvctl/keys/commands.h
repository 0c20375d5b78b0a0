// The commands on keys, and what they share.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/term/interrupt.h"

namespace kvd::kvctl {

// The commands on single keys, including get and exists.
[[nodiscard]] std::vector<CommandSpec> KeyCommands();
[[nodiscard]] CommandSpec GetCommand();
[[nodiscard]] CommandSpec ExistsCommand();
[[nodiscard]] CommandSpec BatchCommand();
[[nodiscard]] CommandSpec TxnCommand();
[[nodiscard]] std::vector<CommandSpec> ScanCommands();
[[nodiscard]] CommandSpec DuCommand();

Result<> DeletePrefix(Session& session, const CommandLine& line);

// Whether the value of a write comes from standard input. `at` is the index of the argument VALUE.
[[nodiscard]] bool TakesValueFromInput(const CommandLine& line, size_t at);

// Returns the value of a write: the argument at the index `at`, standard input, --file or --empty.
// Errors begin with `command`.
Result<std::string> ValueArgumentOf(Session& session, const CommandLine& line, size_t at,
                                    std::string_view command);

// The argument BY of incr, or 1.
Result<int64_t> SummandOf(const CommandLine& line);

// An item with the conditions and the expiry of `write`.
[[nodiscard]] client::BatchItem ItemOf(const std::string& key, const client::WriteOptions& write);

// Parses the options of a write, and connects the session.
Result<client::WriteOptions> PrepareWrite(Session& session, const CommandLine& line);

// Calls `send`, which performs a write, and returns its result. If a signal ends the process
// meanwhile, kvctl prints that the write may or may not be applied.
template <typename Send>
auto SendWrite(const Send& send) {
  const LastWords words(
      "kvctl: interrupted; the write may or may not be applied. Read the key to find out\n");
  return send();
}

// Prints the answer to a put that had no condition, or whose condition held.
Result<> ReportPut(Session& session, const std::string& key,
                   const client::Result<client::PutAnswer>& put, bool prints_version = false);

// Calls `run` for each key until one fails. A missing key or a large collection is reported, but
// does not end the loop.
Result<> ForEachKey(Session& session, const std::vector<std::string>& keys,
                    const std::function<Result<>(const std::string& key)>& run);

}  // namespace kvd::kvctl
