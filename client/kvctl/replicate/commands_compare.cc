// compare: says whether two clusters have the same keys.

#include <chrono>
#include <memory>
#include <string>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/replicate/commands.h"
#include "client/kvctl/replicate/comparer.h"
#include "client/kvctl/replicate/second_cluster.h"
#include "client/kvctl/term/interrupt.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// Keeps `side` in the cluster that answers now, and returns its id.
Result<Uuid> PinComparedCluster(const Session& command, Session& side, const std::string& name) {
  const client::Result<Uuid> id = AskClusterId(side, PollTimeout(command));
  if (!id.ok()) return WithPrefix(name + ": ", FromError(id.error()));
  side.Pin(*id);
  return *id;
}

Result<> CompareKeys(Session& session, const CommandLine& line) {
  session.LiftDefaultTimeout();
  KVD_ASSIGN_OR_RETURN(const std::string prefix, PrefixInDatabaseOf(line.arguments[0], line));
  Duration lag = std::chrono::seconds(3);
  KVD_RETURN_IF_ERROR(TakeOption(line, "lag", config::ParseDuration, lag));
  KVD_ASSIGN_OR_RETURN(const std::unique_ptr<Session> target, ConnectBoth(session, line));
  KVD_ASSIGN_OR_RETURN(const Uuid source_id, PinComparedCluster(session, session, "the source"));
  KVD_ASSIGN_OR_RETURN(const Uuid target_id, PinComparedCluster(session, *target, "the target"));
  KVD_RETURN_IF_ERROR(CheckTwoClusters(line, source_id, target_id));

  const LastWords words(InterruptedText(session, "the comparison has no result"));
  KVD_ASSIGN_OR_RETURN(const Comparison found, CompareClusters(session, *target, prefix, lag));
  WarnIfDatabaseIsLeftOut(session, line, prefix);
  if (found.keys() == 0) {
    session.Warn("NO_KEYS", "neither cluster has a key with the prefix " + ShowKey(prefix) +
                                "; check the prefix and the endpoints");
    NoteIfPattern(session, {.prefix = prefix});
  }
  KVD_RETURN_IF_ERROR(session.json() ? session.Print(found.Json())
                                     : session.PrintUnlessQuiet(found.Text()));
  return ExitWith(found.exit_code());
}

constexpr std::string_view kCompareHelpText =
    "Compares the values and expiry times of the keys that begin with PREFIX in two\n"
    "clusters, and lists the first 20 keys that differ. An empty PREFIX compares all\n"
    "keys. The global options select the source cluster, and only the --to options\n"
    "select the target.\n"
    "\n"
    "The command writes nothing. It reads a key that differs again after --lag, so\n"
    "kvctl replicate and other writers can keep running.\n"
    "\n"
    "The exit code gives the result. Any other code means that there is no result.\n"
    "  0    The keys are equal.\n"
    "  13   Some keys differ.\n"
    "  14   No key is known to differ, but some are still changing. Stop the\n"
    "       writers, or increase --lag.";

}  // namespace

CommandSpec CompareCommand() {
  return {
      .name = "compare",
      .run = CompareKeys,
      .usage = "--to HOST:PORT[,..] PREFIX [--lag DURATION]",
      .text = "check whether another cluster has the same keys",
      .more = kCompareHelpText,
      .examples = {"kvctl compare --to 10.1.0.1:7400 config/",
                   "kvctl compare --to-context standby user: --lag 10s -o json"},
      .min_arguments = 1,
      .max_arguments = 1,
      .choices = "KEY",
      .options = WithTargetOptions(
          {{"lag", 0, "DURATION", "", "how far the target may lag (default 3s)"}, kKeyEncoding})};
}

}  // namespace kvd::kvctl
