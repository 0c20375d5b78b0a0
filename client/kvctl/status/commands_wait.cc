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

constexpr std::string_view kWaitHelpText =
    "--ready waits until every node has its replicas and accepts large writes. It\n"
    "checks the cluster every 100 ms. When --timeout expires, the exit code is 12 if\n"
    "the cluster is not healthy, and 5 if no node answered.\n"
    "\n"
    "--can-stop waits until every key has a majority of complete replicas without\n"
    "NODE, no node is unstable, and large messages pass between all nodes. It exits\n"
    "immediately with code 3 if the node is unknown, and with code 10 if keys have\n"
    "fewer than three replicas. kvctl must be able to reach all running nodes but\n"
    "one.\n"
    "\n"
    "--job waits until a job has ended, with no time limit by default. The exit code\n"
    "is 12 if the job was aborted, or if you set --timeout and it expires.\n"
    "\n"
    "--key waits until the key exists, has the value in --value, or, with --absent,\n"
    "does not exist. It keeps waiting through outages, with no time limit by\n"
    "default. If you set --timeout and it expires, the exit code is 12. In this\n"
    "form, give the private key of a client certificate directly after the\n"
    "certificate, as in --cert FILE --key FILE.";

}  // namespace

CommandSpec WaitCommand() {
  return {.name = "wait",
          .run = Wait,
          .usage = "--ready [--nodes N] | --can-stop NODE | --job ID | --key KEY",
          .text = "wait for a healthy cluster, a safe stop, a job or a key",
          .more = kWaitHelpText,
          .examples = {"kvctl wait --ready --nodes 3 --timeout 60s",
                       "kvctl wait --can-stop n2 --timeout 60s", "kvctl wait --job 1",
                       "kvctl wait --key config/mode --value live --timeout 10m"},
          .options = {
              {"ready", 0, "", "", "wait until the cluster is healthy"},
              {"nodes", 0, "N", "", "also wait until it has at least N nodes"},
              {"can-stop", 0, "NODE", "", "wait until NODE can be stopped safely", false, "NODE"},
              {"job", 0, "ID", "", "wait until this job has ended", false, "JOB"},
              {"key", 0, "KEY", "", "wait until this key exists"},
              {"value", 0, "TEXT", "", "with --key, wait until it has this value"},
              {"absent", 0, "", "", "with --key, wait until it does not exist"},
              kKeyEncoding}};
}

}  // namespace kvd::kvctl
