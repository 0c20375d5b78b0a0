#include "tests/simulation/actors/engine_transport.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "common/check.h"

namespace kvd::simulation {
namespace {

// The longest time by which a stream takes a message late, or an answer is late.
constexpr Duration kLongestHoldUp = std::chrono::milliseconds(800);

// The engine keeps 2 ms between its ticks, so a streamed call may end that much too late.
constexpr Duration kDeadlineTolerance = std::chrono::microseconds(2001);

// The next three functions return the errors that client/codec/translate.cc makes.
client::Error SilenceError(const std::string& address, bool writes) {
  return {.kind = writes ? client::ErrorKind::kOutcomeUnknown : client::ErrorKind::kTimedOut,
          .message = "no answer from " + address,
          .endpoint = address,
          .timed_out = true};
}

client::Error BreakError(const std::string& address, bool writes) {
  return {.kind = writes ? client::ErrorKind::kOutcomeUnknown : client::ErrorKind::kUnreachable,
          .message = address + " broke off without an answer",
          .endpoint = address};
}

client::Error RefusalError(const Refusal& refusal, const std::string& address, bool writes) {
  client::Error error{.kind = client::ErrorKind::kRefused,
                      .reason = refusal.reason,
                      .message = refusal.message,
                      .metadata = refusal.metadata,
                      .retry_after = refusal.retry_after,
                      .endpoint = address};
  if (refusal.reason == Reason::kOutcomeUnknown) {
    error.kind = writes ? client::ErrorKind::kOutcomeUnknown : client::ErrorKind::kTimedOut;
    error.timed_out = !writes;
  }
  return error;
}

client::Result<client::PingResult> AnswerPing(const Process& process) {
  const node::ClusterView view = process.node().ViewCluster(process.Now());
  client::PingResult ping{
      .cluster = view.cluster, .feature_level = view.feature_level, .base = view.base};
  if (process.node().topology() != nullptr) ping.cluster_id = view.cluster_id;
  return ping;
}

client::Result<client::Ring> AnswerGetRing(const Process& process) {
  const std::optional<node::RingView> view = process.ViewRing();
  if (!view) {
    return client::Error{.kind = client::ErrorKind::kRefused, .reason = Reason::kNodeJoining};
  }
  client::Ring ring;
  ring.cluster = view->cluster.cluster;
  ring.epoch = view->cluster.epoch;
  ring.key_tags = view->key_tags;
  for (const node::NodeView& member : view->cluster.nodes) {
    ring.nodes.push_back({.name = member.card.name, .address = member.card.address, .zone = {}});
  }
  for (const node::PartitionView& each : view->partitions) {
    ring.partitions.push_back({each.replicas, each.owner, each.term, each.base, each.leaderless});
  }
  return ring;
}

client::ServedBy ServedByOf(const node::Answer& answer) {
  client::ServedBy served{
      .partition = answer.partition, .owner = answer.owner, .was_forwarded = answer.hops > 0};
  if (const auto* found = std::get_if<node::Found>(&answer.result)) served.version = found->version;
  if (const auto* done = std::get_if<node::Written>(&answer.result)) served.version = done->version;
  return served;
}

}  // namespace

EngineTransport::EngineTransport(const Surroundings& around, Machines& machines, std::string name,
                                 uint64_t seed)
    : around_(around),
      machines_(machines),
      name_(std::move(name)),
      random_(seed),
      slow_ppm_(static_cast<uint32_t>(random_.Below(200'000))),
      late_ppm_(static_cast<uint32_t>(random_.Below(100'000))),
      engine_(DrawOptions()) {}

client::Engine::Options EngineTransport::DrawOptions() {
  client::Engine::Options options;
  const uint32_t founders = around_.swarm.nodes;
  const uint64_t first = random_.Below(founders);
  for (uint64_t i = 0, count = random_.Between(1, founders); i < count; ++i) {
    const std::string& address = machines_[(first + i) % founders]->card().address;
    options.nodes.endpoints.push_back({.name = address, .at = *config::HostPort::Parse(address)});
  }
  options.nodes.may_dial_remote = true;
  options.try_timeout = std::chrono::milliseconds(random_.Chance(700'000) ? 300 : 30);
  options.draw_client = [this] { return random_.Next(); };
  return options;
}

void EngineTransport::Start(node::Operation operation, client::CallTraits traits, Done done) {
  auto owned = std::make_unique<Call>(Call{.operation = std::move(operation),
                                           .is_streamed = traits.is_streamed,
                                           .done = std::move(done)});
  Call& call = *owned;
  traits.key = KeyOf(call.operation);
  traits.writes = call.writes();
  traits.is_traced = true;
  call.id = last_call_ = engine_.Start(traits, Now());
  calls_.emplace(call.id, std::move(owned));
  around_.world.Trace(
      name_, fmt::format("call {} is {}, with a timeout of {}", call.id,
                         call.is_streamed ? "streamed" : "unary", ForPeople(traits.timeout)));
  around_.world.After(traits.timeout + kDeadlineTolerance, [this, &call] {
    if (call.done) Fail(call, "has not ended by its deadline");
  });
  if (!call.is_streamed) Poll(call);
  Pump();
}

void EngineTransport::Pump() {
  for (const client::Action& action : engine_.TakeActions()) {
    std::visit([this](const auto& each) { CarryOut(each); }, action);
  }
  for (const client::ConnectionId id : engine_.DueStreams()) TakeLater(connections_.at(id));
  const client::NodeTable& nodes = engine_.nodes();
  for (auto& [id, connection] : connections_) {
    connection.may_be_silent |= nodes.IsAvoided(id.node);
    avoidance_.Observe(id, nodes.IsOpen(id) && !connection.may_be_silent, last_call_);
  }
  if (engine_.next_tick() >= tick_at_) return;
  tick_at_ = engine_.next_tick();
  At(tick_at_, [this, time = tick_at_] {
    if (time != tick_at_) return;
    tick_at_ = Instant::max();
    engine_.Tick(Now());
  });
}

template <typename T>
void EngineTransport::Fetch(Connection& connection, Duration timeout,
                            client::Result<T> (*read)(const Process&),
                            std::function<void(const client::Result<T>&)> report) {
  const auto pending = std::make_shared<decltype(report)>(std::move(report));
  const auto report_after = [this, pending](Duration delay, const client::Result<T>& result) {
    After(delay, [pending, result] {
      if (*pending) std::exchange(*pending, nullptr)(result);
    });
  };
  report_after(timeout, SilenceError(connection.address(), /*writes=*/false));
  around_.world.After(around_.network.DrawDelay(), [this, &connection, read, report_after] {
    Process* const process = connection.process();
    if (process == nullptr) {
      return report_after(around_.network.DrawDelay(),
                          BreakError(connection.address(), /*writes=*/false));
    }
    process->life().After(Duration::zero(), [this, process, read, report_after] {
      if (!Strikes(around_.swarm.lost_answer_ppm))
        report_after(around_.network.DrawDelay(), read(*process));
    });
  });
}

void EngineTransport::CarryOut(const client::action::Connect& connect) {
  const auto machine = std::ranges::find_if(
      machines_, [&](const auto& each) { return each->card().address == connect.endpoint.name; });
  KVD_CHECK(machine != machines_.end(), "the engine dials only endpoints and members");
  const client::ConnectionId id = connect.connection;
  Connection& connection = connections_[id];
  connection = {.id = id, .machine = machine->get(), .run = (*machine)->run()};
  const auto has_ended = std::make_shared<bool>(false);
  if (connection.process() != nullptr) {
    const Duration round_trip = 2 * around_.network.DrawDelay();
    After(round_trip, [this, id, round_trip, has_ended] {
      if (!*has_ended) engine_.OnConnecting(id, "no answer to the Ping", round_trip);
    });
  }
  Fetch<client::PingResult>(
      connection, connect.timeout, AnswerPing,
      [this, id, &connection, has_ended](const auto& ping) {
        *has_ended = true;
        around_.world.Trace(name_, (ping.ok() ? "connects to " : "cannot connect to ") +
                                       connection.machine->name());
        if (ping.ok()) return engine_.OnConnected(id, *ping, Now());
        const bool timed_out = ping.error().timed_out;
        engine_.OnConnectFailed(
            id, {.why = timed_out ? "no answer" : "connection refused", .timed_out = timed_out},
            Now());
      });
}

void EngineTransport::CarryOut(const client::action::Close& close) {
  Connection& connection = connections_.at(close.connection);
  around_.world.Trace(name_, "closes a connection to " + connection.machine->name());
  After(UpTo(std::chrono::milliseconds(1)),
        [this, &connection] { EndStream(connection, connection.stream); });
}

void EngineTransport::CarryOut(const client::action::FetchBase& fetch) {
  Fetch<client::PingResult>(
      connections_.at(fetch.connection), fetch.timeout, AnswerPing,
      [this, id = fetch.connection](const auto& ping) { engine_.OnBase(id, ping, Now()); });
}

void EngineTransport::CarryOut(const client::action::FetchRing& fetch) {
  Fetch<client::Ring>(
      connections_.at(fetch.connection), fetch.timeout, AnswerGetRing,
      [this, id = fetch.connection](const auto& ring) { engine_.OnRing(id, ring, Now()); });
}

void EngineTransport::CarryOut(const client::action::Wake& wake) {
  After(Duration::zero(), [this, &call = *calls_.at(wake.call)] {
    if (call.is_waiting) Poll(call);
  });
}

void EngineTransport::CarryOut(const client::action::Trace& trace) {
  calls_.at(trace.call)->has_begun = true;
  around_.world.Trace(name_, fmt::format("call {}: {}", trace.call, trace.error.message));
}

void EngineTransport::CarryOut(const client::action::Fail& fail) {
  End(*calls_.at(fail.call), fail.error);
}

void EngineTransport::Poll(Call& call) {
  const client::Engine::Step next = engine_.Poll(call.id, Now());
  ++call.step;
  call.is_waiting = std::holds_alternative<Instant>(next);
  if (const auto* error = std::get_if<client::Error>(&next)) return End(call, *error);
  if (const auto* attempt = std::get_if<client::Attempt>(&next)) {
    return AttemptUnary(call, *attempt);
  }
  At(std::get<Instant>(next), [this, &call, step = call.step] {
    if (call.step == step) Poll(call);
  });
}

void EngineTransport::AttemptUnary(Call& call, const client::Attempt& attempt) {
  const Connection& connection = connections_.at(attempt.connection);
  // gRPC may or may not have noticed that the connection is broken.
  if (connection.process() == nullptr && random_.Chance(500'000)) {
    engine_.OnNotSent(call.id, Now());
    return After(Duration::zero(), [this, &call] { Poll(call); });
  }
  const auto end = [this, &call, &connection, step = call.step](const Outcome& outcome) {
    if (call.step != step) return;
    ++call.step;
    if (outcome.ok()) {
      Report(call, connection, *outcome);
    } else {
      engine_.OnError(call.id, connection.id, outcome.error(), Now());
    }
    if (call.done) After(Duration::zero(), [this, &call] { Poll(call); });
  };
  At(attempt.deadline,
     [end, &call, &connection] { end(SilenceError(connection.address(), call.writes())); });
  Send(attempt, around_.network.DrawDelay(),
       [end, &call, &connection](const std::optional<node::Answer>& answer) {
         end(answer ? Outcome(*answer) : BreakError(connection.address(), call.writes()));
       });
}

void EngineTransport::TakeLater(Connection& connection) {
  if (connection.stream == 0) connection.stream = ++last_stream_;
  if (std::exchange(connection.is_taking, true)) return;
  const Duration delay = UpTo(Strikes(slow_ppm_) ? kLongestHoldUp : std::chrono::microseconds(200));
  After(delay, [this, &connection, stream = connection.stream] {
    if (connection.stream == stream) TakeMessage(connection);
  });
}

void EngineTransport::TakeMessage(Connection& connection) {
  connection.is_taking = false;
  const Duration now = around_.world.now();
  connection.arrives_at = std::max(connection.arrives_at, now + around_.network.DrawDelay());
  for (const client::Attempt& attempt : engine_.TakeMessage(connection.id)) {
    Send(attempt, connection.arrives_at - now,
         [this, &call = *calls_.at(attempt.call), &connection,
          stream = connection.stream](const std::optional<node::Answer>& answer) {
           if (!answer) return EndStream(connection, stream);
           if (connection.stream != stream) return;
           connection.may_be_silent = false;
           Report(call, connection, *answer);
         });
  }
}

void EngineTransport::EndStream(Connection& connection, uint64_t stream) {
  if (stream == 0 || connection.stream != stream) return;
  connection.stream = 0;
  connection.is_taking = false;
  around_.world.Trace(name_, "loses its stream to " + connection.machine->name());
  engine_.OnDisconnected(connection.id, BreakError(connection.address(), /*writes=*/false),
                         BreakError(connection.address(), /*writes=*/true), Now());
}

void EngineTransport::Send(const client::Attempt& attempt, Duration delay,
                           const OnReply& on_reply) {
  Call& call = *calls_.at(attempt.call);
  const Connection& connection = connections_.at(attempt.connection);
  const std::string& to = connection.machine->name();
  around_.world.Trace(name_, fmt::format("call {} is sent to {}", call.id, to));
  if (!std::exchange(call.has_begun, true) && !avoidance_.Allows(attempt, to)) {
    Fail(call, "begins at " + to + ", which is out of service, although another node is usable");
  }
  node::Operation operation = call.operation;
  if (auto* command = std::get_if<node::Command>(&operation)) {
    command->id = node::RequestId{.client = attempt.id.client,
                                  .sequence = attempt.id.sequence,
                                  .done_below = attempt.id.done_below,
                                  .base = attempt.id.base};
  }
  const auto reply = [this, &call, operation, on_reply](const std::optional<node::Answer>& answer) {
    if (answer) around_.truth.Answered(operation, *call.arrival, *answer);
    if (answer && Strikes(around_.swarm.lost_answer_ppm)) return;
    After(around_.network.DrawDelay() +
              (Strikes(late_ppm_) ? UpTo(kLongestHoldUp) : Duration::zero()),
          [on_reply, answer] { on_reply(answer); });
  };
  // The protocol has no way to tell a node that no time is left.
  const Duration budget =
      std::max<Duration>(attempt.deadline - Now(), std::chrono::milliseconds(1));
  around_.world.After(delay, [this, &call, &connection, operation, budget, reply] {
    if (connection.process() == nullptr) return reply(std::nullopt);
    if (!call.arrival) {
      const PartitionId partition = around_.ledger.key_placement().PartitionOf(KeyOf(operation));
      call.arrival = Truth::Arrival{around_.truth.committed(partition), around_.clocks.TrueTime()};
    }
    // A process resets its calls when it is destroyed, and it may outlive this object.
    connection.process()->Call(operation, budget, [&world = around_.world, reply](auto answer) {
      world.After(Duration::zero(), [reply, answer = std::move(answer)] { reply(answer); });
    });
  });
}

void EngineTransport::Report(Call& call, const Connection& connection, const node::Answer& answer) {
  const std::string& from = connection.machine->name();
  const auto* refusal = std::get_if<Refusal>(&answer.result);
  if (refusal == nullptr) {
    avoidance_.OnInService(from);
    avoidance_.OnInService(answer.owner);
    if (engine_.OnAnswer(call.id, connection.id, ServedByOf(answer), Now())) End(call, answer);
    return;
  }
  around_.world.Trace(name_,
                      fmt::format("call {} is refused by {}: {}", call.id, from, refusal->message));
  const Reason reason = refusal->reason;
  const bool is_out_of_service = reason == Reason::kNoMajority || reason == Reason::kNodeDraining ||
                                 reason == Reason::kNodeJoining || reason == Reason::kNotOwner;
  // The engine forgets what it has heard before it found its cluster.
  if (is_out_of_service && engine_.nodes().generation() > 0) {
    avoidance_.OnOutOfService(from, last_call_);
  }
  if (call.done && (reason == Reason::kStaleRequest || reason == Reason::kRequestIdReused ||
                    reason == Reason::kBadRequest)) {
    Fail(call, "has a wrong request id: " + refusal->message);
  }
  engine_.OnError(call.id, connection.id,
                  RefusalError(*refusal, connection.address(), call.writes()), Now());
}

void EngineTransport::End(Call& call, const Outcome& outcome) {
  if (!call.done) return Fail(call, "ends twice");
  around_.world.Trace(name_, fmt::format("call {} ends: {}", call.id,
                                         outcome.ok() ? "answered" : outcome.error().message));
  std::exchange(call.done, nullptr)(outcome);
}

void EngineTransport::Fail(const Call& call, const std::string& what) {
  around_.world.Fail(FailureKind::kWrong, fmt::format("call {} of {} {}", call.id, name_, what));
}

void EngineTransport::After(Duration delay, World::Action action) {
  around_.world.After(delay, [this, action = std::move(action)] {
    action();
    Pump();
  });
}

void EngineTransport::At(Instant time, World::Action action) {
  if (time != Instant::max()) After(std::max(time, Now()) - Now(), std::move(action));
}

Instant EngineTransport::Now() const {
  return Instant(std::chrono::hours(1) + around_.world.now());
}

bool EngineTransport::Strikes(uint32_t ppm) {
  return !around_.network.is_calm() && random_.Chance(ppm);
}

Duration EngineTransport::UpTo(Duration most) {
  return Duration(static_cast<int64_t>(random_.Between(0, static_cast<uint64_t>(most.count()))));
}

}  // namespace kvd::simulation
