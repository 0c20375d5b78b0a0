// A running benchmark load. Each of its simulated users ("callers") executes one operation after
// another until the time is over. Meanwhile another thread reads the statistics.
//
// Threading: confined to its owner. The callers run on the load's own threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "client/client.h"
#include "client/load/records.h"
#include "client/load/tally.h"
#include "client/load/workload.h"
#include "client/result.h"
#include "common/clock.h"

namespace kvd::load {

struct RunOptions {
  Workload workload;
  size_t callers = 1;                    // The number of concurrent operations, 1 to kMaxCallers.
  std::optional<uint64_t> per_second{};  // Operations per second; nullopt: as fast as possible.
  Duration length = std::chrono::seconds(10);
  uint64_t seed = 1;
  client::Expiry expiry{};  // The expiry that every write sets.
};

inline constexpr size_t kMaxCallers = 4096;

// How long a load waits for its connections before it starts measuring.
inline constexpr Duration kConnectLimit = std::chrono::seconds(1);

// The records of a load. Both objects must outlive the load.
struct Target {
  const RecordFormat& format;
  RecordCount& records;
};

struct Figures {
  Tally tally{};
  Duration elapsed{};  // The run time so far, not counting the wait for late responses.
  // With a fixed rate, the number of operations that could not start because all callers were busy.
  uint64_t not_begun = 0;
};

class Run {
 public:
  virtual ~Run() = default;

  [[nodiscard]] virtual Figures Look() const = 0;

  // Stops starting new operations.
  virtual void Stop() = 0;

  // Waits until all started operations have finished. Returns false on timeout.
  [[nodiscard]] virtual bool Await(Duration timeout) = 0;
};

// Runs one thread per caller, each with one blocking call at a time. `client` must outlive the run.
// Destroying the run waits for the calls in flight.
[[nodiscard]] std::unique_ptr<Run> StartCalls(const client::Client& client, Target target,
                                              const RunOptions& options);

// Starts a load that sends all operations through one client::Pipeline. Fails like its Open().
[[nodiscard]] client::Result<std::unique_ptr<Run>> StartPipelined(const client::Options& client,
                                                                  Target target,
                                                                  const RunOptions& options);

}  // namespace kvd::load
