// Carries clients' watches to the node and their updates back, for any protocol. It checks the
// caller's rights when a watch opens and whenever the rules have changed, and counts why watches
// end.
//
// Threading: confined to one thread, that of the protocol.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/refusal.h"
#include "server/gateway/authorizer.h"
#include "server/gateway/request_metrics.h"
#include "server/node/core/watch.h"
#include "server/runtime/runtime.h"

namespace kvd::gateway {

class WatchGateway {
 public:
  // A protocol's side of one watch. Its methods must not call the gateway.
  class Stream {
   public:
    virtual ~Stream() = default;

    // Sends the update. Call OnSent() once the connection has taken all of it.
    virtual void Send(node::WatchUpdate update) = 0;

    // The last call that the stream gets. It may come while an update is being sent.
    virtual void End(const Refusal& why) = 0;
  };

  WatchGateway(runtime::Runtime& runtime, const Authorizer& authorizer, RequestMetrics& metrics)
      : runtime_(runtime), authorizer_(authorizer), metrics_(metrics) {}

  // Opens a watch, or ends `stream` at once. Call Close() before the stream is destroyed.
  [[nodiscard]] node::WatchId Open(const Caller& caller, node::WatchRequest request,
                                   Stream& stream);
  void OnSent(node::WatchId id);
  void Close(node::WatchId id);

  // Passes the node's updates to their streams.
  void Deliver(std::vector<node::WatchUpdate> updates);

  // Ends the watches that the present rules do not allow.
  void CheckRights();

  // Ends all watches, and those that are opened later, with NODE_DRAINING.
  void Stop();

 private:
  struct Watch {
    Stream* stream = nullptr;
    Caller caller;
    node::WatchQuery query;
  };
  using Watches = std::map<node::WatchId, Watch>;

  [[nodiscard]] std::optional<Refusal> WhyNot(const Watch& watch) const;
  Watches::iterator End(Watches::iterator watch, const Refusal& why);

  runtime::Runtime& runtime_;
  const Authorizer& authorizer_;
  RequestMetrics& metrics_;
  Watches watches_;  // Those that have not ended.
  uint64_t last_id_ = 0;
  bool is_stopped_ = false;
};

}  // namespace kvd::gateway
