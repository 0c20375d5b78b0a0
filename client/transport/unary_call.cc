#include "client/transport/unary_call.h"

#include <grpcpp/client_context.h>

#include <optional>
#include <utility>

#include "client/codec/translate.h"
#include "client/net/fork.h"
#include "client/net/grpc_time.h"
#include "client/transport/instant.h"

namespace kvd::client {
namespace {

using DriverLock = EngineDriver::Lock;

struct ReadyAttempt {
  Attempt attempt;
  std::shared_ptr<Connection> at;
};

// Waits until the call has an attempt on a connection that is not known to be broken. An error
// means that the call has ended.
Result<ReadyAttempt> AwaitAttempt(EngineDriver& driver, DriverLock& lock, CallId id,
                                  const std::stop_token& stop) {
  Engine& engine = driver.engine(lock);
  std::unique_ptr<Task> own;
  while (!stop.stop_requested()) {
    Engine::Step step = engine.Poll(id, Now());
    if (const auto* until = std::get_if<Instant>(&step)) {
      driver.Act(lock, &own);
      driver.Wait(lock, id, *until, own, stop);
      continue;
    }
    // The connection is taken first, because one of the actions may close it.
    const auto* attempt = std::get_if<Attempt>(&step);
    auto at = attempt != nullptr ? driver.ConnectionOf(lock, attempt->connection) : nullptr;
    driver.Detach(lock, std::move(own));
    own = nullptr;
    driver.Act(lock);
    if (attempt == nullptr) return std::get<Error>(std::move(step));
    if (at->IsReady()) return ReadyAttempt{*attempt, std::move(at)};
    engine.OnNotSent(id, Now());
  }
  Error error = engine.Cancel(id, Now());
  driver.Detach(lock, std::move(own));
  driver.Act(lock);
  return error;
}

grpc::Status SendAttempt(const UnaryCall& call, const ReadyAttempt& ready) {
  grpc::ClientContext context;
  context.set_deadline(ToGrpc(ToDeadline(ready.attempt.deadline)));
  const std::stop_callback cancel(call.stop, [&context] { context.TryCancel(); });
  return call.send(*ready.at, context, ready.attempt.id);
}

}  // namespace

Result<AnsweredAt> RunUnary(EngineDriver& driver, const UnaryCall& call) {
  if (IsForkedChild()) return ForkError();
  DriverLock lock = driver.Acquire();
  Engine& engine = driver.engine(lock);
  const CallId id = engine.Start(call.traits, Now());
  while (true) {
    const Result<ReadyAttempt> ready = AwaitAttempt(driver, lock, id, call.stop);
    lock.unlock();
    if (!ready.ok()) return ready.error();
    const ConnectionId connection = ready->attempt.connection;
    const Instant sent_at = Now();
    const grpc::Status status = SendAttempt(call, *ready);
    const Instant now = Now();
    AnsweredAt answered{ready->at->name, now - sent_at, connection};
    Result<ServedBy> served = ServedBy{};
    if (!status.ok()) served = Translate(status, {call.traits.writes, answered.endpoint});
    if (status.ok() && call.inspect) served = call.inspect(answered);

    lock.lock();
    if (served.ok()) {
      engine.OnAnswer(id, connection, *served, now);
    } else if (!call.stop.stop_requested()) {  // A cancelled attempt says nothing about the node.
      engine.OnError(id, connection, served.error(), now);
    }
    driver.Act(lock);
    if (call.trace != nullptr) {
      lock.unlock();
      auto error = served.ok() ? std::nullopt : std::optional(served.error());
      call.trace->Report(call.trace->End(answered.endpoint, answered.took, std::move(error)));
      if (!served.ok()) lock.lock();
    }
    if (served.ok()) return answered;
  }
}

Result<ChosenConnection> ChooseConnection(EngineDriver& driver, PoolIndex pool,
                                          const std::set<NodeIndex>& passed_over, Duration timeout,
                                          const std::stop_token& stop) {
  DriverLock lock = driver.Acquire();
  Engine& engine = driver.engine(lock);
  const CallId id =
      engine.Start({.pool = pool, .persistent = false, .timeout = timeout}, Now(), passed_over);
  Result<ReadyAttempt> ready = AwaitAttempt(driver, lock, id, stop);
  if (!ready.ok()) return ready.error();
  engine.Cancel(id, Now());
  driver.Act(lock);
  return ChosenConnection{ready->attempt.connection, std::move(ready->at), driver.generation()};
}

}  // namespace kvd::client
