#include "tests/bench/versus/events/event_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <string_view>
#include <utility>

#include "client/pipeline.h"
#include "client/transaction.h"
#include "common/check.h"
#include "tests/bench/versus/events/readers.h"
#include "tests/bench/versus/load/library_load.h"
#include "tests/bench/versus/stores/etcd.h"
#include "tests/bench/versus/stores/kvd_nodes.h"

namespace kvd::bench {
namespace {

constexpr int kTransactionWriters = 32;
constexpr int kAppenders = 64;
constexpr int kRangeCallers = 16;
constexpr uint64_t kKeysOfSharedRange = 20;
constexpr uint64_t kValuesPerAppend = 1000;

// A turn at the shared range begins with a conflict of all callers, and has few commits a second.
// It is this many times as long as the other turns, so that its beginning does not dominate.
constexpr double kRangeTurnFactor = 4;

// The older events of the long log are short, because only their number matters.
constexpr size_t kOldEventBytes = 10;

class EventLogBench {
 public:
  EventLogBench(const Plan& plan, const EventLogOptions& options, Findings& findings)
      : plan_(plan), long_log_(options.long_log), findings_(findings) {}

  void CompareTransactions() {
    const auto writers = [&](std::string name, bool appends) {
      return Threads(std::move(name), kTransactionWriters, [=, this](Random& random) {
        return FailureOf(kvd_.client().Transact([&](client::Transaction& txn) {
          txn.Put(AnyKey(random), RandomValue(random));
          if (appends) return txn.Append("{orders}/events", RandomValue(random));
          txn.Put(AnyKey(random), RandomValue(random));
        }));
      });
    };
    findings_.ratios["append_by_two_puts"] =
        Add("transaction, 32", {writers("put and append", true), writers("two puts", false)})
            .RatioTo("two puts");
  }

  void CompareAppends() {
    const EtcdCluster etcd;
    const auto puts = [&](std::string name, std::vector<std::string> endpoints) {
      LoadOptions load = UnaryWrites();
      load.api = Api::kEtcd;
      load.endpoints = std::move(endpoints);
      return Contestant{std::move(name), [load] { return RunLoad(load); }, etcd.pids()};
    };
    const Contestant threads = Threads("kvd, threads", kAppenders, [this](Random& random) {
      return FailureOf(kvd_.client().Append("{log}/threads", RandomValue(random)));
    });
    const Figure figure =
        Add("append, 64",
            {UnaryAppends("kvd, unary", [] { return "{log}/unary"; }), threads,
             puts("etcd, in turn", etcd.endpoints()), puts("etcd, leader", {etcd.AwaitLeader()})});
    findings_.ratios["append_by_etcd_put"] = figure.RatioTo("etcd");
    findings_.ratios["append_by_etcd_put, threads"] = figure.Ratio(threads.name, "etcd");
  }

  void CompareLatency() {
    const auto watch = [this] {
      return MeasureWatchLatency(kvd_.access(), NewName(), plan_.seconds);
    };
    const Figure figure = Add(
        "delivery",
        {FollowerLatency("follower", [this] { return NewName(); }), {"watch", watch, kvd_.pids()}});
    findings_.ratios["follower_latency_by_watch"] = LatencyRatio(figure);
  }

  void CompareCatchUp() {
    const std::string log = NewName();
    Fill(log, plan_.records, kValueBytes);
    const auto scan = [&] { return MeasureScan(kvd_.client(), log + "/", plan_.records); };
    findings_.ratios["catch_up_by_scan"] =
        Add("catching up",
            {CatchUp("follower", log, 0, plan_.records), {"scan", scan, kvd_.pids()}})
            .RatioTo("scan");
  }

  void CompareRangeCallers() {
    const auto key = [](uint64_t number) { return fmt::format("members/{}", number); };
    kvd_.Write(kKeysOfSharedRange, [&](uint64_t number) {
      return client::BatchItem{key(number), std::string(kValueBytes, 'v')};
    });
    const auto commit = [&](Random& random) {
      return FailureOf(kvd_.client().Transact([&](client::Transaction& txn) {
        if (!txn.Scan({.prefix = "members/"}).ok()) return;
        txn.Put(key(random.Below(kKeysOfSharedRange)), RandomValue(random));
      }));
    };
    const auto callers = [&](std::string name, int count) {
      const auto run = [=, this] {
        return RunCallers(count, kRangeTurnFactor * plan_.seconds, commit);
      };
      return Contestant{std::move(name), run, kvd_.pids()};
    };
    const Figure figure =
        Add("shared range", {callers("16 callers", kRangeCallers), callers("1 caller", 1)});
    findings_.ratios["range_cpu_of_16_by_1"] =
        figure.Of("16 callers").cpu_us / figure.Of("1 caller").cpu_us;
  }

  // The two logs have different tags, so that the empty one is also in an empty partition.
  void CompareLengths() {
    const std::string log = "{long}/events";
    const auto began = std::chrono::steady_clock::now();
    Fill(log, long_log_, kOldEventBytes);
    fmt::print("  appended {} events in {:.0f} s\n", long_log_, SecondsSince(began));

    const uint64_t tail = std::max<uint64_t>(plan_.records / 4, 1);
    const std::string only_tail = NewName();
    // The logs take turns, or else only the events of the second would still be in memory.
    constexpr uint64_t kEventsPerTurn = 10 * kValuesPerAppend;
    for (uint64_t done = 0; done < tail; done += kEventsPerTurn) {
      Fill(log, std::min(kEventsPerTurn, tail - done), kValueBytes);
      Fill(only_tail, std::min(kEventsPerTurn, tail - done), kValueBytes);
    }
    findings_.ratios["long_log_catch_up_by_empty"] =
        Add("catching up",
            {CatchUp("long log", log, long_log_, tail), CatchUp("empty log", only_tail, 0, tail)})
            .RatioTo("empty log");

    const LogOfTurn same = [&] { return std::string(log); };
    const LogOfTurn empty = [this] { return NewName(); };
    findings_.ratios["long_log_latency_by_empty"] = LatencyRatio(
        Add("delivery", {FollowerLatency("long log", same), FollowerLatency("empty log", empty)}));
    findings_.ratios["long_log_append_by_empty"] =
        Add("append, 64", {UnaryAppends("long log", same), UnaryAppends("empty log", empty)})
            .RatioTo("empty log");
  }

 private:
  using LogOfTurn = std::function<std::string()>;

  static std::string FailureOf(const auto& result) {
    return result.ok() ? std::string() : result.error().message;
  }

  static double LatencyRatio(const Figure& figure) {
    return figure.standings[0].typical.p50_ms / figure.standings[1].typical.p50_ms;
  }

  [[nodiscard]] std::string AnyKey(Random& random) const {
    return KeyAt(PositionOf(random.Below(plan_.records)));
  }

  // All these names are in one partition, so the two sides of a comparison have the same owner.
  std::string NewName() { return fmt::format("{{log}}/{}", ++names_); }

  Figure Add(const std::string& name, const std::vector<Contestant>& contestants) {
    return AddFigure(findings_, Measure(name, contestants, plan_.rounds));
  }

  [[nodiscard]] Contestant Threads(std::string name, int callers, const BlockingCall& call) const {
    return {std::move(name), [=, this] { return RunCallers(callers, plan_.seconds, call); },
            kvd_.pids()};
  }

  LoadOptions UnaryWrites() {
    return {.work = {UniformWorkload(Operation::kPut), records_, plan_.seconds},
            .endpoints = kvd_.access().endpoints,
            .outstanding = kAppenders};
  }

  Contestant UnaryAppends(std::string name, const LogOfTurn& log) {
    const auto run = [this, log] {
      LoadOptions load = UnaryWrites();
      load.event_log = log();
      return RunLoad(load);
    };
    return {std::move(name), run, kvd_.pids()};
  }

  [[nodiscard]] Contestant FollowerLatency(std::string name, const LogOfTurn& log) const {
    return {std::move(name),
            [this, log] { return MeasureFollowerLatency(kvd_.access(), log(), plan_.seconds); },
            kvd_.pids()};
  }

  [[nodiscard]] Contestant CatchUp(std::string name, const std::string& log, uint64_t after,
                                   uint64_t events) const {
    return {std::move(name),
            [=, this] { return MeasureCatchUp(kvd_.client(), log, after, events); }, kvd_.pids()};
  }

  void Fill(const std::string& log, uint64_t events, size_t value_bytes) const {
    auto pipeline = client::Pipeline::Open(kvd_.access(), {.max_underway = 4});
    Random random(events);
    for (uint64_t done = 0; done < events; done += kValuesPerAppend) {
      std::vector<client::BatchItem> items(std::min(kValuesPerAppend, events - done));
      for (client::BatchItem& item : items) {
        item = {.key = log,
                .value = std::string(RandomValue(random).substr(0, value_bytes)),
                .action = client::BatchItem::Action::kAppend};
      }
      pipeline->Batch(items, [](const client::Result<client::BatchAnswer>& answer) {
        KVD_CHECK(answer.ok(), "fill an event log: " + answer.error().message);
      });
    }
    pipeline->AwaitAll();
  }

  const Plan& plan_;
  const uint64_t long_log_;
  Findings& findings_;
  const KvdNodes kvd_{{.partitions = 256}};
  load::RecordCount records_{plan_.records};
  uint64_t names_ = 0;
};

struct EventLogPart {
  std::string_view name;
  void (EventLogBench::*compare)();
};

constexpr std::array kEventLogParts = {
    EventLogPart{"transactions", &EventLogBench::CompareTransactions},
    EventLogPart{"appends", &EventLogBench::CompareAppends},
    EventLogPart{"latency", &EventLogBench::CompareLatency},
    EventLogPart{"catch-up", &EventLogBench::CompareCatchUp},
    EventLogPart{"range", &EventLogBench::CompareRangeCallers},
    EventLogPart{"long", &EventLogBench::CompareLengths}};

}  // namespace

std::vector<std::string> EventLogParts() {
  std::vector<std::string> names;
  names.reserve(kEventLogParts.size());
  for (const EventLogPart& part : kEventLogParts) names.emplace_back(part.name);
  return names;
}

void CompareEventLogs(const Plan& plan, const EventLogOptions& options, Findings& findings) {
  PrintHeader();
  for (const EventLogPart& part : kEventLogParts) {
    if (std::ranges::count(options.parts, part.name) == 0) continue;
    EventLogBench bench(plan, options, findings);
    (bench.*part.compare)();
  }
}

}  // namespace kvd::bench
