// One watcher: an asynchronous gRPC stream that reports changes from now on. kvd and etcd
// get the same code.
//
// Threading: confined to the thread that polls the stream's completion queue.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <cstdint>
#include <memory>
#include <string>

#include "client/load/histogram.h"

namespace kvd::bench {

enum class WatchApi : uint8_t { kKvd, kEtcd };

struct WatchSubject {
  std::string prefix;
};

// What any number of streams have received.
struct Arrivals {
  uint64_t established = 0;       // Watches that the server has confirmed.
  load::LatencyHistogram ages{};  // Of each event, by the stamp in its value.
  uint64_t catching_up = 0;       // Events of kvd that may stand for several changes.
  uint64_t ended = 0;             // Streams that the server has ended.
  std::string first_end{};

  void Add(const Arrivals& other);
};

// The stream is the tag of its operations, of which one is pending at most. Destroy it only after
// Cancel(), once the queue is drained.
class WatcherStream {
 public:
  [[nodiscard]] static std::unique_ptr<WatcherStream> Open(
      WatchApi api, const WatchSubject& subject, const std::shared_ptr<grpc::Channel>& channel,
      grpc::CompletionQueue& queue);

  virtual ~WatcherStream() = default;

  // Takes the result of the pending operation, and starts the next one.
  virtual void OnCompleted(bool ok, Arrivals& arrivals) = 0;
  virtual void Cancel() = 0;
};

}  // namespace kvd::bench
