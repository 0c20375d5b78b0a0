#include "tests/bench/versus/itself.h"

#include <string>
#include <vector>

#include "common/check.h"
#include "tests/bench/versus/contestants.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/load.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kFewKeys = 100'000;
constexpr double kPagesToWarmUp = 50'000;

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
  const auto both = [&](const Shape& shape) {
    return std::vector{Variant("a tenth of the keys", few, shape),
                       Variant("all keys", many, shape)};
  };
  const auto measure = [&](const std::string& name, const Shape& shape) {
    const Figure& figure = AddFigure(findings, Measure(name, both(shape), plan.rounds));
    findings.ratios["keys_" + name] = 1 / figure.RatioTo("all keys");
  };
  for (const Shape& shape : Shapes()) measure(shape.name, shape);
  // The first scans pay for what the puts have left: cold caches, and files that are not merged.
  const Shape& scans = Shapes().back();
  for (const Contestant& store : both(scans)) {
    for (double pages = 0; pages < kPagesToWarmUp;) {
      const LoadResult turn = store.run();
      KVD_CHECK(turn.failed == 0, turn.first_failure);
      pages += turn.operations;
    }
  }
  measure("scan_sustained", scans);
}

}  // namespace kvd::bench
