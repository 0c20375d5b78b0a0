#include "tests/bench/versus/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "tests/bench/versus/contestants.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/load.h"
#include "tests/bench/versus/stores/redis_cluster.h"

namespace kvd::bench {
namespace {

constexpr int kEchoCallers = 64;

class Comparison {
 public:
  explicit Comparison(const Plan& plan) : plan_(plan) { redis_cluster_.Fill(plan.records); }

  Findings Run() {
    PrintHeader();
    // Gets come first, because a burst of puts leaves the gets of etcd 3.4 slow.
    for (const Operation operation : {Operation::kGet, Operation::kPut}) {
      for (const int outstanding : plan_.callers) Unary(operation, outstanding);
      Pipelined(operation);
    }
    return std::move(findings_);
  }

 private:
  using Route = LoadedEtcd::Route;

  [[nodiscard]] Work WorkOf(Operation operation) {
    return {UniformWorkload(operation), records_, plan_.seconds};
  }

  [[nodiscard]] Contestant Clustered(Fsync fsync, Operation operation) {
    return {fsync == Fsync::kAlways ? "Valkey Cluster, always" : "Valkey Cluster, everysec",
            [=, this] {
              return redis_cluster_.Run(fsync, WorkOf(operation), kPipelined / kRedisConnections);
            },
            redis_cluster_.pids()};
  }

  // kvd's service with nothing behind it.
  [[nodiscard]] Contestant Echo() {
    return {"bare gRPC",
            [this] {
              return RunLoad({.api = Api::kKvd,
                              .work = WorkOf(Operation::kGet),
                              .endpoints = {echo_port_.address()},
                              .outstanding = kEchoCallers});
            },
            {echo_.pid()}};
  }

  const Figure& Add(Figure figure) {
    Print(figure);
    return findings_.figures.emplace_back(std::move(figure));
  }

  static std::string_view NameOf(Operation operation) {
    return operation == Operation::kPut ? "put" : "get";
  }

  void Unary(Operation operation, int outstanding) {
    const std::string_view verb = NameOf(operation);
    const load::Workload workload = UniformWorkload(operation);
    std::vector<Contestant> all = {kvd_.Under("kvd", Api::kKvd, workload, outstanding),
                                   etcd_.Under(workload, outstanding, Route::kInTurn),
                                   etcd_.Under(workload, outstanding, Route::kLeader)};
    const bool has_echo = operation == Operation::kGet && outstanding == kEchoCallers;
    if (has_echo) all.push_back(Echo());
    const Figure& figure =
        Add(Measure(fmt::format("{}, unary, {}", verb, outstanding), all, plan_.rounds));
    const LoadResult& ours = figure.standings[0].typical;
    const LoadResult& theirs = figure.Fastest("etcd")->typical;
    const std::string suffix = fmt::format("{}_unary_{}", verb, outstanding);
    auto& ratios = findings_.ratios;
    ratios["etcd_" + suffix] = figure.RatioTo("etcd");
    ratios["etcd_p50_" + suffix] = ours.p50_ms / theirs.p50_ms;
    ratios["etcd_p99_" + suffix] = ours.p99_ms / theirs.p99_ms;
    if (has_echo) ratios["echo_get_unary"] = figure.RatioTo("bare gRPC");
  }

  void Pipelined(Operation operation) {
    const std::string_view verb = NameOf(operation);
    const load::Workload workload = UniformWorkload(operation);
    std::vector<Contestant> all = {
        kvd_.Under("kvd, pipelined", Api::kKvdPipeline, workload, kPipelined),
        etcd_.Under(workload, 256, Route::kInTurn),
        etcd_.Under(workload, 256, Route::kLeader),
        etcd_.Under(workload, 1000, Route::kInTurn),
        etcd_.Under(workload, 1000, Route::kLeader),
        Clustered(Fsync::kAlways, operation),
        Clustered(Fsync::kEverySecond, operation)};
    const Figure& figure = operation == Operation::kPut
                               ? AddPipelinedPuts(all)
                               : Add(Measure("get, pipelined", all, plan_.rounds));
    auto& ratios = findings_.ratios;
    ratios[fmt::format("etcd_{}_pipelined", verb)] =
        figure.standings[0].typical.per_second / BestOfEtcd(verb);
    ratios[fmt::format("redis_cluster_always_{}_pipelined", verb)] =
        figure.RatioTo("Valkey Cluster, always");
    ratios[fmt::format("redis_cluster_everysec_{}_pipelined", verb)] =
        figure.RatioTo("Valkey Cluster, everysec");
  }

  // Redis with WAIT and two kvds with fewer keys take part in the same rounds as `all`.
  const Figure& AddPipelinedPuts(std::vector<Contestant> all) {
    const load::Workload puts = UniformWorkload(Operation::kPut);
    LoadedKvd small(10'000, plan_.seconds);
    LoadedKvd medium(100'000, plan_.seconds);
    all.push_back(redis_.Under("Valkey, WAIT 1", puts, kRedisConnections, 16));
    all.push_back(redis_.Under("Valkey, WAIT 1, 2000", puts, kRedisConnections,
                               kPipelined / kRedisConnections));
    all.push_back(medium.Under("100 k keys", Api::kKvdPipeline, puts, kPipelined));
    all.push_back(small.Under("10 k keys", Api::kKvdPipeline, puts, kPipelined));
    Figure figure = Measure("put, pipelined", all, plan_.rounds);
    Print(figure);
    findings_.ratios["redis_wait_put_pipelined"] = figure.RatioTo("Valkey, WAIT");
    findings_.ratios["keys_10k_put_pipelined"] = figure.RatioTo("10 k keys");
    findings_.itself.push_back(
        {"put, by keys", {figure.standings[0], figure.Of("100 k keys"), figure.Of("10 k keys")}});
    figure.standings.resize(all.size() - 2);
    return findings_.figures.emplace_back(std::move(figure));
  }

  // Per second, of any number of callers.
  [[nodiscard]] double BestOfEtcd(std::string_view verb) const {
    double best = 0;
    for (const Figure& figure : findings_.figures) {
      if (!figure.name.starts_with(verb)) continue;
      best = std::max(best, figure.Fastest("etcd")->typical.per_second);
    }
    return best;
  }

  const Plan plan_;
  load::RecordCount records_{plan_.records};  // Of Redis Cluster and the echo.
  testing::ReservedPort echo_port_;
  testing::Process echo_{{.command = {"/proc/self/exe", "--serve-echo", echo_port_.address()}}};
  LoadedKvd kvd_{plan_.records, plan_.seconds};
  LoadedEtcd etcd_{plan_};
  LoadedRedis redis_{plan_, RedisTrio::Indexed::kNo};
  RedisCluster redis_cluster_;
  Findings findings_{.seconds = plan_.seconds, .rounds = plan_.rounds, .records = plan_.records};
};

}  // namespace

Findings Compare(const Plan& plan) {
  const auto began = std::chrono::steady_clock::now();
  Comparison comparison(plan);
  fmt::print("{} keys in each store, loaded in {:.0f} s\n", plan.records, SecondsSince(began));
  return comparison.Run();
}

}  // namespace kvd::bench
