// Decides when the store that all appliers share is flushed: after a number of bytes and at
// intervals, so that the log can be truncated and a start after a crash has little to apply again,
// and on request. Flushes are numbered from 1, and one runs at a time.
//
// Threading: thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>

#include "common/clock.h"

namespace kvd::runtime {

// The store is flushed and the log truncated after `interval` or `bytes`, whichever comes first.
struct FlushEvery {
  Duration interval = std::chrono::seconds(60);
  uint64_t bytes = uint64_t{32} << 20U;  // Counts the applied entries of all shards.
};

class FlushSchedule {
 public:
  struct Flush {
    uint64_t number = 0;
    bool truncates = false;  // The log is truncated afterwards.
  };

  struct Next {
    std::optional<Flush> flush =
        {};  // The caller must run it, and call OnFlushed() if it succeeds.
    Instant poll_at = Instant::max();  // Instant::max() means when the running flush has ended.
  };

  FlushSchedule(FlushEvery every, Instant now)
      : every_(every), truncate_at_(now + every.interval) {}

  // Asks for a flush, and returns its number. It begins after this call, so it covers all that the
  // caller has written. A flush that is running may not.
  [[nodiscard]] uint64_t FlushBy(Instant deadline);
  void TruncateBy(Instant deadline);

  // Call after each batch, and after the two methods above.
  [[nodiscard]] Next Poll(uint64_t applied_bytes, Instant now);
  void OnFlushed();

 private:
  const FlushEvery every_;
  std::mutex mu_;  // Guards all below.
  Instant truncate_at_;
  Instant flush_at_ = Instant::max();
  uint64_t unflushed_bytes_ = 0;  // Applied since the last flush began.
  uint64_t begun_ = 0;
  bool is_flushing_ = false;
};

}  // namespace kvd::runtime
