// One turn of one store under a closed loop: which operations come, and what became of them. The
// time runs from the construction to the last answer.
//
// Threading: used by one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/load/histogram.h"
#include "client/load/source.h"
#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

inline constexpr std::string_view kMissingRecord = "a key that was written is missing";

class Turn {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // No two turns ask for the same sequence of keys, which would be in the caches.
  explicit Turn(const Work& work);

  [[nodiscard]] load::LoadOperation Next() { return source_.Next(); }
  [[nodiscard]] Random& random() { return source_.random(); }

  // A position behind the records of a scan. etcd visits all keys of a range, whatever the limit.
  [[nodiscard]] uint64_t EndOf(const load::LoadOperation& scan) const;

  // Only the end of the key space cuts a scan short.
  [[nodiscard]] bool IsComplete(const load::LoadOperation& scan, size_t found) const;

  // Reads the clock, for Ended() and is_over().
  Time Tick() { return now_ = std::chrono::steady_clock::now(); }

  // `failure` is empty if the operation succeeded.
  void Ended(const load::LoadOperation& operation, Time asked_at, std::string_view failure);

  [[nodiscard]] bool is_over() const { return now_ - began_ >= length_; }
  [[nodiscard]] LoadResult Result() const;

 private:
  load::RecordCount& records_;
  const uint64_t mean_gap_;
  load::Source source_;
  const std::chrono::duration<double> length_;
  const Time began_ = std::chrono::steady_clock::now();
  Time now_ = began_;
  load::LatencyHistogram latencies_;
  uint64_t failed_ = 0;
  std::string first_failure_;
};

}  // namespace kvd::bench
