#include "tests/bench/versus/itself.h"

#include <fmt/format.h>

#include <cstdio>
#include <string>
#include <vector>

#include "common/check.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load.h"
#include "tests/support/cluster.h"

namespace kvd::bench {
namespace {

constexpr int64_t kFewKeys = 100'000;
constexpr int64_t kManyKeys = 10'000'000;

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
      {"put_pipelined", Api::kKvdPipeline, Operation::kPut, 2000},
      {"get_pipelined", Api::kKvdPipeline, Operation::kGet, 2000},
  };
  return all;
}

class Variant {
 public:
  Variant(std::string name, int shards, int64_t keys)
      : name_(std::move(name)), keys_(keys), cluster_({.shards = shards}) {
    for (int node = 1; node <= cluster_.size(); ++node) {
      endpoints_.push_back(cluster_.address(node));
      pids_.push_back(cluster_.process(node).pid());
    }
    const std::string failure = FillKvd(endpoints_, keys_);
    KVD_CHECK(failure.empty(), fmt::format("fill {}: {}", name_, failure));
  }

  [[nodiscard]] Contestant Under(const Shape& shape, double seconds) const {
    const LoadOptions load{.api = shape.api,
                           .operation = shape.operation,
                           .endpoints = endpoints_,
                           .outstanding = shape.outstanding,
                           .seconds = seconds,
                           .keys = keys_};
    return {name_, [load] { return RunLoad(load); }, pids_};
  }

  [[nodiscard]] const std::vector<pid_t>& pids() const { return pids_; }

 private:
  const std::string name_;
  const int64_t keys_;
  testing::Cluster cluster_;
  std::vector<std::string> endpoints_;
  std::vector<pid_t> pids_;
};

}  // namespace

void CompareShards(const Plan& plan, Findings& findings) {
  PrintHeader();
  const Variant one("1 shard", 1, kFewKeys);
  const Variant two("2 shards", 2, kFewKeys);
  for (const Shape& shape : Shapes()) {
    const Figure& figure = AddFigure(
        findings,
        Measure(shape.name, {one.Under(shape, plan.seconds), two.Under(shape, plan.seconds)},
                plan.rounds));
    findings.ratios["shards_cpu_" + shape.name] =
        figure.standings[1].cpu_us / figure.standings[0].cpu_us;
  }
}

void CompareKeys(const Plan& plan, Findings& findings) {
  PrintHeader();
  const Variant few("100 k keys", 0, kFewKeys);
  const Variant many("10 M keys", 0, kManyKeys);
  AwaitRest(many.pids());
  for (const Shape& shape : Shapes()) {
    const Figure& figure = AddFigure(
        findings,
        Measure(shape.name, {few.Under(shape, plan.seconds), many.Under(shape, plan.seconds)},
                plan.rounds));
    findings.ratios["keys_" + shape.name] =
        figure.standings[1].typical.per_second / figure.standings[0].typical.per_second;
  }
}

}  // namespace kvd::bench
