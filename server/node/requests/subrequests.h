// Sends the requests that this node makes itself: the parts of scans, the polls of watches, the
// steps of transactions and read barriers, and the reads and writes of the system group's leader.
// The shard that holds a request's partition routes and retries it like that of a client.
//
// Send() only queues the request. Callbacks run from Settle() or OnResult(), which the node calls
// between events, so no component is ever re-entered.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "common/clock.h"
#include "common/lookup_map.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/subrequest.h"
#include "server/node/requests/request_answers.h"
#include "server/node/requests/request_router.h"

namespace kvd::node {

class Subrequests {
 public:
  using Done = std::function<void(Result&&)>;

  Subrequests(const Context& context, Effects& effects, RequestAnswers& answers,
              RequestRouter& router)
      : context_(context), effects_(effects), answers_(answers), router_(router) {}

  // Calls `done` exactly once, with a refusal if the deadline passes. `done` may be null. The
  // sender accounts for the memory of the request. REQUIRES: the cluster is founded.
  void Send(Operation operation, Instant deadline, Done done);

  // The same for a get or a write of the system group's own keys. The request is never forwarded,
  // so it is refused unless this node leads that group.
  void SendToSystemGroup(Operation operation, Done done);

  // Takes the result of a request that another shard has routed.
  void OnResult(SubrequestResult result);

  [[nodiscard]] bool HasWork() const { return !unrouted_.empty() || answers_.has_local_results(); }
  void Settle();

 private:
  void SendTo(PartitionId partition, Operation&& operation, Instant deadline, Done&& done);

  const Context& context_;
  Effects& effects_;
  RequestAnswers& answers_;
  RequestRouter& router_;
  std::vector<Subrequest> unrouted_;
  LookupMap<uint64_t, Done> callbacks_;  // The key is LocalOrigin::number.
  uint64_t last_number_ = 0;
};

}  // namespace kvd::node
