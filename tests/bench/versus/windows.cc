#include "tests/bench/versus/windows.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <random>
#include <thread>

#include "common/check.h"
#include "tests/bench/versus/load/cpu.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

const load::RecordFormat& Records() {
  static const load::RecordFormat format({.value_bytes = kValueBytes});
  return format;
}

}  // namespace

void Windows::Add(const Windows& other) {
  tally.Add(other.tally);
  seconds += other.seconds;
  cpu_seconds += other.cpu_seconds;
}

LoadResult Windows::Result() const {
  const load::Outcomes total = tally.Total();
  LoadResult result = Summarise(total.latencies, seconds);
  result.per_second = static_cast<double>(total.in_time) / seconds;
  result.failed = total.failed();
  if (tally.first_error()) result.first_failure = tally.first_error()->message;
  return result;
}

Standing Windows::Named(const std::string& name) const {
  const LoadResult result = Result();
  return {name, result, cpu_seconds * 1e6 / std::max(1.0, result.operations)};
}

void PutRecords(const KvdNodes& nodes, uint64_t count) {
  Random random(/*seed=*/1);
  nodes.Write(count, [&](uint64_t number) {
    return client::BatchItem{Records().Key(number), std::string(RandomValue(random))};
  });
}

load::RunOptions AtRate(Operation operation, uint64_t per_second) {
  return {.workload = UniformWorkload(operation),
          .callers = load::kMaxCallers,
          .per_second = per_second};
}

Windows RunWindow(const KvdNodes& nodes, load::RunOptions options, uint64_t keys,
                  const std::function<void()>& meanwhile) {
  options.length = std::chrono::hours(24);
  options.seed = std::random_device()();
  load::RecordCount records(keys);
  const std::unique_ptr<load::Run> run =
      *load::StartPipelined(nodes.access(), {Records(), records}, options);
  const double cpu_before = CpuSeconds(nodes.pids());
  meanwhile();
  run->Stop();
  KVD_CHECK(run->Await(2 * testing::kTimeout), "operations end with their timeout");
  const load::Figures figures = run->Look();
  return {.tally = figures.tally,
          .seconds = std::chrono::duration<double>(figures.elapsed).count(),
          .cpu_seconds = CpuSeconds(nodes.pids()) - cpu_before};
}

Windows RunWindow(const KvdNodes& nodes, const load::RunOptions& options, uint64_t keys,
                  double seconds) {
  return RunWindow(nodes, options, keys, [seconds] {
    std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
  });
}

}  // namespace kvd::bench
