// Many watchers, each with its own stream, spread evenly over the endpoints. One thread reads all
// streams.
//
// Threading: confined to the program's main thread.
#pragma once

#include <grpcpp/completion_queue.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/bench/versus/watch/stream.h"

namespace kvd::bench {

struct WatchersOptions {
  WatchApi api = WatchApi::kKvd;
  std::vector<std::string> endpoints;
  size_t count = 1;
  WatchSubject subject{};
};

class Watchers {
 public:
  // Returns when all watches are established. Aborts if one is refused.
  explicit Watchers(const WatchersOptions& options);
  ~Watchers();

  // Stops reading, and returns what has arrived.
  [[nodiscard]] const Arrivals& Stop();

 private:
  // Waits until no more than `opening` of the streams are not established.
  void AwaitEstablished(size_t opening);

  // Handles one completion, unless none comes for a moment.
  void Poll();

  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<WatcherStream>> streams_;
  Arrivals arrivals_;  // Belongs to `reader_` while that runs.
  std::atomic<bool> is_stopped_ = false;
  std::thread reader_;
};

}  // namespace kvd::bench
