// verify: whether all replicas are intact and equal.

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/live_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/status/commands.h"
#include "client/kvctl/status/verify_report.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr int kVerifyAttempts = 3;
constexpr Duration kVerifyRetryPause = std::chrono::milliseconds(250);
constexpr Duration kVerifyPollPause = std::chrono::milliseconds(10);  // The node waits, too.
constexpr Duration kVerifyLineInterval = std::chrono::seconds(10);

uint64_t DrawVerifyRun() {
  std::random_device device;
  return std::uniform_int_distribution<uint64_t>(1)(device);
}

class ReplicaVerifier {
 public:
  ReplicaVerifier(Session& session, VerifyReport& report)
      : session_(session), report_(report), admin_(session.cluster()), line_(session) {}

  Result<> VerifyAll(const std::vector<PartitionId>& partitions) {
    const LastWords words(InterruptedText(session_, "kvctl status shows any damage found so far"));
    Result<> result = Ok();
    for (const PartitionId partition : partitions) {
      result = VerifyOne(partition);
      if (!result.ok()) break;
    }
    line_.Erase();
    return result;
  }

 private:
  Result<> VerifyOne(PartitionId partition) {
    for (int attempt = 1;; ++attempt) {
      KVD_ASSIGN_OR_RETURN(const client::Verification result, PollUntilDone(partition));
      if (attempt == kVerifyAttempts || !report_.IsWorthRetrying(result)) {
        report_.Add(partition, result);
        return Ok();
      }
      Rest(session_, kVerifyRetryPause);
    }
  }

  Result<client::Verification> PollUntilDone(PartitionId partition) {
    while (true) {
      auto result = admin_.VerifyPartition(partition, run_);
      if (!result.ok()) return result.error();
      ShowProgress(*result);
      if (result->done) return *std::move(result);
      Rest(session_, kVerifyPollPause);
    }
  }

  void ShowProgress(const client::Verification& current) {
    const bool due = since_line_.Elapsed() >= kVerifyLineInterval;
    if (due) since_line_ = Stopwatch();
    const std::string title = "verify   ";
    const std::string figures = report_.ProgressText(current);
    line_.Show(BarLine(title, report_.percent(), figures, session_.console().err_columns()),
               title + figures, due);
  }

  Session& session_;
  VerifyReport& report_;
  const client::Admin admin_;
  const uint64_t run_ = DrawVerifyRun();
  LiveLine line_;
  Stopwatch since_line_;
};

Result<std::vector<PartitionId>> PartitionsToVerify(std::optional<uint64_t> only, uint32_t count) {
  std::vector<PartitionId> partitions;
  if (!only) {
    for (uint32_t number = 0; number < count; ++number) partitions.push_back(PartitionId{number});
    partitions.push_back(client::kSystemPartition);
  } else if (*only < count || *only == client::kSystemPartition.value) {
    partitions.push_back(PartitionId{static_cast<uint32_t>(*only)});
  } else {
    return UsageFailure(
        fmt::format("--partition: the cluster has the partitions 0 to {}", count - 1));
  }
  return partitions;
}

Result<> VerifyReplicas(Session& session, const CommandLine& line) {
  std::optional<uint64_t> only;
  if (const std::string* text = line.Value("partition"); text != nullptr && *text == "system") {
    only = client::kSystemPartition.value;
  } else if (text != nullptr) {
    KVD_ASSIGN_OR_RETURN(only, FromOption("partition", config::ParseNumber(*text)));
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftTimeout();
  KVD_RETURN_IF_ERROR(session.PinHere(std::nullopt));
  const auto status = session.cluster().GetStatus();
  if (!status.ok()) return status.error();
  KVD_ASSIGN_OR_RETURN(const auto partitions, PartitionsToVerify(only, status->partitions));
  session.Widen(*status);  // The node that answers may find damage, and restart.

  VerifyReport report(partitions.size(), status->replication);
  Result<> ended = ReplicaVerifier(session, report).VerifyAll(partitions);
  if (report.added() == 0) return ended;
  KVD_RETURN_IF_ERROR(session.PrintPage(session.json() ? report.ToJson() : report.ToText()));
  if (ended.ok()) return ExitWith(report.exit_code());
  Failure failure = ended.status();
  if (report.exit_code() == ExitCode::kDamaged) failure.exit_code = ExitCode::kDamaged;
  return failure;
}

}  // namespace

CommandSpec VerifyCommand() {
  return {.name = "verify",
          .run = VerifyReplicas,
          .usage = "[--partition N]",
          .text = "check that all replicas are intact and equal",
          .more =
              "Every node first verifies the checksums of its files. Then, for one partition\n"
              "at a time, all replicas read their keys at the same point in the log, and the\n"
              "results are compared. The cluster keeps serving reads and writes. This command\n"
              "requires the admin right. To check a backup instead, use kvctl backup verify.\n"
              "\n"
              "The exit code is 0 if all replicas are equal, and 11 if one is damaged or\n"
              "differs. Otherwise it is 12 if a replica could not be compared. --timeout\n"
              "applies to each request, and a request can take a second.",
          .examples = {"kvctl verify", "kvctl verify --partition 7 -o json"},
          .options = {{"partition", 0, "N", "",
                       "check only partition N, or \"system\" for the system group"}}};
}

}  // namespace kvd::kvctl
