#include "client/kvctl/bench/bench_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/str_split.h"
#include "client/formats/record.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/ttl.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr uint64_t kMaxPerSecond = 10'000'000;
constexpr Duration kLongest = std::chrono::hours(24 * 7);

// A parser of the whole numbers from `min` to `max`.
auto NumberFromTo(uint64_t min, uint64_t max) {
  return [=](std::string_view text) -> StatusOr<uint64_t> {
    KVD_ASSIGN_OR_RETURN(const uint64_t number, config::ParseNumber(text));
    if (number >= min && number <= max) return number;
    return MakeStatus(StatusCode::kInvalidArgument,
                      fmt::format("{} is not from {} to {}", number, min, max));
  };
}

Result<> TakeBenchWorkload(const CommandLine& line, load::Workload& workload) {
  const std::string* name = line.Value("workload");
  if (line.Has("mix")) {
    if (name != nullptr && *name != "mix") {
      return UsageFailure("--workload and --mix are two mixes; give one");
    }
    workload.name = "mix";
    workload.distribution = load::KeyDistribution::kZipf;
    return TakeOption(line, "mix", load::Mix::Parse, workload.mix);
  }
  if (name != nullptr && *name == "mix") {
    return UsageFailure("--workload mix needs its shares: --mix read=80,update=20");
  }
  return TakeOption(line, "workload", load::ParseWorkload, workload);
}

Result<> TakeBenchFormat(const CommandLine& line, load::RecordFormat::Options& format) {
  if (const std::string* prefix = line.Value("prefix")) format.prefix = *prefix;
  const size_t least = format.prefix.size() + load::RecordFormat::kMinDigits;
  if (!format.prefix.starts_with(load::RecordFormat::kRoot)) {
    return UsageFailure(
        fmt::format("--prefix: {} does not begin with {}, which keeps your own keys apart",
                    config::InQuotes(format.prefix), load::RecordFormat::kRoot));
  }
  if (least > formats::kMaxKeyBytes) return UsageFailure("--prefix is too long for a key");

  format.key_bytes = std::max(format.key_bytes, least);
  KVD_RETURN_IF_ERROR(TakeOption(line, "key-size", config::ParseSize, format.key_bytes));
  if (format.key_bytes < least || format.key_bytes > formats::kMaxKeyBytes) {
    return UsageFailure(fmt::format(
        "--key-size: {} is not from {} (the prefix and {} digits) to {}", format.key_bytes, least,
        load::RecordFormat::kMinDigits, formats::kMaxKeyBytes));
  }
  KVD_RETURN_IF_ERROR(TakeOption(line, "value-size", config::ParseSize, format.value_bytes));
  if (format.value_bytes <= client::kMaxValueBytes) return Ok();
  return ValueTooLarge("--value-size",
                       FormatBytesBeside(format.value_bytes, client::kMaxValueBytes));
}

StatusOr<std::vector<size_t>> ParseCallerCounts(const std::string& list) {
  const std::vector<std::string> texts = absl::StrSplit(list, ',');
  std::vector<size_t> counts;
  for (const std::string& text : texts) {
    KVD_ASSIGN_OR_RETURN(counts.emplace_back(), NumberFromTo(1, load::kMaxCallers)(text));
  }
  return counts;
}

}  // namespace

load::RunOptions BenchPlan::RunWith(size_t some_callers) const {
  return {.workload = workload,
          .callers = some_callers,
          .per_second = per_second,
          .length = length,
          .seed = seed,
          .expiry = ttl ? client::Expiry::Ttl(*ttl) : client::Expiry()};
}

Result<BenchPlan> MakeBenchPlan(const CommandLine& line) {
  BenchPlan plan{.workload = *load::ParseWorkload("a"),
                 .pipelined = line.Has("pipeline"),
                 .loads = !line.Has("no-load"),
                 .runs = !line.Has("no-run"),
                 .cleans = line.Has("clean")};
  KVD_RETURN_IF_ERROR(TakeBenchWorkload(line, plan.workload));
  KVD_RETURN_IF_ERROR(
      TakeOption(line, "keys", load::ParseDistribution, plan.workload.distribution));
  KVD_RETURN_IF_ERROR(
      TakeOption(line, "records", NumberFromTo(1, load::RecordFormat::kMaxRecords), plan.records));
  KVD_RETURN_IF_ERROR(TakeOption(line, "seed", config::ParseNumber, plan.seed));
  KVD_RETURN_IF_ERROR(TakeOption(line, "ttl", ParseTtl, plan.ttl));
  KVD_RETURN_IF_ERROR(TakeBenchFormat(line, plan.format));
  KVD_RETURN_IF_ERROR(TakeOption(line, "threads", ParseCallerCounts, plan.callers));
  KVD_RETURN_IF_ERROR(TakeOption(line, "rate", NumberFromTo(1, kMaxPerSecond), plan.per_second));
  KVD_RETURN_IF_ERROR(TakeOption(line, "duration", config::ParseDuration, plan.length));

  if (plan.length <= Duration::zero() || plan.length > kLongest) {
    return UsageFailure(fmt::format("--duration: {} is not from 1ns to {}",
                                    config::FormatDuration(plan.length),
                                    config::FormatDuration(kLongest)));
  }
  if (plan.loads || plan.runs || plan.cleans) return plan;
  return UsageFailure("--no-load --no-run leaves nothing to do; --clean would delete the records");
}

}  // namespace kvd::kvctl
