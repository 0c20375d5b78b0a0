// Logs the callers that are refused at the ports before they reach the node, and counts failed TLS
// handshakes. Refused operations of clients are counted with all other operations (see
// RequestMetrics).
//
// The same refusal is logged at most every 10 s, with the number of suppressed repeats. At most 100
// different lines are logged in that time, so a persistent client cannot fill the disk.
//
// Threading: thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/log.h"
#include "server/observability/metrics.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::rpc {

class Refusals {
 public:
  static constexpr Duration kPause = std::chrono::seconds(10);
  static constexpr size_t kMost = 100;

  enum class Port : uint8_t { kClients, kPeers };

  // REQUIRES: `logger` and `clock` outlive this object and every accepted connection.
  Refusals(Logger& logger, const Clock& clock) : logger_(logger), clock_(clock) {}

  // Logs `line`, unless a line with the same key `same` was logged within kPause, or lines with
  // `most` other keys were.
  void Tell(const std::string& same, LogLine line, size_t most = kMost) ABSL_LOCKS_EXCLUDED(mu_);

  // Logs and counts a caller at the address `from` that failed authentication.
  void TellStranger(Port port, const std::string& from, const std::string& why);

  void AddTo(observability::MetricsPage& page) const;

 private:
  struct Told {
    Instant silent_until;
    uint64_t left_out = 0;
  };

  Logger& logger_;
  const Clock& clock_;
  std::array<observability::Counter, 2> strangers_;  // Failed authentications on each port.
  absl::Mutex mu_;
  std::map<std::string, Told> told_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc
