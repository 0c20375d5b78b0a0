// The operating system's statistics of this process, under Prometheus' standard metric names.
//
// Threading: thread-safe; reads /proc.
#pragma once

#include <cstdint>

namespace kvd::observability {

class MetricsPage;

struct ProcessUsage {
  uint64_t resident_bytes = 0;
  double user_seconds = 0;
  double system_seconds = 0;
};

// All is 0 if it cannot be read.
[[nodiscard]] ProcessUsage ReadProcessUsage();

// Adds process_cpu_seconds_total, process_resident_memory_bytes, process_virtual_memory_bytes,
// process_start_time_seconds, process_open_fds, process_max_fds and process_threads. Omits a metric
// whose value cannot be read.
void AddProcessMetrics(MetricsPage& page);

}  // namespace kvd::observability
