#include "tests/bench/versus/itself.h"

#include <string>
#include <vector>

#include "tests/bench/versus/contestants.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/load.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kFewKeys = 100'000;
constexpr uint64_t kManyKeys = 10'000'000;

struct Shape {
  std::string name;
  Api api;
  Operation operation;
  int outstanding;
};

const std::vector<Shape>& Shapes() {
  static const std::vector<Shape> all = {
      {"put_unary_64", Api::kKvd, Operation::kPut, 64},
      {"get_unary_64", Api::kKvd, Operation::kGet, 64},
      {"put_pipelined", Api::kKvdPipeline, Operation::kPut, kPipelined},
      {"get_pipelined", Api::kKvdPipeline, Operation::kGet, kPipelined},
  };
  return all;
}

Contestant Variant(const std::string& name, LoadedKvd& store, const Shape& shape) {
  return store.Under(name, shape.api, UniformWorkload(shape.operation), shape.outstanding);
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
  LoadedKvd few(kFewKeys, plan.seconds);
  LoadedKvd many(kManyKeys, plan.seconds);
  for (const Shape& shape : Shapes()) {
    const Figure& figure = AddFigure(
        findings,
        Measure(shape.name, {Variant("100 k keys", few, shape), Variant("10 M keys", many, shape)},
                plan.rounds));
    findings.ratios["keys_" + shape.name] =
        figure.standings[1].typical.per_second / figure.standings[0].typical.per_second;
  }
}

}  // namespace kvd::bench
