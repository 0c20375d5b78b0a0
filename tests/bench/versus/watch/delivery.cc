#include "tests/bench/versus/watch/delivery.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/stores/etcd.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/watch/watchers.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kDeliveryKeys = 10'000;

struct DeliveryLoad {
  int writers = 1;
  size_t watchers = 1;
  double seconds = 0;
};

struct WatchedStore {
  Api put_api;
  std::vector<std::string> put_endpoints;
  WatchApi watch_api;
  std::vector<std::string> watch_endpoints;
};

// What happened in one turn, or in several together.
struct Delivered {
  Arrivals arrivals{};
  double seconds = 0;
  double puts = 0;
  uint64_t failed_puts = 0;
  std::string first_failure{};

  void Add(const Delivered& other) {
    arrivals.Add(other.arrivals);
    seconds += other.seconds;
    puts += other.puts;
    if (failed_puts == 0) first_failure = other.first_failure;
    failed_puts += other.failed_puts;
  }

  [[nodiscard]] LoadResult Result() const {
    LoadResult result = Summarise(arrivals.ages, seconds);
    result.failed = failed_puts + arrivals.ended;
    result.first_failure = failed_puts > 0 ? first_failure : arrivals.first_end;
    return result;
  }
};

// Events that have not arrived when the writers stop do not count.
Delivered Deliver(const WatchedStore& store, const DeliveryLoad& load) {
  Watchers watchers({.api = store.watch_api,
                     .endpoints = store.watch_endpoints,
                     .count = load.watchers,
                     .subject = {.prefix = std::string(kKeyPrefix)}});
  load::RecordCount records(kDeliveryKeys);
  const LoadResult puts =
      RunLoad({.api = store.put_api,
               .work = {UniformWorkload(Operation::kPut), records, load.seconds},
               .endpoints = store.put_endpoints,
               .outstanding = load.writers,
               .stamps_values = true});
  return {.arrivals = watchers.Stop(),
          .seconds = puts.operations > 0 ? puts.operations / puts.per_second : load.seconds,
          .puts = puts.operations,
          .failed_puts = puts.failed,
          .first_failure = puts.first_failure};
}

// It matters whether the watcher's node is etcd's leader, so a single watcher visits every node.
Delivered DeliverAtAllNodes(const WatchedStore& store, DeliveryLoad load) {
  if (load.watchers > 1) return Deliver(store, load);
  load.seconds /= static_cast<double>(store.watch_endpoints.size());
  Delivered all;
  for (const std::string& endpoint : store.watch_endpoints) {
    WatchedStore one_node = store;
    one_node.watch_endpoints = {endpoint};
    all.Add(Deliver(one_node, load));
  }
  return all;
}

void PrintDelivered(const std::string& store, const Delivered& all, size_t watchers) {
  const double due = all.puts * static_cast<double>(watchers);
  fmt::print("  {}: {:.0f} puts/s, {:.1f} % of their events arrived in time, {} catching up\n",
             store, all.puts / all.seconds,
             100 * static_cast<double>(all.arrivals.ages.count()) / due, all.arrivals.catching_up);
}

class WatchedStores {
 public:
  Figure AddFigureOf(const DeliveryLoad& load, int rounds, Findings& findings) const {
    Delivered of_kvd;
    Delivered of_etcd;
    const auto turn = [&load](const WatchedStore& store, Delivered& all) {
      const Delivered delivered = DeliverAtAllNodes(store, load);
      all.Add(delivered);
      return delivered.Result();
    };
    Figure figure = AddFigure(
        findings, Measure(fmt::format("watch, {}>{}", load.writers, load.watchers),
                          {{"kvd", [&] { return turn(KvdStore(), of_kvd); }, kvd_.pids()},
                           {"etcd", [&] { return turn(EtcdStore(), of_etcd); }, etcd_.pids()}},
                          rounds));
    PrintDelivered("kvd", of_kvd, load.watchers);
    PrintDelivered("etcd", of_etcd, load.watchers);
    return figure;
  }

 private:
  [[nodiscard]] WatchedStore KvdStore() const {
    return {Api::kKvd, kvd_.access().endpoints, WatchApi::kKvd, kvd_.access().endpoints};
  }

  [[nodiscard]] WatchedStore EtcdStore() const {
    return {Api::kEtcd, {etcd_.AwaitLeader()}, WatchApi::kEtcd, etcd_.endpoints()};
  }

  const EtcdCluster etcd_;
  const KvdNodes kvd_;
};

}  // namespace

void CompareDelivery(const Plan& plan, Findings& findings) {
  const WatchedStores stores;
  fmt::print("events, by writers>watchers\n");
  PrintHeader();
  const Figure alone = stores.AddFigureOf({.seconds = plan.seconds}, plan.rounds, findings);
  const LoadResult& ours = alone.Of("kvd").typical;
  const LoadResult& theirs = alone.Of("etcd").typical;
  findings.ratios["etcd_watch_p50"] = ours.p50_ms / theirs.p50_ms;
  findings.ratios["etcd_watch_p99"] = ours.p99_ms / theirs.p99_ms;
  for (const size_t watchers : {size_t{1}, size_t{100}, size_t{1000}}) {
    const DeliveryLoad load{.writers = 64, .watchers = watchers, .seconds = plan.seconds};
    findings.ratios[fmt::format("etcd_watch_events_{}", watchers)] =
        stores.AddFigureOf(load, plan.rounds, findings).RatioTo("etcd");
  }
}

}  // namespace kvd::bench
