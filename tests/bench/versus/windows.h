// The pipelined load of `kvctl bench` on kvd, in windows of time whose latencies are pooled.
//
// Threading: confined to the program's main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "client/load/run.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/stores/kvd_nodes.h"

namespace kvd::bench {

// What happened in one window, or in several together.
struct Windows {
  load::Tally tally{};
  double seconds = 0;
  double cpu_seconds = 0;  // Of the nodes.

  void Add(const Windows& other);
  [[nodiscard]] LoadResult Result() const;
  [[nodiscard]] Standing Named(const std::string& name) const;
};

// Writes the records that RunWindow() asks for.
void PutRecords(const KvdNodes& nodes, uint64_t count);

// Operations are due at a fixed rate, so that a stall counts for each one that it delays.
[[nodiscard]] load::RunOptions AtRate(Operation operation, uint64_t per_second);

// A load over `keys` records, which lasts until `meanwhile` returns.
[[nodiscard]] Windows RunWindow(const KvdNodes& nodes, load::RunOptions options, uint64_t keys,
                                const std::function<void()>& meanwhile);
[[nodiscard]] Windows RunWindow(const KvdNodes& nodes, const load::RunOptions& options,
                                uint64_t keys, double seconds);

}  // namespace kvd::bench
