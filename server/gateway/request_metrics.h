// Counts and times the operations of clients, from posting to answer, by kind and by the reason of
// a refusal. A forwarded operation is counted only at the node that the client called.
//
// Threading: thread-safe, without a lock.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "common/clock.h"
#include "common/durations.h"
#include "common/refusal.h"
#include "server/node/core/operation.h"
#include "server/observability/metrics.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::gateway {

class RequestMetrics {
 public:
  struct Begun {
    size_t kind = 0;
    uint64_t bytes = 0;
    Instant at{};
  };

  [[nodiscard]] Begun Begin(const node::Operation& operation, Instant now);

  // Records an operation's end. `refused`: nullopt on success. REQUIRES: one call per Begin().
  void End(const Begun& begun, std::optional<Reason> refused, Instant now);

  // Counts a request that was refused before Begin(). `kind` is nullopt if it was malformed.
  void CountRefused(std::optional<node::Kind> kind, Reason reason) {
    Count(kind ? static_cast<size_t>(*kind) : kMalformed, reason);
  }

  void AddTo(observability::MetricsPage& page) const;

  // How long reads and writes took, from arrival to answer.
  [[nodiscard]] Durations reads() const { return TookOf(false); }
  [[nodiscard]] Durations writes() const { return TookOf(true); }

 private:
  static constexpr size_t kKinds = node::kKindNames.size();
  static constexpr size_t kMalformed = kKinds;  // The kind index for malformed requests.
  static constexpr size_t kReasons = static_cast<size_t>(Reason::kInternal) + 1;

  void Count(size_t kind, std::optional<Reason> refused);
  [[nodiscard]] Durations TookOf(bool writes) const;

  // Finished operations, indexed by kind and refusal reason. Reason index kReasons means success.
  std::array<std::array<observability::Counter, kReasons + 1>, kKinds + 1> ended_;
  std::array<observability::Histogram, kKinds> took_;
  observability::Gauge in_flight_;
  observability::Gauge in_flight_bytes_;
};

}  // namespace kvd::gateway
