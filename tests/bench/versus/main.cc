// kvd beside etcd, Redis and a bare gRPC server, on one machine, in one run, in turns. Prints a
// table, and ratios; writes them to files and draws them, too. tests/bench/compare installs, builds
// and runs it.
//
// Fsync on unless a name says otherwise, one under load at a time. KVD_BIN names another kvd.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "tests/bench/versus/backup.h"
#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/echo.h"
#include "tests/bench/versus/expiry.h"
#include "tests/bench/versus/findings.h"
#include "tests/bench/versus/growth.h"
#include "tests/bench/versus/itself.h"
#include "tests/bench/versus/plot.h"
#include "tests/bench/versus/scans.h"
#include "tests/bench/versus/transactions.h"
#include "tests/bench/versus/watch/delivery.h"
#include "tests/bench/versus/watch/idle.h"
#include "tests/bench/versus/watch/unread.h"
#include "tests/bench/versus/ycsb.h"
#include "tests/support/files.h"

namespace kvd::bench {
namespace {

struct Options {
  Plan plan;
  bool quick = false;
  bool shards = false;
  bool keys = false;
  std::string ycsb;  // The letters of workloads.
  bool growth = false;
  bool transactions = false;
  std::string watch;  // "all", or one part.

  // Numbers of keys, for a run each.
  std::vector<uint64_t> ttl;
  std::vector<uint64_t> expiring;
  std::vector<uint64_t> tombstones;
  std::vector<uint64_t> scans;
  std::vector<uint64_t> backup;

  std::string from;
  std::string json;
  std::string table;
  std::string plot;
};

void AddTo(CLI::App& app, Options& options) {
  app.add_option("--seconds", options.plan.seconds, "For each figure and round")
      ->check(CLI::Range(0.01, 3600.0));
  app.add_option("--rounds", options.plan.rounds)->check(CLI::Range(1, 100));
  app.add_flag("--quick", options.quick, "Three rounds of two seconds: about five minutes");
  app.add_option("--records", options.plan.records, "Keys in each store")
      ->capture_default_str()
      ->check(CLI::Range(100, 10'000'000));
  app.add_flag("--shards", options.shards, "Only kvd of two shards beside kvd of one");
  app.add_flag("--keys", options.keys, "Only kvd with --records keys beside kvd with a tenth");
  app.add_flag("--ycsb{ABCDEF}", options.ycsb,
               "Only YCSB, beside etcd and Valkey; --ycsb=AC for some")
      ->check([](const std::string& letters) {
        return letters.find_first_not_of("ABCDEF") == std::string::npos
                   ? ""
                   : "the workloads are A to F";
      });
  app.add_flag("--growth", options.growth, "Only CPU of 1 to 12 nodes at one rate, and of 16 idle");
  app.add_flag("--transactions", options.transactions, "Only transfers beside etcd, and cuts");
  app.add_flag("--watch{all}", options.watch, "Only watches; --watch=PART for one part")
      ->check(CLI::IsMember({"all", "delivery", "idle", "unread"}));
  const auto add_sizes = [&](const char* name, std::vector<uint64_t>& sizes, const char* help) {
    app.add_option(name, sizes, help)
        ->delimiter(',')
        ->check(CLI::Range(kScanLength, 1'000'000'000U));
  };
  add_sizes("--ttl", options.ttl, "Only puts with and without a TTL, over so many keys");
  add_sizes("--expiring", options.expiring, "Only gets while so many keys expire in one second");
  add_sizes("--tombstones", options.tombstones, "Only gets while so many deleted keys are scanned");
  add_sizes("--scans", options.scans, "Only scans beside etcd and Valkey, over so many keys");
  add_sizes("--backup", options.backup, "Only backup and restore of so many keys of 1 KB");
  app.add_option("--json", options.json, "Write figures and ratios to this file");
  app.add_option("--table", options.table, "Write the main figures to this file, in Markdown");
  app.add_option("--plot", options.plot, "Draw throughput and p99 to this file, a PNG");
  app.add_option("--from", options.from, "Measure nothing: take what --json wrote to this file");
}

// Before the minutes that measuring takes: whether what is wanted of them can be written.
bool CanWrite(const Options& options) {
  for (const std::string& file : {options.json, options.table, options.plot}) {
    if (file.empty() || std::ofstream(file, std::ios::app)) continue;
    fmt::print(stderr, "versus: cannot write {}, so nothing was done; make its folder\n", file);
    return false;
  }
  if (options.plot.empty() || CanDraw()) return true;
  fmt::print(stderr,
             "versus: cannot draw {}: there is no gnuplot with PNG; run ./deploy/install-packages"
             " bench, or leave out --plot\n",
             options.plot);
  return false;
}

void MeasureWatches(const Options& options, Findings& findings) {
  const auto has = [&](const char* part) {
    return options.watch == "all" || options.watch == part;
  };
  if (has("delivery")) CompareDelivery(options.plan, findings);
  if (has("idle")) MeasureIdleWatches(options.plan, findings);
  if (has("unread")) MeasureUnreadWatches(options.plan, findings);
}

Findings MeasureAll(const Options& options) {
  Findings findings{.seconds = options.plan.seconds, .rounds = options.plan.rounds};
  if (!options.ycsb.empty()) findings = CompareYcsb(options.plan, options.ycsb);
  if (options.growth) MeasureGrowth(options.plan, findings);
  for (const uint64_t keys : options.ttl) CompareTtl(options.plan, keys, findings);
  for (const uint64_t keys : options.expiring) MeasureMassExpiry(options.plan, keys, findings);
  for (const uint64_t keys : options.tombstones)
    MeasureTombstoneScans(options.plan, keys, findings);
  for (const uint64_t keys : options.scans) CompareScans(options.plan, keys, findings);
  for (const uint64_t keys : options.backup) CompareBackups(options.plan, keys, findings);
  MeasureWatches(options, findings);
  if (options.transactions) CompareTransactions(options.plan, findings);
  const bool all =
      options.ycsb.empty() && !options.shards && !options.keys && findings.itself.empty();
  if (all) findings = Compare(options.plan);
  if (options.shards || (all && !options.quick)) CompareShards(options.plan, findings);
  if (options.keys || (all && !options.quick)) CompareKeys(options.plan, findings);
  return findings;
}

std::optional<Findings> Find(const Options& options) {
  if (options.from.empty()) return MeasureAll(options);
  auto findings = FromJson(testing::ReadWholeFile(options.from));
  if (!findings) {
    fmt::print(stderr, "versus: no figures in {}; have them written with --json\n", options.from);
    return findings;
  }
  PrintHeader();
  for (const Figure& figure : findings->figures) Print(figure);
  for (const Figure& figure : findings->itself) Print(figure);
  return findings;
}

// False: not everything that was wanted could be written.
bool Report(const Options& options, const Findings& findings) {
  fmt::print("\n");
  for (const auto& [name, ratio] : findings.ratios) fmt::print("{:<36} {:.2f}\n", name, ratio);
  if (findings.ycsb) fmt::print("\n{}", ToTable(findings));
  if (!options.json.empty()) testing::WriteWholeFile(options.json, ToJson(findings));
  if (!options.table.empty()) testing::WriteWholeFile(options.table, ToTable(findings));
  if (options.plot.empty()) return true;
  const std::string problem = Draw(findings, options.plot);
  if (problem.empty()) return true;
  fmt::print(stderr,
             "versus: did not draw {}; with the file of --json, --from draws it without measuring"
             " again. {}\n",
             options.plot, problem);
  return false;
}

// For --quick. Options that were given stay.
void Shorten(const CLI::App& app, Plan& plan) {
  if (app.count("--seconds") == 0) plan.seconds = 2;
  if (app.count("--rounds") == 0) plan.rounds = 3;
  plan.callers = {1, 64};
}

int Run(const Options& options) {
  if (!CanWrite(options)) return 1;
  const auto findings = Find(options);
  if (!findings) return 1;
  return Report(options, *findings) && findings->all_done() ? 0 : 1;
}

}  // namespace
}  // namespace kvd::bench

int main(int argc, char** argv) {
  kvd::bench::Options options;
  std::string echo_at;
  CLI::App app("kvd beside etcd, Valkey and a bare gRPC server");
  kvd::bench::AddTo(app, options);
  app.add_option("--serve-echo", echo_at)->group("");
  CLI11_PARSE(app, argc, argv);
  if (!echo_at.empty()) kvd::bench::ServeEcho(echo_at);
  if (options.quick) kvd::bench::Shorten(app, options.plan);
  // Debian's abseil looks for deadlocks at every lock unless told not to; kvd tells it, too.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return kvd::bench::Run(options);
}
