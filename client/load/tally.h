// The outcomes of a load's operations, counted by kind.
//
// Pure. Threading: no shared state.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "client/error.h"
#include "client/load/histogram.h"
#include "client/load/operation.h"

namespace kvd::load {

struct Outcomes {
  LatencyHistogram latencies{};  // Covers successful operations only.
  uint64_t in_time = 0;          // Operations that succeeded before the end of the run.
  uint64_t unknown = 0;          // Writes that may or may not have been applied.
  uint64_t errors = 0;           // All other failures.
  uint64_t absent = 0;           // Successful operations that found no record.
  uint64_t conflicts = 0;        // Read-modify-writes retried because the record had changed.

  [[nodiscard]] uint64_t answered() const { return latencies.count(); }
  [[nodiscard]] uint64_t failed() const { return unknown + errors; }
};

struct OperationResult {
  std::optional<client::Error> error{};  // nullopt: the operation succeeded.
  Duration latency{};
  bool in_time = true;
  bool absent = false;
  uint64_t conflicts = 0;
};

class Tally {
 public:
  void Record(Kind kind, const OperationResult& ended);

  void Add(const Tally& other);

  [[nodiscard]] const Outcomes& Of(Kind kind) const { return kinds_[static_cast<size_t>(kind)]; }

  [[nodiscard]] Outcomes Total() const;

  // The error of the first write whose outcome is unknown. If there is no such write, the first
  // error of any kind. nullopt if no operation failed.
  [[nodiscard]] const std::optional<client::Error>& first_error() const {
    return first_unknown_ ? first_unknown_ : first_error_;
  }

 private:
  std::array<Outcomes, kKinds.size()> kinds_{};
  std::optional<client::Error> first_unknown_;
  std::optional<client::Error> first_error_;
};

}  // namespace kvd::load
