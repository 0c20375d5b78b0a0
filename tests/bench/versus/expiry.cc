#include "tests/bench/versus/expiry.h"

#include <fmt/format.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "client/load/run.h"
#include "client/scan.h"
#include "common/check.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/kvd_nodes.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

using namespace std::chrono_literals;
using WallClock = std::chrono::system_clock;
using Seconds = std::chrono::duration<double>;

constexpr uint64_t kGetsPerSecond = 2000;
constexpr uint64_t kKeys = 10'000;

const load::RecordFormat& Records() {
  static const load::RecordFormat format({.value_bytes = kValueBytes});
  return format;
}

load::Workload Uniformly(const std::string& mix) {
  return {.name = "mix",
          .mix = *load::Mix::Parse(mix),
          .distribution = load::KeyDistribution::kUniform};
}

LoadResult ResultOf(const load::Figures& figures) {
  const load::Outcomes total = figures.tally.Total();
  const auto quantile = [&](double share) {
    return Seconds(total.latencies.Quantile(share)).count() * 1000;
  };
  const auto& error = figures.tally.first_error();
  return {.operations = static_cast<double>(total.answered()),
          .per_second = static_cast<double>(total.in_time) / Seconds(figures.elapsed).count(),
          .p50_ms = quantile(0.5),
          .p99_ms = quantile(0.99),
          .p999_ms = quantile(0.999),
          .failed = total.failed(),
          .first_failure = error ? error->message : ""};
}

// A pipelined load over `keys` records, which lasts until `meanwhile` returns.
LoadResult RunDuring(const KvdNodes& nodes, load::RunOptions options, uint64_t keys,
                     const std::function<void()>& meanwhile) {
  options.length = 24h;
  load::RecordCount records(keys);
  const std::unique_ptr<load::Run> run =
      *load::StartPipelined(nodes.access(), {Records(), records}, options);
  meanwhile();
  run->Stop();
  KVD_CHECK(run->Await(2 * testing::kTimeout), "operations end with their timeout");
  return ResultOf(run->Look());
}

// Gets are due at a fixed rate, so that a stall counts for every get that it delays.
Contestant GetsDuring(const std::string& name, const KvdNodes& nodes,
                      const std::function<void()>& meanwhile) {
  const load::RunOptions gets{.workload = Uniformly("read=100"),
                              .callers = load::kMaxCallers,
                              .per_second = kGetsPerSecond};
  return {name, [&nodes, gets, meanwhile] { return RunDuring(nodes, gets, kKeys, meanwhile); },
          nodes.pids()};
}

std::function<void()> OneRound(const Plan& plan) {
  return [seconds = plan.seconds] { std::this_thread::sleep_for(Seconds(seconds)); };
}

void PutRecords(const KvdNodes& nodes, uint64_t count) {
  nodes.Write(count, [](uint64_t number) {
    return client::BatchItem{Records().Key(number), std::string(kValueBytes, 'v')};
  });
}

// Of a key that is none of the records.
client::BatchItem OtherPut(uint64_t number) {
  return {KeyOf(static_cast<int64_t>(number)), std::string(kValueBytes, 'v')};
}

double P99Ratio(const Figure& figure) {
  return figure.standings[1].typical.p99_ms / figure.standings[0].typical.p99_ms;
}

void ScanTombstones(const Plan& plan, int size, uint64_t keys, Findings& findings) {
  const KvdNodes nodes(size);
  PutRecords(nodes, kKeys);
  nodes.Write(keys, OtherPut);
  nodes.Write(keys, [](uint64_t number) { return client::BatchItem{OtherPut(number).key}; });

  double scans = 0;
  double pages = 0;
  Seconds scanning{};
  const auto scan = [&] {
    const auto began = WallClock::now();
    for (; WallClock::now() - began < Seconds(plan.seconds); ++scans) {
      client::ScanIterator iterator(nodes.client(), {.start = KeyOf(0)});
      while (const auto page = *iterator.NextPage()) {
        KVD_CHECK(page->entries.empty(), "a deleted key is not listed");
        ++pages;
      }
    }
    scanning += WallClock::now() - began;
  };
  PrintHeader();
  findings.ratios[fmt::format("tombstones_get_p99_{}", size)] =
      P99Ratio(AddFigure(findings, Measure(fmt::format("get, nodes: {}", size),
                                           {GetsDuring("alone", nodes, OneRound(plan)),
                                            GetsDuring("beside the scans", nodes, scan)},
                                           plan.rounds)));
  fmt::print("a scan over {} deleted keys took {:.3f} s and {:.1f} pages\n", keys,
             scanning.count() / scans, pages / scans);
}

}  // namespace

void CompareTtl(const Plan& plan, uint64_t keys, Findings& findings) {
  const KvdNodes without;
  const KvdNodes with;
  PutRecords(without, keys);
  PutRecords(with, keys);
  PrintHeader();
  for (const size_t callers : {size_t{1}, size_t{64}, size_t{2000}}) {
    const auto puts = [&](const std::string& name, const KvdNodes& nodes, client::Expiry expiry) {
      const load::RunOptions options{
          .workload = Uniformly("update=100"), .callers = callers, .expiry = expiry};
      return Contestant{name,
                        [&, options] { return RunDuring(nodes, options, keys, OneRound(plan)); },
                        nodes.pids()};
    };
    const Figure& figure = AddFigure(
        findings,
        Measure(fmt::format("put, {}", callers),
                {puts("no TTL", without, {}), puts("TTL of 1 h", with, client::Expiry::Ttl(1h))},
                plan.rounds));
    findings.ratios[fmt::format("ttl_put_{}", callers)] =
        figure.standings[1].typical.per_second / figure.standings[0].typical.per_second;
  }
}

void MeasureMassExpiry(const Plan& plan, uint64_t keys, Findings& findings) {
  const KvdNodes nodes;
  PutRecords(nodes, kKeys);

  // The end must lie after the last put. A first pass shows how long the puts take.
  const auto began = WallClock::now();
  nodes.Write(keys, OtherPut);
  const auto quiet_at = WallClock::now() + 4 * (WallClock::now() - began) + 10s;
  const auto end = quiet_at + std::chrono::ceil<Duration>(Seconds(plan.seconds * plan.rounds));
  nodes.Write(keys, [&](uint64_t number) {
    client::BatchItem item = OtherPut(number);
    item.expiry =
        client::Expiry::At(static_cast<UnixMillis>(end.time_since_epoch() / 1ms) + number % 1000);
    return item;
  });
  KVD_CHECK(WallClock::now() < quiet_at, "the puts took too long; run it on an idle machine");
  std::this_thread::sleep_until(quiet_at);

  Seconds clearing{};
  const auto await_end = [&] { std::this_thread::sleep_until(end); };
  const auto await_clearing = [&] {
    const auto copies = static_cast<double>(keys * nodes.pids().size());
    while (nodes.SumOf("kvd_partition_expired_keys_total") < copies) {
      KVD_CHECK(WallClock::now() < end + 10min, "the expired keys are not deleted");
      std::this_thread::sleep_for(1s);
    }
    clearing = WallClock::now() - end;
  };
  PrintHeader();
  findings.ratios["expiring_get_p99"] =
      P99Ratio(AddFigure(findings, Measure("get",
                                           {GetsDuring("before", nodes, await_end),
                                            GetsDuring("while keys expire", nodes, await_clearing)},
                                           /*rounds=*/1)));
  fmt::print("{} keys were deleted on all replicas {:.0f} s after the first one ended\n", keys,
             clearing.count());
}

// A single node has a core to spare even on a small machine. It shows what gets wait for in kvd,
// apart from the CPU.
void MeasureTombstoneScans(const Plan& plan, uint64_t keys, Findings& findings) {
  for (const int size : {1, 3}) ScanTombstones(plan, size, keys, findings);
}

}  // namespace kvd::bench
