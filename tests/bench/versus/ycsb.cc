#include "tests/bench/versus/ycsb.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "client/load/workload.h"
#include "tests/bench/versus/contestants.h"
#include "tests/bench/versus/figure.h"

namespace kvd::bench {

Findings CompareYcsb(const Plan& plan, std::string_view workloads) {
  LoadedKvd ours(plan.records, plan.seconds);
  LoadedKvd preferring(plan.records, plan.seconds);
  preferring.PreferFirst();
  LoadedEtcd etcd(plan);
  LoadedRedis redis(plan, RedisTrio::Indexed::kYes);
  Findings findings{
      .seconds = plan.seconds, .rounds = plan.rounds, .records = plan.records, .ycsb = true};
  PrintHeader();
  // D and E come last, because a faster store inserts more records in them.
  for (const std::string name : {"A, update heavy", "B, read mostly", "C, read only",
                                 "F, read-modify", "D, read latest", "E, short scans"}) {
    if (workloads.find(name.front()) == std::string_view::npos) continue;
    const load::Workload workload = *load::ParseWorkload(name.substr(0, 1));
    const std::vector<Contestant> all = {
        ours.Under("kvd", Api::kKvd, workload, kYcsbCallers),
        ours.Under("threads", Api::kKvdThreads, workload, kYcsbCallers),
        ours.Under("callbacks", Api::kKvdPipeline, workload, kYcsbCallers),
        preferring.Under("preferred, threads", Api::kKvdThreads, workload, kYcsbCallers),
        preferring.Under("preferred, callbacks", Api::kKvdPipeline, workload, kYcsbCallers),
        etcd.Under(workload, kYcsbCallers, LoadedEtcd::Route::kInTurn),
        etcd.Under(workload, kYcsbCallers, LoadedEtcd::Route::kLeader),
        redis.Under("Valkey, WAIT 1", workload, kYcsbCallers, /*pipeline=*/1)};
    const Figure& figure = findings.figures.emplace_back(Measure(name, all, plan.rounds));
    Print(figure);
    findings.ratios[fmt::format("etcd_ycsb_{}", workload.name)] = figure.RatioTo("etcd");
    findings.ratios[fmt::format("redis_wait_ycsb_{}", workload.name)] = figure.RatioTo("Valkey");
    for (const char* way : {"threads", "callbacks", "preferred, threads", "preferred, callbacks"}) {
      findings.ratios[fmt::format("etcd_ycsb_{}, {}", workload.name, way)] =
          figure.Ratio(way, "etcd");
    }
  }
  std::ranges::sort(findings.figures, {}, &Figure::name);
  return findings;
}

}  // namespace kvd::bench
