// One call of KV.Watch at one node. It usually joins the responses that were split, so that a call
// that breaks off leaves no half of an update.
//
// Threading: confined to one thread at a time.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "client/net/connection.h"
#include "client/result.h"
#include "client/watch.h"
#include "client/watch/event_merger.h"

namespace kvd::client {

class WatchStream {
 public:
  // What the stream does with an update that comes in several responses.
  enum class Assembly : uint8_t {
    kJoin,    // It returns all events as one update.
    kMerge,   // It does the same, but may drop events that later ones replace (event_merger.h).
    kPieces,  // It returns each response by itself.
  };

  WatchStream(std::shared_ptr<Connection> at, const v1::WatchRequest& request, Assembly assembly);

  // Cancels the call.
  ~WatchStream();
  WatchStream(const WatchStream&) = delete;
  WatchStream& operator=(const WatchStream&) = delete;

  // Returns the next update, or nullopt at `until`. An error ends the stream.
  Result<std::optional<WatchUpdate>> Next(Deadline until);

  // Ends the call, so that Next() fails soon. Unlike the other methods, any thread may call this.
  void Cancel() { context_.TryCancel(); }

  // How long Next() has waited since the last response.
  [[nodiscard]] Duration silence() const { return silence_; }

  // Returns the longest wait for a response since this was last called.
  [[nodiscard]] Duration TakeLongestSilence() { return std::exchange(longest_silence_, {}); }

  [[nodiscard]] const std::shared_ptr<Connection>& connection() const { return at_; }

 private:
  enum class Pending : uint8_t { kStart, kRead, kFinish, kNothing };

  // Waits for the pending operation, and returns whether it succeeded. nullopt: `until` has come.
  std::optional<bool> Await(Deadline until);
  [[nodiscard]] bool TakeResponse();
  [[nodiscard]] WatchUpdate TakeUpdate();
  [[nodiscard]] Error WhyEnded() const;

  const std::shared_ptr<Connection> at_;
  const Assembly assembly_;
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientAsyncReader<v1::WatchResponse>> reader_;
  Pending pending_ = Pending::kStart;
  v1::WatchResponse response_;
  grpc::Status status_;
  WatchUpdate update_;
  EventMerger merger_;
  Duration silence_{};
  Duration longest_silence_{};
};

}  // namespace kvd::client
