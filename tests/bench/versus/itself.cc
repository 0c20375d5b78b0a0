#include "tests/bench/versus/itself.h"

#include <string>
#include <vector>

#include "tests/bench/versus/contestants.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/load.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kFewKeys = 100'000;

struct Shape {
  std::string name;
  Api api;
  load::Workload workload;
  int outstanding;
};

const std::vector<Shape>& Shapes() {
  static const std::vector<Shape> all = {
      {"put_unary_64", Api::kKvd, UniformWorkload(Operation::kPut), 64},
      {"get_unary_64", Api::kKvd, UniformWorkload(Operation::kGet), 64},
      {"put_pipelined", Api::kKvdPipeline, UniformWorkload(Operation::kPut), kPipelined},
      {"get_pipelined", Api::kKvdPipeline, UniformWorkload(Operation::kGet), kPipelined},
      {"scan_64", Api::kKvd, *load::ParseWorkload("E"), 64},
  };
  return all;
}

Contestant Variant(const std::string& name, LoadedKvd& store, const Shape& shape) {
  return store.Under(name, shape.api, shape.workload, shape.outstanding);
}

}  // namespace

void CompareShards(const Plan& plan, Findings& findings) {
  PrintHeader();
  LoadedKvd one(kFewKeys, plan.seconds, /*shards=*/1);
  LoadedKvd two(kFewKeys, plan.seconds, /*shards=*/2);
  for (const Shape& shape : Shapes()) {
    const Figure& figure = AddFigure(
        findings,
        Measure(shape.name, {Variant("1 shard", one, shape), Variant("2 shards", two, shape)},
                plan.rounds));
    findings.ratios["shards_cpu_" + shape.name] =
        figure.standings[1].cpu_us / figure.standings[0].cpu_us;
  }
}

void CompareKeys(const Plan& plan, Findings& findings) {
  PrintHeader();
  LoadedKvd few(plan.records / 10, plan.seconds);
  LoadedKvd many(plan.records, plan.seconds);
  for (const Shape& shape : Shapes()) {
    const Figure& figure = AddFigure(findings, Measure(shape.name,
                                                       {Variant("a tenth of the keys", few, shape),
                                                        Variant("all keys", many, shape)},
                                                       plan.rounds));
    findings.ratios["keys_" + shape.name] =
        figure.standings[1].typical.per_second / figure.standings[0].typical.per_second;
  }
}

void CompareInserts(const Plan& plan, Findings& findings) {
  load::RecordCount absent{1'000'000'000};
  const auto inserts = [&](const char* name, const KvdNodes& nodes) {
    const LoadOptions options{.api = Api::kKvdPipeline,
                              .work = {UniformWorkload(Operation::kPut), absent, plan.seconds},
                              .endpoints = nodes.access().endpoints,
                              .outstanding = kPipelined};
    return Contestant{name, [options] { return RunLoad(options); }, nodes.pids()};
  };
  PrintHeader();
  const KvdNodes ours;
  const KvdNodes previous(3, /*shards=*/0, plan.previous);
  // A store that is nearly empty holds all writes in memory, and would pay nothing for its index.
  for (const KvdNodes* nodes : {&ours, &previous}) nodes->Write(plan.records, RecordPut);
  const Figure& figure = AddFigure(
      findings,
      Measure("insert", {inserts("kvd", ours), inserts("previous kvd", previous)}, plan.rounds));
  findings.ratios["previous_insert_cpu"] = figure.standings[0].cpu_us / figure.standings[1].cpu_us;
}

}  // namespace kvd::bench
