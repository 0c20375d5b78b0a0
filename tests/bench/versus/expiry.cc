#include "tests/bench/versus/expiry.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "client/load/run.h"
#include "client/partition_reader.h"
#include "client/scan.h"
#include "common/check.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/cpu.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/windows.h"

namespace kvd::bench {
namespace {

using namespace std::chrono_literals;
using WallClock = std::chrono::system_clock;
using Seconds = std::chrono::duration<double>;

constexpr uint64_t kReadKeys = 10'000;

// A p99 needs more time than a throughput: 30 s with --quick.
constexpr int kWindowsPerRound = 5;

// `length` is in seconds, or a function that returns at the end.
Windows GetsDuring(const KvdNodes& nodes, const auto& length) {
  return RunWindow(nodes, AtRate(Operation::kGet, 2000), kReadKeys, length);
}

// Of a key that is none of the records.
client::BatchItem OtherPut(uint64_t number) {
  return {KeyOf(static_cast<int64_t>(number)), std::string(kValueBytes, 'v')};
}

double P99Ratio(const Windows& disturbed, const Windows& baseline) {
  return disturbed.Result().p99_ms / baseline.Result().p99_ms;
}

// Keeps a snapshot on every node for another minute, so that none merges its deleted keys away.
void HoldSnapshots(std::vector<client::PartitionReader>& readers) {
  for (client::PartitionReader& reader : readers) {
    KVD_CHECK(reader.NextPage()->has_value(), "a partition has more keys than there are windows");
  }
}

void ScanTombstones(const Plan& plan, int size, uint64_t keys, Findings& findings) {
  const KvdNodes nodes(size);
  PutRecords(nodes, kReadKeys);
  nodes.Write(keys, OtherPut);
  std::vector<client::PartitionReader> readers;
  for (uint32_t partition = 0; partition < 24; ++partition) {
    readers.emplace_back(nodes.client(), PartitionId{partition},
                         client::PartitionReadOptions{.max_bytes = 1});
  }
  HoldSnapshots(readers);
  nodes.Write(keys, [](uint64_t number) { return client::BatchItem{OtherPut(number).key}; });
  HoldSnapshots(readers);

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
  AwaitRest(nodes.pids());
  Windows alone;
  Windows beside;
  for (int window = 0; window < kWindowsPerRound * plan.rounds; ++window) {
    HoldSnapshots(readers);
    const Windows scanned = GetsDuring(nodes, scan);
    beside.Add(scanned);
    alone.Add(GetsDuring(nodes, scanned.seconds));
  }
  PrintHeader();
  AddFigure(findings, {fmt::format("get, nodes: {}", size),
                       {alone.Named("alone"), beside.Named("beside the scans")}});
  findings.ratios[fmt::format("tombstones_get_p99_{}", size)] = P99Ratio(beside, alone);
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
          .workload = UniformWorkload(Operation::kPut), .callers = callers, .expiry = expiry};
      return Contestant{
          name, [&, options] { return RunWindow(nodes, options, keys, plan.seconds).Result(); },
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
  PutRecords(nodes, kReadKeys);

  // The end must lie after the last put. A first pass shows how long the puts take.
  const auto began = WallClock::now();
  nodes.Write(keys, OtherPut);
  const auto quiet_at = WallClock::now() + 4 * (WallClock::now() - began) + 10s;
  const double baseline_seconds = kWindowsPerRound * plan.rounds * plan.seconds;
  const auto end = quiet_at + std::chrono::ceil<Duration>(Seconds(baseline_seconds));
  nodes.Write(keys, [&](uint64_t number) {
    client::BatchItem item = OtherPut(number);
    item.expiry =
        client::Expiry::At(static_cast<UnixMillis>(end.time_since_epoch() / 1ms) + number % 1000);
    return item;
  });
  KVD_CHECK(WallClock::now() < quiet_at, "the puts took too long; run it on an idle machine");
  AwaitRest(nodes.pids(), std::chrono::floor<std::chrono::seconds>(quiet_at - WallClock::now()));
  std::this_thread::sleep_until(quiet_at);

  Seconds clearing{};
  const auto await_end = [&] { std::this_thread::sleep_until(end); };
  const auto await_clearing = [&] {
    const auto copies = static_cast<double>(keys * nodes.pids().size());
    while (nodes.SumOf("kvd_partition_expired_keys_total") < copies) {
      KVD_CHECK(WallClock::now() < end + 30min, "the expired keys are not deleted");
      std::this_thread::sleep_for(1s);
    }
    clearing = WallClock::now() - end;
  };
  const Windows before = GetsDuring(nodes, await_end);
  const Windows during = GetsDuring(nodes, await_clearing);
  AwaitRest(nodes.pids());
  const Windows after = GetsDuring(nodes, baseline_seconds);
  Windows baseline = before;
  baseline.Add(after);
  PrintHeader();
  AddFigure(findings, {"get",
                       {before.Named("before"), during.Named("while keys expire"),
                        after.Named("after"), baseline.Named("before and after")}});
  findings.ratios["expiring_get_p99"] = P99Ratio(during, baseline);
  fmt::print("{} keys were deleted on all replicas {:.0f} s after the first one ended\n", keys,
             clearing.count());
}

// A single node has a core to spare even on a small machine. It shows what gets wait for in kvd,
// apart from the CPU.
void MeasureTombstoneScans(const Plan& plan, uint64_t keys, Findings& findings) {
  for (const int size : {1, 3}) ScanTombstones(plan, size, keys, findings);
}

}  // namespace kvd::bench
