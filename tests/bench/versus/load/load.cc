#include "tests/bench/versus/load/load.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "client/client.h"
#include "client/pipeline.h"
#include "common/check.h"
#include "tests/bench/versus/load/turn.h"
#include "tests/bench/versus/load/unary_load.h"

namespace kvd::bench {
namespace {

// Callers of the library. They all run on the pipeline's thread, so they need no lock.
class PipelineLoad {
 public:
  explicit PipelineLoad(const LoadOptions& options)
      : options_(options),
        pipeline_(
            *client::Pipeline::Open({.endpoints = options.endpoints},
                                    {.max_underway = static_cast<size_t>(options.outstanding)})) {}

  LoadResult Run() {
    // Connects to all nodes before anything is measured.
    for (int i = 0; i < 100; ++i) pipeline_.Exists(KeyOf(i), [](const auto&) {});
    pipeline_.AwaitAll();
    pipeline_.Exists(KeyOf(0), [this](const auto&) {
      turn_.emplace(options_.work);
      for (int i = 0; i < options_.outstanding; ++i) Ask(turn_->Tick());
    });
    pipeline_.AwaitAll();
    return turn_->Result();
  }

 private:
  // The callbacks are small enough to need no allocation.
  void Ask(Turn::Time now) {
    const load::LoadOperation operation = turn_->Next();
    const std::string key = KeyAt(PositionOf(operation.record));
    if (operation.kind == load::Kind::kRead) {
      return pipeline_.Get(key, [this, now](const client::Result<client::GetAnswer>& get) {
        if (!get.ok()) return Answered(now, get.error().message);
        Answered(now, get->entry ? "" : kMissingRecord);
      });
    }
    KVD_CHECK(operation.kind == load::Kind::kUpdate, "the pipelined load reads and updates");
    pipeline_.Put(key, RandomValue(turn_->random()),
                  [this, now](const client::Result<client::PutAnswer>& put) {
                    if (!put.ok()) return Answered(now, put.error().message);
                    Answered(now, "");
                  });
  }

  void Answered(Turn::Time asked_at, std::string_view failure) {
    const Turn::Time now = turn_->Tick();
    turn_->Ended({}, asked_at, failure);
    if (!turn_->is_over()) Ask(now);
  }

  const LoadOptions& options_;
  std::optional<Turn> turn_;
  client::Pipeline pipeline_;
};

double Percentile(const std::vector<double>& sorted, double share) {
  if (sorted.empty()) return 0;
  return sorted[static_cast<size_t>(share * static_cast<double>(sorted.size() - 1))];
}

}  // namespace

uint64_t PositionOf(uint64_t record) {
  constexpr uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;
  return record * kGoldenRatio;
}

std::string KeyAt(uint64_t position) {
  std::string key = "key-00000000000000000000";
  const fmt::format_int digits(position);
  std::copy_backward(digits.data(), digits.data() + digits.size(), key.end());
  return key;
}

std::string KeyOf(int64_t number) {
  return KeyAt(PositionOf(static_cast<uint64_t>(number)));
}

std::string_view RandomValue(Random& random) {
  static const load::RecordFormat format({.value_bytes = kValueBytes});
  return format.Value(random);
}

client::BatchItem RecordPut(uint64_t record) {
  Random random(record);
  return {KeyAt(PositionOf(record)), std::string(RandomValue(random))};
}

load::Workload UniformWorkload(Operation operation) {
  return {.name = "mix",
          .mix = *load::Mix::Parse(operation == Operation::kPut ? "update=100" : "read=100"),
          .distribution = load::KeyDistribution::kUniform};
}

LoadResult Summarise(std::vector<double> latencies_ms, double seconds) {
  std::ranges::sort(latencies_ms);
  const auto operations = static_cast<double>(latencies_ms.size());
  return {.operations = operations,
          .per_second = operations / seconds,
          .p50_ms = Percentile(latencies_ms, 0.5),
          .p99_ms = Percentile(latencies_ms, 0.99),
          .p999_ms = Percentile(latencies_ms, 0.999)};
}

LoadResult Summarise(const load::LatencyHistogram& latencies, double seconds) {
  const auto quantile = [&](double share) {
    return std::chrono::duration<double, std::milli>(latencies.Quantile(share)).count();
  };
  const auto operations = static_cast<double>(latencies.count());
  return {.operations = operations,
          .per_second = operations / seconds,
          .p50_ms = quantile(0.5),
          .p99_ms = quantile(0.99),
          .p999_ms = quantile(0.999)};
}

LoadResult RunLoad(const LoadOptions& options) {
  return options.api == Api::kKvdPipeline ? PipelineLoad(options).Run() : RunUnaryLoad(options);
}

}  // namespace kvd::bench
