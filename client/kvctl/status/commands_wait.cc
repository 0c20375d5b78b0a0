// wait: returns once the cluster is ready, a node may stop, a job is done, or a key is there.

#include <fmt/format.h>

#include <chrono>
#include <functional>
#include <string>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/jobs/commands.h"
#include "client/kvctl/status/commands.h"
#include "client/kvctl/status/readiness.h"
#include "client/kvctl/watch/commands.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr RetryPolicy kWaitPolicy{.pause = std::chrono::milliseconds(100)};

// Repeats `check` until it passes. `refusal` begins the message if it does not: "not ready".
Result<> AwaitCheck(Session& session, const std::string& refusal,
                    const std::function<Readiness::Answer(Readiness&)>& check) {
  KVD_RETURN_IF_ERROR(session.Connect());
  Readiness readiness(session);
  Retrier retrier(session, kWaitPolicy);
  Result<> passed = retrier.Await([&](Duration /*timeout*/) -> PollResult {
    const Readiness::Answer answer = check(readiness);
    if (!answer.ok()) return answer.error();
    const std::optional<Obstacle>& obstacle = *answer;
    if (!obstacle) return PollResult::Done();
    if (!obstacle->is_permanent()) return PollResult::NotYet(FromObstacle(*obstacle));
    return PollResult::Fail(FromObstacle(*obstacle));
  });
  if (passed.ok() || !retrier.ran_out_of_time()) return passed;
  const std::string timeout = config::FormatDuration(session.settings().client.timeout);
  return WithPrefix(fmt::format("{} after {}: ", refusal, timeout), passed.status());
}

Result<> Wait(Session& session, const CommandLine& line) {
  if (line.Has(kWatchedKey)) return WaitForKey(session, line);
  const std::string* job = line.Value("job");
  const std::string* node = line.Value("can-stop");
  const int goals = int{line.Has("ready")} + int{job != nullptr} + int{node != nullptr};
  if (goals != 1 || line.Has("value") || line.Has("absent")) {
    return UsageFailure(
        "wait: for what? kvctl wait --ready [--nodes N], kvctl wait --can-stop NODE, kvctl wait "
        "--job ID, or kvctl wait --key KEY [--value TEXT | --absent]");
  }
  if (job != nullptr) return WaitForJob(session, *job);
  if (node != nullptr) {
    if (node->empty()) return UsageFailure("wait: --can-stop needs the name of a node");
    if (line.Has("nodes")) return UsageFailure("wait: --nodes works only with --ready");
    return AwaitCheck(session, *node + " may not stop",
                      [&](Readiness& readiness) { return readiness.CanStop(*node); });
  }
  uint64_t nodes = 1;
  KVD_RETURN_IF_ERROR(TakeOption(line, "nodes", config::ParseNumber, nodes));
  return AwaitCheck(session, "not ready",
                    [&](Readiness& readiness) { return readiness.IsReady(nodes); });
}

}  // namespace

CommandSpec WaitCommand() {
  return {
      .name = "wait",
      .run = Wait,
      .usage = "--ready [--nodes N] | --can-stop NODE | --job ID | --key KEY",
      .text = "wait for a healthy cluster, a safe stop, a job or a key",
      .more =
          "Looks at the cluster every 100 ms until --timeout. Then rc 12 if it is not\n"
          "healthy, 5 if nobody answered. A job takes its time, unless --timeout is given:\n"
          "rc 12 if it was aborted, or not done by then.\n"
          "\n"
          "--can-stop waits until every key keeps a majority of complete replicas without\n"
          "NODE, no node is unstable, and large messages pass between all nodes. It exits\n"
          "at once with rc 3 for an unknown node, and with rc 10 if keys have fewer than\n"
          "three replicas. It must reach all running nodes but one.\n"
          "\n"
          "--key waits until the key exists, has a --value, or is --absent. It waits\n"
          "through outages, and has no time limit unless --timeout is given: rc 12 if it is\n"
          "over. The private key of a certificate then goes directly after --cert FILE.",
      .examples = {"kvctl wait --ready --nodes 3 --timeout 60s",
                   "kvctl wait --can-stop n2 --timeout 60s", "kvctl wait --job 1",
                   "kvctl wait --key config/mode --value live --timeout 10m"},
      .options = {{"ready", 0, "", "", "every node has its replicas, takes large writes"},
                  {"nodes", 0, "N", "", "and there are at least N"},
                  {"can-stop", 0, "NODE", "", "stopping NODE now would stop no key", false, "NODE"},
                  {"job", 0, "ID", "", "the job has ended", false, "JOB"},
                  {"key", 0, "KEY", "", "the key exists"},
                  {"value", 0, "TEXT", "", "with --key: it has this value"},
                  {"absent", 0, "", "", "with --key: it does not exist"},
                  kKeyEncoding}};
}

}  // namespace kvd::kvctl
