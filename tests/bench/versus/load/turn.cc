#include "tests/bench/versus/load/turn.h"

#include <limits>
#include <random>

namespace kvd::bench {
namespace {

constexpr uint64_t kLastPosition = std::numeric_limits<uint64_t>::max();

}  // namespace

Turn::Turn(const Work& work)
    : records_(work.records),
      mean_gap_(kLastPosition / records_.count()),
      source_({.workload = work.workload, .seed = std::random_device()()}, records_),
      length_(work.seconds) {}

uint64_t Turn::EndOf(const load::LoadOperation& scan) const {
  const uint64_t start = PositionOf(scan.record);
  const uint64_t gaps = uint64_t{2} * scan.length;
  return (kLastPosition - start) / mean_gap_ < gaps ? kLastPosition : start + gaps * mean_gap_;
}

bool Turn::IsComplete(const load::LoadOperation& scan, size_t found) const {
  return found == scan.length || (found > 0 && EndOf(scan) == kLastPosition);
}

void Turn::Ended(const load::LoadOperation& operation, Time asked_at, std::string_view failure) {
  if (operation.kind == load::Kind::kInsert) records_.EndInsert(operation.record, failure.empty());
  if (failure.empty()) return latencies_.Record(now_ - asked_at);
  if (failed_++ == 0) first_failure_ = failure;
}

LoadResult Turn::Result() const {
  LoadResult result = Summarise(latencies_, std::chrono::duration<double>(now_ - began_).count());
  result.failed = failed_;
  result.first_failure = first_failure_;
  return result;
}

}  // namespace kvd::bench
