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

}  // namespace

CommandSpec CompareCommand() {
  return {.name = "compare",
          .run = CompareKeys,
          .usage = "--to HOST:PORT[,..] PREFIX [--lag DURATION]",
          .text = "say whether another cluster has the same keys",
          .more =
              "Compares the keys of PREFIX by value and expiry time, names the first 20 that\n"
              "differ, and writes nothing. An empty PREFIX compares all keys. A key that is\n"
              "unequal is read again after --lag, so replicate and other writers may run.\n"
              "\n"
              "rc 0: equal. rc 13: different. rc 14: no key is known to differ, but some are\n"
              "still changing; stop the writers, or raise --lag. Any other rc: no result.\n"
              "\n"
              "The options of all commands name the source, and only the --to options name the\n"
              "target.",
          .examples = {"kvctl compare --to 10.1.0.1:7400 config/",
                       "kvctl compare --to-context standby user: --lag 10s -o json"},
          .min_arguments = 1,
          .max_arguments = 1,
          .choices = "KEY",
          .options = WithTargetOptions(
              {{"lag", 0, "DURATION", "", "how far the target may be behind; default 3s"},
               kKeyEncoding})};
}

}  // namespace kvd::kvctl
