// Measures readers of the C++ library: a follower of an event log, and for comparison a watcher and
// a scan. A failed call or a missing event ends the program.
//
// Threading: each function blocks until its measurement is over.
#pragma once

#include <cstdint>
#include <string>

#include "client/client.h"
#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

// The latency lasts from just before a write is sent until the reader has its value. There is one
// write at a time, and the reader is already waiting for it. The reader spends an equal share of
// the time at each endpoint, and the writer asks the owner.
[[nodiscard]] LoadResult MeasureFollowerLatency(const client::Options& access,
                                                const std::string& log, double seconds);
[[nodiscard]] LoadResult MeasureWatchLatency(const client::Options& access, const std::string& key,
                                             double seconds);

// Each event or key counts as one operation. The results have no latencies.
[[nodiscard]] LoadResult MeasureCatchUp(const client::Client& client, const std::string& log,
                                        uint64_t after, uint64_t events);
[[nodiscard]] LoadResult MeasureScan(const client::Client& client, const std::string& prefix,
                                     uint64_t keys);

}  // namespace kvd::bench
