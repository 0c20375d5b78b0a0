#include "tests/bench/versus/load/load.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "client/client.h"
#include "tests/bench/versus/load/library_load.h"
#include "tests/bench/versus/load/unary_load.h"

namespace kvd::bench {
namespace {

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
  if (options.api == Api::kKvdThreads) return RunThreadLoad(options);
  return options.api == Api::kKvdPipeline ? RunCallbackLoad(options) : RunUnaryLoad(options);
}

}  // namespace kvd::bench
