// kvsim: simulated clusters under faults.
//
//   kvsim --seed N [--trace]        replays one run
//   kvsim --seeds A..B [--jobs J]   runs many
//   ... --nemesis reconfigure       with replicas that move meanwhile
//   ... --nemesis members           with nodes that come and go
//   ... --fault pair-cuts,hangs     with these faults in every seed
//   ... --long                      with 5 to 9 nodes, and ten times the life
//   ... --redis                     with the Redis port and its clients
//
// Exits with 0, or with the code of the first failing seed: 127 crash, 128 no progress, 129 wrong.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <map>
#include <string>

#include "tests/simulation/sweep.h"

namespace {

using namespace kvd::simulation;  // NOLINT: this file is the simulator's own.

constexpr int kBadUsage = 2;

// "A..B" as the seeds of `options`.
bool ParseSeeds(const std::string& text, SweepOptions& options) {
  const size_t dots = text.find("..");
  if (dots == std::string::npos) return false;
  const bool parsed = CLI::detail::lexical_cast(text.substr(0, dots), options.from) &&
                      CLI::detail::lexical_cast(text.substr(dots + 2), options.to);
  return parsed && options.from <= options.to;
}

int Report(const SweepReport& report, const SweepOptions& options) {
  for (const SeedFailure& failure : report.failures) {
    std::printf("%s\n", Line(failure, options).c_str());
  }
  if (options.from != options.to) {
    using enum Count;
    const Tally& tally = report.tally;
    std::printf("%s\n",
                fmt::format("{} seeds, {} failed; {} operations done, {} refused, {} of "
                            "unknown outcome; {} transactions; {} reads of ranges; "
                            "{} states of atomic watches; {} parts; {} events; "
                            "{} events of logs; {} calls of engines; "
                            "{} jobs; {} moves; {} changes of replication; "
                            "{} processes; {} histories too hard to judge; "
                            "{} simulated steps",
                            tally[kRuns], report.failures.size(), tally[kDone], tally[kRefused],
                            tally[kOpen], tally[kTransactions], tally[kRanges], tally[kStates],
                            tally[kParts], tally[kEvents], tally[kLogEvents], tally[kEngineCalls],
                            tally[kJobs], tally[kMoves], tally[kReplicationChanges],
                            tally[kProcesses], tally[kTooHard], tally[kSteps])
                    .c_str());
  }
  return report.failures.empty() ? 0 : static_cast<int>(report.failures.front().failure.kind);
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app{"Simulated kvd clusters under faults, in virtual time.", "kvsim"};
  SweepOptions options;
  std::string seeds;
  std::string sabotage;
  auto* one = app.add_option("--seed", options.from, "Replay this seed");
  auto* many = app.add_option("--seeds", seeds, "Run seeds A..B")->excludes(one);
  app.add_option("--jobs", options.jobs, "Processes at a time")->check(CLI::Range(1, 64));
  app.add_flag("--trace", options.prints_trace, "Print what happens")->excludes(many);
  app.add_option("--nemesis", options.nemesis, "What befalls the cluster beside all faults")
      ->transform(CLI::CheckedTransformer(
          std::map<std::string, NemesisKind>{{"faults", NemesisKind::kFaults},
                                             {"reconfigure", NemesisKind::kReconfigure},
                                             {"members", NemesisKind::kMembers}}));
  app.add_option("--fault", options.fault, "Faults that every seed has, instead of one in four")
      ->delimiter(',')
      ->join(',')
      ->check(CLI::IsMember(FaultNames()));
  app.add_flag("--long", options.is_long, "5 to 9 nodes, and ten times the life");
  app.add_flag("--redis", options.has_redis, "Run the Redis port and its clients");
  app.add_flag("!--no-bank", options.has_bank,
               "No snapshots, range checks, atomic watches, event logs or client engines");
  app.add_option("--shards", options.max_shards, "Each start of a node draws up to so many shards")
      ->check(CLI::Range(1, 64));
  app.add_option("--sabotage", sabotage, "Break this rule, to see that it is noticed");
  CLI11_PARSE(app, argc, argv);
  options.to = options.from;
  if (!seeds.empty() && !ParseSeeds(seeds, options)) {
    std::fprintf(stderr, "kvsim: --seeds is A..B with A at most B, as in 1..200\n");
    return kBadUsage;
  }
  if (!sabotage.empty()) {
    options.sabotage = FindSabotage(sabotage);
    if (options.sabotage == nullptr) {
      std::fprintf(stderr, "kvsim: unknown sabotage %s; tests/simulation/sabotages.cc lists them\n",
                   sabotage.c_str());
      return kBadUsage;
    }
  }
  return Report(Sweep(options), options);
}
