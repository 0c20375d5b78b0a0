#include "server/node/core/progress_meter.h"

#include <chrono>

namespace kvd::node {

void ProgressMeter::Record(uint64_t bytes_left, Instant now) {
  constexpr Duration kBetweenSamples = std::chrono::seconds(1);
  constexpr size_t kSamplesKept = 11;
  // A lower sample was taken before all the work was known.
  while (!samples_.empty() && samples_.front().bytes_left < bytes_left) samples_.pop_front();
  if (!samples_.empty() && now < samples_.back().at + kBetweenSamples) return;
  samples_.push_back({now, bytes_left});
  if (samples_.size() > kSamplesKept) samples_.pop_front();
}

uint64_t ProgressMeter::BytesPerSecond() const {
  if (samples_.empty()) return 0;
  const Sample& first = samples_.front();
  const Sample& last = samples_.back();
  if (first.bytes_left <= last.bytes_left) return 0;
  const auto took_ms = static_cast<uint64_t>((last.at - first.at) / std::chrono::milliseconds(1));
  return (first.bytes_left - last.bytes_left) * 1000 / took_ms;
}

}  // namespace kvd::node
