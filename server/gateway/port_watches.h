// The watches that the Redis port opens for its waiters and subscribers. They need no rights, and
// may follow messages.
//
// Threading: Divert() is called on any thread, and all else on the port's.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "server/node/core/watch.h"
#include "server/runtime/runtime.h"

namespace kvd::gateway {

class PortWatches {
 public:
  // Called on any thread, and must only pass the updates on. Some may be of closed watches.
  using Receiver = std::function<void(std::vector<node::WatchUpdate>)>;

  explicit PortWatches(runtime::Runtime& runtime) : runtime_(runtime) {}

  // REQUIRES: no watch was opened yet, and `receiver` can be called until the runtime has stopped.
  void SetReceiver(Receiver receiver) { receiver_ = std::move(receiver); }

  // A watch gets its next update after OnSent(). Close() must follow every Open(), also if an
  // update has ended the watch. REQUIRES: the runtime was started.
  [[nodiscard]] node::WatchId Open(node::WatchRequest request);
  void OnSent(node::WatchId id);
  void Close(node::WatchId id);

  // Moves the updates of these watches from `updates` to the receiver.
  void Divert(std::vector<node::WatchUpdate>& updates) const;

 private:
  runtime::Runtime& runtime_;
  Receiver receiver_;
  node::WatchId next_id_ = node::kFirstPortWatch;
};

}  // namespace kvd::gateway
