// The load that all contestants get: a fixed number of operations outstanding (a closed loop).
// Keys of 24 bytes, values of 100.
//
// Unary: one connection to each endpoint; kvd's calls go to the key's owner, which its ring names,
// etcd's to the endpoints in turn. library_load.h has the callers of kvd's library.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/load/histogram.h"
#include "client/load/records.h"
#include "client/load/workload.h"

namespace kvd::bench {

enum class Api : uint8_t { kKvd, kKvdPipeline, kKvdThreads, kEtcd };
enum class Operation : uint8_t { kPut, kGet };

inline constexpr size_t kValueBytes = 100;
inline constexpr std::string_view kKeyPrefix = "key-";  // Of KeyAt() and KeyOf().

// Where a record is in key order. Any first N records are spread evenly over all positions: no gap
// is twice the mean.
[[nodiscard]] uint64_t PositionOf(uint64_t record);
[[nodiscard]] std::string KeyAt(uint64_t position);

// The key of a number: of those that follow one another no two are neighbours in a store.
[[nodiscard]] std::string KeyOf(int64_t number);

// Random bytes, which cannot be compressed.
[[nodiscard]] std::string_view RandomValue(Random& random);

// What a store is loaded with. Thread-safe.
[[nodiscard]] client::BatchItem RecordPut(uint64_t record);

// Only this operation, on each key as often as on any other.
[[nodiscard]] load::Workload UniformWorkload(Operation operation);

// What a store is asked for. A record that a read does not find counts as a failure.
struct Work {
  load::Workload workload;
  load::RecordCount& records;  // Of that store.
  double seconds = 3;
};

struct LoadOptions {
  Api api = Api::kKvd;
  Work work;
  std::vector<std::string> endpoints{};
  int outstanding = 1;
  bool stamps_values = false;  // See stamp.h. Only for unary calls.
  std::string event_log{};     // If set, kvd's unary writes append to this log instead of putting.
};

struct LoadResult {
  double operations = 0;
  double per_second = 0;
  double p50_ms = 0;
  double p99_ms = 0;
  double p999_ms = 0;
  uint64_t failed = 0;
  std::string first_failure{};
};

// Of latencies in any order.
[[nodiscard]] LoadResult Summarise(std::vector<double> latencies_ms, double seconds);
[[nodiscard]] LoadResult Summarise(const load::LatencyHistogram& latencies, double seconds);

[[nodiscard]] LoadResult RunLoad(const LoadOptions& options);

}  // namespace kvd::bench
