// The transport of unary calls: it makes the attempts of one call on the caller's thread, where and
// when the engine says.
//
// Threading: thread-safe. It blocks, and holds no lock while it waits for a node.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <stop_token>
#include <string>

#include "client/result.h"
#include "client/transport/attempt_trace.h"
#include "client/transport/engine_driver.h"

namespace kvd::client {

// Where and how quickly the successful attempt of a unary call was answered.
struct AnsweredAt {
  std::string endpoint;
  Duration took{};
  ConnectionId connection{};
};

struct UnaryCall {
  CallTraits traits;

  // Makes the gRPC call of one attempt. Only writes use the id.
  std::function<grpc::Status(const Connection&, grpc::ClientContext&, const RequestId&)> send;

  // If set, judges a response: it returns what that says about the partition, or an error that
  // counts as the node's refusal.
  std::function<Result<ServedBy>(const AnsweredAt&)> inspect{};

  AttemptTrace* trace = nullptr;
  std::stop_token stop{};  // Cancels the attempt and ends the call.
};

[[nodiscard]] Result<AnsweredAt> RunUnary(EngineDriver& driver, const UnaryCall& call);

// A connection that the engine has chosen and admitted, for a call that the engine does not run.
struct ChosenConnection {
  ConnectionId id;
  std::shared_ptr<Connection> connection;
  uint64_t generation = 0;  // EngineDriver::generation() at the time of the choice.
};

// Tries each node that is not in `passed_over` once, until one has a connection in `pool`.
[[nodiscard]] Result<ChosenConnection> ChooseConnection(EngineDriver& driver, PoolIndex pool,
                                                        const std::set<NodeIndex>& passed_over,
                                                        Duration timeout,
                                                        const std::stop_token& stop);

}  // namespace kvd::client
