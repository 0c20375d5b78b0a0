// Logs everyone who is refused at the ports before the node hears of them, and counts failed TLS
// handshakes. Refused operations of clients are counted with all other operations (see
// RequestMetrics).
//
// The same refusal is logged every 10 s at most, with the number of times since the last line, and
// there are 100 different lines in that time at most. A client that keeps asking thus fills no
// disk.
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

  // REQUIRES: both outlive this object, and every connection that was accepted.
  Refusals(Logger& logger, const Clock& clock) : logger_(logger), clock_(clock) {}

  // `same`: what tells this refusal from others. It is left out if `most` others were told
  // recently.
  void Tell(const std::string& same, LogLine line, size_t most = kMost) ABSL_LOCKS_EXCLUDED(mu_);

  // Somebody could not prove to be one of those whom the port is for. `from`: his address.
  void TellStranger(Port port, const std::string& from, const std::string& why);

  void AddTo(observability::MetricsPage& page) const;

 private:
  struct Told {
    Instant silent_until;
    uint64_t left_out = 0;
  };

  Logger& logger_;
  const Clock& clock_;
  std::array<observability::Counter, 2> strangers_;  // By port.
  absl::Mutex mu_;
  std::map<std::string, Told> told_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc
