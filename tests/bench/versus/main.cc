// kvd beside etcd, Redis and a bare gRPC server, on one machine, in one run, in turns. Prints a
// table, and ratios; writes them to files, too. tests/bench/compare installs, builds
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
#include "tests/bench/versus/events/event_logs.h"
#include "tests/bench/versus/findings.h"
#include "tests/bench/versus/growth.h"
#include "tests/bench/versus/scans.h"
#include "tests/bench/versus/transactions.h"
#include "tests/bench/versus/watch/delivery.h"
#include "tests/bench/versus/ycsb.h"
#include "tests/support/files.h"

namespace kvd::bench {
namespace {

struct Options {
  Plan plan;
  bool quick = false;
  std::string ycsb;  // The letters of workloads.
  bool growth = false;
  bool transactions = false;
  bool watch = false;

  // Numbers of keys, for a run each.
  std::vector<uint64_t> pages;
  std::vector<uint64_t> scans;
  std::vector<uint64_t> backup;

  PagesOptions of_pages;
  EventLogOptions event_logs;
  std::string from;
  std::string json;
  std::string table;
};

void AddTo(CLI::App& app, Options& options) {
  app.add_option("--seconds", options.plan.seconds, "For each figure and round")
      ->check(CLI::Range(0.01, 3600.0));
  app.add_option("--rounds", options.plan.rounds)->check(CLI::Range(1, 100));
  app.add_flag("--quick", options.quick, "Three rounds of two seconds: about five minutes");
  app.add_option("--records", options.plan.records, "Keys in each store")
      ->capture_default_str()
      ->check(CLI::Range(100, 10'000'000));
  app.add_flag("--ycsb{ABCDEF}", options.ycsb,
               "Only YCSB, beside etcd and Valkey; --ycsb=AC for some")
      ->check([](const std::string& letters) {
        return letters.find_first_not_of("ABCDEF") == std::string::npos
                   ? ""
                   : "the workloads are A to F";
      });
  app.add_flag("--growth", options.growth, "Only CPU of 1 to 12 nodes at one rate, and of 16 idle");
  app.add_flag("--transactions", options.transactions, "Only transfers beside etcd, and cuts");
  app.add_flag("--watch", options.watch, "Only the delivery of events, beside etcd");
  app.add_option("--event-logs", options.event_logs.parts, "Only these parts of tests/bench/events")
      ->delimiter(',')
      ->check(CLI::IsMember(EventLogParts()));
  app.add_option("--long-log", options.event_logs.long_log, "With --event-logs long: its events")
      ->capture_default_str();
  const auto add_sizes = [&](const char* name, std::vector<uint64_t>& sizes, const char* help) {
    app.add_option(name, sizes, help)
        ->delimiter(',')
        ->check(CLI::Range(kMinScannedKeys, 1'000'000'000U));
  };
  add_sizes("--pages", options.pages, "Only the cost of a page over its size, of so many keys");
  app.add_option("--sizes", options.of_pages.sizes, "With --pages: the entries of the pages")
      ->delimiter(',')
      ->check(CLI::Range(1U, kMinScannedKeys));
  app.add_option("--cache", options.of_pages.cache, "With --pages: storage.block_cache");
  app.add_option("--previous", options.of_pages.previous, "With --pages: beside this kvd")
      ->check(CLI::ExistingFile);
  add_sizes("--scans", options.scans, "Only scans beside etcd and Valkey, over so many keys");
  add_sizes("--backup", options.backup, "Only backup and restore of so many keys of 1 KB");
  app.add_option("--json", options.json, "Write figures and ratios to this file");
  app.add_option("--table", options.table, "Write the main figures to this file, in Markdown");
  app.add_option("--from", options.from, "Measure nothing: take what --json wrote to this file");
}

// Before the minutes that measuring takes: whether what is wanted of them can be written.
bool CanWrite(const Options& options) {
  for (const std::string& file : {options.json, options.table}) {
    if (file.empty() || std::ofstream(file, std::ios::app)) continue;
    fmt::print(stderr, "versus: cannot write {}, so nothing was done; make its folder\n", file);
    return false;
  }
  return true;
}

Findings MeasureAll(const Options& options) {
  Findings findings{.seconds = options.plan.seconds, .rounds = options.plan.rounds};
  if (!options.ycsb.empty()) findings = CompareYcsb(options.plan, options.ycsb);
  if (options.growth) MeasureGrowth(options.plan, findings);
  for (const uint64_t keys : options.pages)
    MeasurePages(options.plan, keys, options.of_pages, findings);
  for (const uint64_t keys : options.scans) CompareScans(options.plan, keys, findings);
  for (const uint64_t keys : options.backup) CompareBackups(options.plan, keys, findings);
  if (options.watch) CompareDelivery(options.plan, findings);
  if (options.transactions) CompareTransactions(options.plan, findings);
  if (!options.event_logs.parts.empty())
    CompareEventLogs(options.plan, options.event_logs, findings);
  if (options.ycsb.empty() && findings.itself.empty()) findings = Compare(options.plan);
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

void Report(const Options& options, const Findings& findings) {
  fmt::print("\n");
  for (const auto& [name, ratio] : findings.ratios) fmt::print("{:<36} {:.2f}\n", name, ratio);
  if (findings.ycsb) fmt::print("\n{}", ToTable(findings));
  if (!options.json.empty()) testing::WriteWholeFile(options.json, ToJson(findings));
  if (!options.table.empty()) testing::WriteWholeFile(options.table, ToTable(findings));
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
  Report(options, *findings);
  return findings->all_done() ? 0 : 1;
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
