// The events of the Engine. route.cc has the steps of one call.

#include "client/engine/engine.h"

#include <algorithm>

#include "client/engine/errors.h"
#include "common/check.h"
#include "common/sabotage.h"

namespace kvd::client {
namespace {

// A tick looks at all calls, so ticks keep this distance however many calls are due.
constexpr Duration kShortestTick = std::chrono::milliseconds(2);

}  // namespace

Engine::Engine(const Options& options)
    : try_timeout_(options.try_timeout),
      nodes_(options.nodes, actions_),
      names_{.ids = WriteIds(options.draw_client)} {}

CallId Engine::Start(const CallTraits& traits, Instant now, std::set<NodeIndex> passed_over) {
  const Retry::Options options{.writes = traits.writes,
                               .persistent = traits.persistent,
                               .timeout = traits.timeout,
                               .try_timeout = try_timeout_ * traits.time_factor};
  const CallId id = ++last_call_;
  Call& call =
      *calls_.emplace(id, std::make_unique<Call>(id, traits, options, names_, now)).first->second;
  call.attempts.passed_over() = std::move(passed_over);
  call.round_began = nodes_.dial_count();
  call.due_at = now;
  if (traits.is_streamed) {
    Route(call, now);
    Settle(now);
  }
  return id;
}

Engine::Step Engine::Poll(CallId id, Instant now) {
  Call* call = Find(id);
  KVD_CHECK(call != nullptr && call->state != State::kInFlight, "a polled call has no attempt");
  if (call->state != State::kFailed && now >= call->due_at) Route(*call, now);
  Settle(now);
  if (call->state == State::kInFlight) {
    return Attempt{id, call->connection, call->attempts.id(), call->due_at};
  }
  if (call->state != State::kFailed) return call->due_at;
  Error error = call->attempts.GiveUp();
  calls_.erase(id);
  return error;
}

void Engine::OnNotSent(CallId id, Instant now) {
  Call& call = *calls_.at(id);
  nodes_.Close(call.connection);
  Wait(call, State::kAwaitsConnection, now);
  Settle(now);
}

Error Engine::Cancel(CallId id, Instant now) {
  Call& call = *calls_.at(id);
  const bool may_be_applied = call.traits.writes && call.state == State::kInFlight;
  if (call.state != State::kFailed) {
    (void)call.attempts.retry().OnError(
        {.kind = may_be_applied ? ErrorKind::kOutcomeUnknown : ErrorKind::kUnreachable,
         .message = "the call was cancelled"});
  }
  LeaveWindow(call, SendWindow::Feedback::kNone, now);
  Error error = call.attempts.GiveUp();
  calls_.erase(id);
  Settle(now);
  return error;
}

std::vector<ConnectionId> Engine::DueStreams() const {
  std::vector<ConnectionId> due;
  for (const SendQueue& queue : queues_) {
    if (queue.IsDue()) due.push_back(queue.connection());
  }
  return due;
}

std::vector<Attempt> Engine::TakeMessage(ConnectionId connection) {
  SendQueue* queue = QueueOf(connection);
  return queue != nullptr ? queue->TakeMessage() : std::vector<Attempt>();
}

void Engine::Tick(Instant now) {
  const auto is_due = [now](const Call& call) {
    return call.traits.is_streamed && call.due_at <= now;
  };
  for (const CallId id : Select(is_due)) {
    Call& call = *calls_.at(id);
    call.state == State::kInFlight ? CheckAttempt(call, now) : Route(call, now);
  }
  Settle(now);
  for (SendQueue& queue : queues_) queue.Hurry();
  next_tick_ = Instant::max();
  for (const auto& [id, call] : calls_) {
    if (call->traits.is_streamed) next_tick_ = std::min(next_tick_, call->due_at);
  }
  next_tick_ = std::max(next_tick_, now + kShortestTick);
}

// Gives up the attempt of a streamed call if it is lost, or if the call has no time left.
void Engine::CheckAttempt(Call& call, Instant now) {
  const NodeTable::Sent sent{call.connection, /*is_streamed=*/true, call.sent_at,
                             SilenceLimit(call)};
  const Instant lost_at = nodes_.LostAt(sent, now);
  if (now < std::min(lost_at, call.attempts.deadline())) {
    return Wait(call, State::kInFlight, lost_at);
  }
  const bool was_sent = !IsBroken(Rule::kEngineSendsEndedWrites) && !Withdraw(call);
  const Error error =
      NoAnswerFrom(nodes_.endpoint(call.connection.node).name, was_sent && call.traits.writes);
  nodes_.OnFailure(sent, error, now);
  OnAttemptFailed(call, error, now);
}

std::optional<Engine::Answered> Engine::OnAnswer(CallId id, ConnectionId connection,
                                                 const ServedBy& served, Instant now) {
  Call* call = Find(id);
  const bool is_streamed = call == nullptr || call->traits.is_streamed;
  const bool is_in_flight = call != nullptr && call->state == State::kInFlight;
  const bool is_current = is_in_flight && call->connection == connection;
  if (SendQueue* queue = is_streamed ? QueueOf(connection) : nullptr) queue->OnResponse(id);
  // A node that is cut off answers stale reads, and holds other calls beyond a short timeout. A
  // unary call never sees that refusal, so a stale answer must not end the node's silence.
  if (is_streamed || !call->traits.is_stale) {
    nodes_.OnResponse({connection, is_streamed, is_current ? call->sent_at : Instant()}, now);
  }
  if (call == nullptr) return std::nullopt;

  const CallTraits& traits = call->traits;
  const Answered answered{.took = now - call->sent_at, .ends_attempt = is_in_flight};
  if (is_current && traits.persistent && traits.time_factor == 1) {
    nodes_.answer_time(connection.node).Note(answered.took);
  }
  // What comes on a replaced connection may be about the client's previous cluster.
  if (nodes_.IsOpen(connection)) {
    if (served.version > 0) names_.bases.Learn(served.partition, served.version);
    if (traits.persistent && !traits.is_stale) nodes_.OnServed(connection.node, served);
  }
  Withdraw(*call);
  LeaveWindow(*call, is_current ? SendWindow::Feedback::kAnswered : SendWindow::Feedback::kNone,
              now);
  call->attempts.OnAnswered();
  calls_.erase(id);
  Settle(now);
  return answered;
}

void Engine::OnError(CallId id, ConnectionId connection, const Error& error, Instant now) {
  Call* call = Find(id);
  const bool is_streamed = call == nullptr || call->traits.is_streamed;
  if (SendQueue* queue = is_streamed ? QueueOf(connection) : nullptr) queue->OnResponse(id);
  if (call == nullptr || call->state != State::kInFlight || call->connection != connection) {
    // This late refusal ends the node's silence, but it must not bring the calls back.
    const NodeTable::Sent late{connection, /*is_streamed=*/true};
    nodes_.OnResponse(late, now);
    if (error.reason && !IsBroken(Rule::kEngineIgnoresLateRefusals)) {
      nodes_.OnFailure(late, error, now);
    }
    return;
  }
  const NodeTable::Sent sent{connection, is_streamed, call->sent_at, SilenceLimit(*call)};
  if (is_streamed && !error.reason) {
    nodes_.OnResponse(sent, now);  // The status is strange, but it came on a stream that works.
  } else {
    // The node's gRPC may end a call a moment before its deadline.
    const bool has_expired = error.timed_out && !error.reason && call->due_at != Instant::max();
    nodes_.OnFailure(sent, error, has_expired ? std::max(now, call->due_at) : now);
  }
  Withdraw(*call);
  OnAttemptFailed(*call, error, now);
  Settle(now);
}

void Engine::OnDisconnected(ConnectionId connection, const Error& of_read, const Error& of_write,
                            Instant now) {
  nodes_.Close(connection);
  const auto is_there = [connection](const Call& call) {
    return call.traits.is_streamed && call.state == State::kInFlight &&
           call.connection == connection;
  };
  for (const CallId id : Select(is_there)) {
    Call& call = *calls_.at(id);
    const bool was_sent = !Withdraw(call);
    OnAttemptFailed(call, was_sent && call.traits.writes ? of_write : of_read, now);
  }
  Settle(now);
}

void Engine::OnConnecting(ConnectionId connection, std::string why,
                          std::optional<Duration> round_trip) {
  nodes_.OnConnecting(connection, std::move(why), round_trip);
}

void Engine::OnConnected(ConnectionId connection, const PingResult& ping, Instant now) {
  nodes_.OnConnected(connection, ping, now);
  ForgetBasesOfOldCluster();
  if (nodes_.IsOpen(connection)) names_.bases.LearnIssued(ping.base, now);
  Settle(now);
}

void Engine::OnConnectFailed(ConnectionId connection, ConnectFailure failure, Instant now) {
  nodes_.OnConnectFailed(connection, std::move(failure), now);
  ForgetBasesOfOldCluster();
  Settle(now);
}

void Engine::ForgetBasesOfOldCluster() {
  if (std::exchange(generation_of_bases_, nodes_.generation()) == nodes_.generation()) return;
  names_.bases = {};
}

void Engine::OnBase(ConnectionId connection, const Result<PingResult>& ping, Instant now) {
  const auto query = fetching_base_.extract(connection);
  KVD_CHECK(!query.empty(), "a base arrives only if it was asked for");
  const bool has_responded =
      ping.ok() || !(ping.error().timed_out || IsBrokenConnection(ping.error()));
  if (!ping.ok()) {
    const auto& [sent_at, timeout] = query.mapped();
    const Instant ended_at = ping.error().timed_out ? std::max(now, sent_at + timeout) : now;
    nodes_.OnFailure({connection, /*is_streamed=*/false, sent_at, timeout}, ping.error(), ended_at);
    if (IsBrokenConnection(ping.error())) nodes_.Close(connection);  // As in OnRing().
  } else if (nodes_.IsOpen(connection)) {
    names_.bases.LearnIssued(ping->base, now);
  }
  for (const CallId id :
       Select([](const Call& call) { return call.state == State::kAwaitsBase; })) {
    Call& call = *calls_.at(id);
    call.skips_base = has_responded && call.connection == connection;
    Resume(call, now);
  }
  Settle(now);
}

void Engine::OnRing(ConnectionId connection, const Result<Ring>& ring, Instant now) {
  is_fetching_ring_ = false;
  if (ring.ok()) LearnRing(connection, *ring, now);
  // After a GOAWAY the stream goes on, but its connection takes no further call.
  if (!ring.ok() && IsBrokenConnection(ring.error())) nodes_.Close(connection);
  for (const CallId id :
       Select([](const Call& call) { return call.state == State::kAwaitsRing; })) {
    Call& call = *calls_.at(id);
    Wait(call, State::kPaused, now + call.attempts.retry().Pause());
    if (!call.traits.is_streamed) actions_.emplace_back(action::Wake{id});
  }
  Settle(now);
}

void Engine::LearnRing(ConnectionId connection, const Ring& ring, Instant now) {
  if (nodes_.Learn(connection, ring)) names_.bases.Learn(ring);
  Settle(now);
}

// A watch judges its own silence, by a limit that suits its interval of progress.
void Engine::OnWatchFailed(ConnectionId connection, const Error& error, Instant now) {
  nodes_.OnFailure({connection, /*is_streamed=*/false, /*sent_at=*/error.reason ? Instant() : now},
                   error, now);
  Settle(now);
}

void Engine::Settle(Instant now) {
  while (nodes_.has_changes() || !changed_windows_.empty()) {
    if (nodes_.has_changes()) OnConnectionsChanged(nodes_.TakeChanges(), now);
    for (const NodeIndex node : std::exchange(changed_windows_, {})) {
      // The call chooses its node again, so the writes that waited for a failed one go to another.
      while (const auto id = nodes_.window(node).AdmitNext(now)) {
        Call& call = *calls_.at(*id);
        call.is_admitted = true;
        Resume(call, now);
      }
    }
  }
}

void Engine::OnConnectionsChanged(const NodeTable::Changes& changes, Instant now) {
  const auto is_concerned = [&](const Call& call) {
    switch (call.state) {
      case State::kAwaitsConnection:
        return true;
      case State::kAwaitsRound:
        return changes.has_opened;
      case State::kAwaitsBase:
        return changes.has_opened || (changes.has_closed && !nodes_.IsOpen(call.connection));
      case State::kInFlight:
        return changes.has_closed && call.traits.is_streamed && !nodes_.IsOpen(call.connection);
      default:
        return false;
    }
  };
  for (const CallId id : Select(is_concerned)) {
    Call& call = *calls_.at(id);
    if (call.state == State::kInFlight) {
      if (!Withdraw(call)) continue;  // It was sent, and ends with its stream.
      call.state = State::kAwaitsConnection;
    }
    Resume(call, now);
  }
  // Routing may have closed further connections, whose queues the next pass must still find.
  if (nodes_.has_changes()) return;
  for (SendQueue& queue : queues_) {
    const ConnectionId connection = queue.connection();
    if (connection.node != kNoNode && !nodes_.IsOpen(connection)) queue = SendQueue();
  }
}

void Engine::Resume(Call& call, Instant now) {
  if (call.traits.is_streamed) return Route(call, now);
  call.due_at = now;
  actions_.emplace_back(action::Wake{call.id});
}

Call* Engine::Find(CallId id) {
  const auto found = calls_.find(id);
  return found != calls_.end() ? found->second.get() : nullptr;
}

SendQueue* Engine::QueueOf(ConnectionId connection) {
  if (connection.node >= queues_.size()) return nullptr;
  SendQueue& queue = queues_[connection.node];
  return queue.connection() == connection ? &queue : nullptr;
}

std::vector<CallId> Engine::Select(const std::function<bool(const Call&)>& test) const {
  std::vector<CallId> ids;
  for (const auto& [id, call] : calls_) {
    if (test(*call)) ids.push_back(id);
  }
  std::ranges::sort(ids);
  return ids;
}

}  // namespace kvd::client
