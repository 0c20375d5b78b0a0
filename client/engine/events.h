// The values that pass between the engine and its transports: what a transport reports, and the
// actions that it carries out.
//
// Pure. Threading: no shared state.
#pragma once

#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/error.h"
#include "client/request_id.h"
#include "common/clock.h"
#include "common/types.h"
#include "common/uuid.h"
#include "config/host_port.h"

namespace kvd::client {

// Calls are numbered from 1. On a stream, this number is the tag of the operation.
using CallId = uint64_t;

// The position of an address in the NodeTable. It stays the same for the life of the client.
using NodeIndex = uint32_t;
inline constexpr NodeIndex kNoNode = std::numeric_limits<NodeIndex>::max();

// A pool has at most one connection to each node. All calls share the first pool. The second one
// asks which cluster the endpoints lead to, and the further ones carry watches.
using PoolIndex = uint32_t;
inline constexpr PoolIndex kCallPool = 0;
inline constexpr PoolIndex kSurveyPool = 1;
inline constexpr PoolIndex kFirstWatchPool = 2;

// Names one connection. The one that replaces it has another serial number.
struct ConnectionId {
  NodeIndex node = kNoNode;
  PoolIndex pool = kCallPool;
  uint64_t serial = 0;

  friend auto operator<=>(const ConnectionId&, const ConnectionId&) = default;
};

struct Endpoint {
  std::string name;  // The endpoint as written in Options::endpoints.
  config::HostPort at;
  bool is_learned = false;  // The cluster has told this address, not the user.
};

// A node's answer to a Ping.
struct PingResult {
  std::optional<Uuid> cluster_id{};  // Unset while the node belongs to no cluster.
  std::string cluster{};
  std::string version{};
  uint32_t feature_level = 0;
  uint64_t base = 0;
};

// Why a connection could not be opened or may not be used.
struct ConnectFailure {
  std::string why{};               // Follows the address in messages: "connection refused".
  bool timed_out = false;          // The address was silent, so it may only be slow.
  bool not_authenticated = false;  // The node requires a valid client certificate.
  std::optional<Error> refusal{};  // Set if the Ping has failed, or its answer was not admitted.
};

// What the answer to an operation on keys says about its partition.
struct ServedBy {
  PartitionId partition{};
  std::string_view owner{};  // The node's name. Empty if the answer names no owner.
  bool was_forwarded = false;
  Version version = 0;  // A log index that the partition has reached, or 0.
};

// One attempt of a call, which the transport must now hand to gRPC.
struct Attempt {
  CallId call = 0;
  ConnectionId connection{};
  RequestId id{};  // Only for a write.

  // A unary call ends at this time. On a stream this is the deadline of the call, and the engine
  // itself gives up the attempt. Instant::max() means no limit.
  Instant deadline{};
};

namespace action {

// Dial the endpoint and send a Ping. Report OnConnected() or OnConnectFailed().
struct Connect {
  ConnectionId connection;
  Endpoint endpoint;
  Duration timeout{};  // It does not include the lookup of the name.
};

// Let go of the connection. If it has a stream, cancel that and report OnDisconnected().
struct Close {
  ConnectionId connection;
};

// Send a Ping, and report OnBase().
struct FetchBase {
  ConnectionId connection;
  Duration timeout{};
};

// Call GetRing, and report OnRing().
struct FetchRing {
  ConnectionId connection;
  Duration timeout{};
};

// The thread of this unary call must call Poll() again.
struct Wake {
  CallId call = 0;
};

// An attempt of a streamed call with CallTraits::is_traced has failed.
struct Trace {
  CallId call = 0;
  NodeIndex node = kNoNode;
  Duration took{};
  Error error;
};

// A streamed call has ended with an error.
struct Fail {
  CallId call = 0;
  Error error;
};

}  // namespace action

using Action = std::variant<action::Connect, action::Close, action::FetchBase, action::FetchRing,
                            action::Wake, action::Trace, action::Fail>;
using Actions = std::vector<Action>;

}  // namespace kvd::client
