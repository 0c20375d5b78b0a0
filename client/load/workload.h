// The workloads of YCSB (Cooper et al., "Benchmarking cloud serving systems with YCSB", SoCC 2010,
// table 2): a mix of operations and a key distribution.
//
// Deviations: inserted keys come last in key order, whereas YCSB scatters them by default. In
// workload F a read-modify-write is conditional on the version that was read and is retried on
// conflict, whereas YCSB overwrites unconditionally.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "client/load/mix.h"
#include "common/status.h"

namespace kvd::load {

// How operations other than inserts choose their record.
enum class KeyDistribution : uint8_t {
  kUniform,
  kZipf,    // A few popular records, scattered over the key space.
  kLatest,  // Newer records are more popular.
};

[[nodiscard]] std::string_view DistributionName(KeyDistribution distribution);

// Parses a name from DistributionName(). The error for a misspelt name suggests a correction.
[[nodiscard]] StatusOr<KeyDistribution> ParseDistribution(std::string_view name);

struct Workload {
  std::string name;  // "a" to "f", or "mix".
  Mix mix;
  KeyDistribution distribution = KeyDistribution::kZipf;
};

// Returns the YCSB workload named by a letter from "a" to "f", in either case.
[[nodiscard]] StatusOr<Workload> ParseWorkload(std::string_view name);

}  // namespace kvd::load
