// A value can carry the time at which its put was sent, so that a watcher knows the age of the
// event. The stamp replaces the first bytes, and is meaningful only to this process.
#pragma once

#include <chrono>
#include <cstring>
#include <string>

#include "common/check.h"

namespace kvd::bench {

using Stamp = std::chrono::steady_clock::time_point;

inline void SetStamp(std::string& value, Stamp stamp) {
  const Stamp::rep ticks = stamp.time_since_epoch().count();
  KVD_CHECK_OP(>=, value.size(), sizeof ticks);
  std::memcpy(value.data(), &ticks, sizeof ticks);
}

[[nodiscard]] inline Stamp StampOf(const std::string& value) {
  Stamp::rep ticks = 0;
  KVD_CHECK_OP(>=, value.size(), sizeof ticks);
  std::memcpy(&ticks, value.data(), sizeof ticks);
  return Stamp(Stamp::duration(ticks));
}

}  // namespace kvd::bench
