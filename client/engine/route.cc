// How the Engine takes one call to its next attempt, to a wait, or to its failure.

#include <algorithm>

#include "client/engine/engine.h"
#include "client/engine/errors.h"

namespace kvd::client {
namespace {

// With fewer calls in flight, none waits for a fuller message. Their caller probably waits for all
// of them, and would pay a second round trip.
constexpr size_t kHeavyLoad = 512;

// While streams are in use, the ring is fetched this often, and sooner if it is known to be wrong.
constexpr Duration kRingEvery = std::chrono::seconds(30);
constexpr Duration kRingAtMostEvery = std::chrono::seconds(1);

// The timeout of a request for the ring, and that of a Ping if attempts have none.
constexpr Duration kQueryTimeout = std::chrono::seconds(2);

}  // namespace

NodeSearch Engine::SearchOf(Call& call) const {
  const CallTraits& traits = call.traits;
  return {.pool = traits.pool,
          .is_streamed = traits.is_streamed,
          .prefers_near_node = traits.prefers_near_node,
          .owner = traits.is_streamed ? nodes_.routes().OwnerOf(traits.key) : kNoNode,
          .passed_over = &call.attempts.passed_over(),
          .round_began = call.round_began,
          .is_first_round = call.is_first_round};
}

void Engine::Route(Call& call, Instant now) {
  if (!call.attempts.HasTimeAt(now)) {
    Retry& retry = call.attempts.retry();
    if (call.state == State::kAwaitsWindow) {
      retry.OnNotSent(nodes_.endpoint(call.window_of).name);
    } else if (call.state == State::kAwaitsBase) {
      (void)retry.OnError(NoAnswerFrom(nodes_.endpoint(call.connection.node).name, false));
    } else if (call.state == State::kAwaitsConnection || call.state == State::kAwaitsRound) {
      return OnNoNode(call, now);
    }
    return Fail(call, now);
  }
  const NodeTable::Choice choice = nodes_.Choose(SearchOf(call), now);
  if (!choice.connection) {
    LeaveWindow(call, SendWindow::Feedback::kNone, now);
    if (choice.wait_until > now) return Wait(call, State::kAwaitsConnection, choice.wait_until);
    return OnNoNode(call, now);
  }
  call.connection = *choice.connection;
  if (!EnterWindow(call, call.connection.node, now)) {
    return Wait(call, State::kAwaitsWindow, Instant::max());
  }
  if (!ChooseBase(call, now)) return Wait(call, State::kAwaitsBase, Instant::max());
  BeginAttempt(call, now);
}

// Every node has been tried in this round, or cannot be reached, or the time has run out.
void Engine::OnNoNode(Call& call, Instant now) {
  Attempts& attempts = call.attempts;
  const NodeTable::Unreachable unreachable = nodes_.Explain(SearchOf(call), now);
  bool may_go_on = true;
  for (const auto& [node, refusal] : unreachable.refusals) {
    may_go_on = may_go_on && attempts.OnNotAdmitted(refusal, node);
    call.has_met_old_node |= refusal.reason == Reason::kNodeTooOld;
  }
  attempts.retry().OnUnreachable(unreachable.error);
  if (!may_go_on || !attempts.HasTimeAt(now)) return Fail(call, now);
  // A cluster that is too old stays so until an upgrade, so it is not worth waiting for.
  if (attempts.retry().MayAskAgain(nodes_.has_connected() && !call.has_met_old_node)) {
    attempts.BeginRound();
    call.round_began = nodes_.dial_count();
    call.is_first_round = false;
    return Wait(call, State::kAwaitsRound, now + attempts.retry().Pause());
  }
  const Instant last_chance = nodes_.LastChance(SearchOf(call));
  if (last_chance > now) return Wait(call, State::kAwaitsConnection, last_chance);
  Fail(call, now);
}

bool Engine::EnterWindow(Call& call, NodeIndex node, Instant now) {
  if (!call.traits.writes || !SendWindow::IsLarge(call.traits.bytes)) return true;
  if (call.window_of != node) {
    LeaveWindow(call, SendWindow::Feedback::kNone, now);
    call.window_of = node;
    call.is_admitted = nodes_.window(node).Enter({.tag = call.id,
                                                  .bytes = call.traits.bytes,
                                                  .deadline = call.attempts.deadline(),
                                                  .is_unanswered = call.attempts.is_unanswered()},
                                                 now);
    if (!call.is_admitted) changed_windows_.push_back(node);
  }
  return call.is_admitted;
}

void Engine::LeaveWindow(Call& call, SendWindow::Feedback feedback, Instant now) {
  if (call.window_of == kNoNode) return;
  nodes_.window(call.window_of).Leave(call.id, feedback, now);
  changed_windows_.push_back(std::exchange(call.window_of, kNoNode));
}

// Gives a write its id and its base (see bases.h), unless an attempt may have been applied. Returns
// false if it must wait for a fresh base, without which a lost answer could not be settled.
bool Engine::ChooseBase(Call& call, Instant now) {
  Attempts& attempts = call.attempts;
  if (!attempts.owns_id() || attempts.id().base != 0 || attempts.is_unanswered()) return true;
  const Duration age = names_.bases.AgeAt(now);
  const bool must_wait = age >= Bases::kGoodFor && !std::exchange(call.skips_base, false);
  // Streams fetch the next base early, so that their writes wait only after an idle time.
  const bool is_due = must_wait || (call.traits.is_streamed && age >= Bases::kGoodFor / 2);
  if (is_due && !fetching_base_.contains(call.connection)) {
    const NodeIndex node = call.connection.node;
    Duration timeout = nodes_.answer_time(node).Extend(try_timeout_, nodes_.window(node).delay());
    if (timeout == Duration::zero()) timeout = kQueryTimeout;
    fetching_base_[call.connection] = {now, timeout};
    actions_.emplace_back(action::FetchBase{call.connection, timeout});
  }
  if (!must_wait) attempts.ChooseId(call.traits.key);
  return !must_wait;
}

void Engine::BeginAttempt(Call& call, Instant now) {
  const ConnectionId connection = call.connection;
  const Instant deadline = call.attempts.deadline();
  call.sent_at = now;
  call.window_delay = nodes_.window(connection.node).delay();
  if (!call.traits.is_streamed) {
    const Duration limit = SilenceLimit(call);
    // If no other attempt can follow this one, it gets all the time that the call has left.
    const bool is_last =
        !call.traits.persistent && nodes_.CountExcept(call.attempts.passed_over()) <= 1;
    return Wait(call, State::kInFlight,
                limit == Duration::zero() || is_last ? Instant::max() : now + limit);
  }
  if (now >= ring_fetched_at_ + (nodes_.needs_ring() ? kRingAtMostEvery : kRingEvery)) {
    FetchRing(connection, now);
  }
  if (connection.node >= queues_.size()) queues_.resize(size_t{connection.node} + 1);
  SendQueue& queue = queues_[connection.node];
  if (queue.connection() != connection) queue = SendQueue(connection);
  const bool may_wait = calls_.size() > kHeavyLoad && call.window_of == kNoNode &&
                        now + 10 * kCoalescingLimit < deadline;
  call.position =
      queue.Push({call.id, connection, call.attempts.id(), deadline}, call.traits.bytes, may_wait);
  if (may_wait) next_tick_ = std::min(next_tick_, now + kCoalescingLimit);
  // The check at this time extends the limit by the response time, which may be known only then.
  const Duration least = call.attempts.TryTimeout();
  Wait(call, State::kInFlight, least == Duration::zero() ? Instant::max() : now + least);
}

Duration Engine::SilenceLimit(const Call& call) const {
  return nodes_.answer_time(call.connection.node)
      .Extend(call.attempts.TryTimeout(), call.window_delay);
}

bool Engine::Withdraw(Call& call) {
  if (!call.traits.is_streamed || call.state != State::kInFlight) return false;
  SendQueue* queue = QueueOf(call.connection);
  return queue != nullptr && queue->Withdraw(call.position);
}

void Engine::OnAttemptFailed(Call& call, const Error& error, Instant now) {
  const NodeIndex node = call.connection.node;
  Attempts& attempts = call.attempts;
  call.state = State::kPaused;
  LeaveWindow(call, SendWindow::FeedbackOf(error), now);
  if (call.traits.is_streamed && call.traits.is_traced) {
    actions_.emplace_back(action::Trace{call.id, node, now - call.sent_at, error});
  }
  const Index old_base = attempts.id().base;
  const Retry::Step step = attempts.OnError(error, node, now);
  if (step == Retry::Step::kStop) return Fail(call, now);
  if (step == Retry::Step::kNewBase) {
    const Index base = attempts.id().base;
    if (base != 0 && base == old_base) attempts.passed_over().insert(node);
    // Without the log indexes of the ring, later writes would be refused in the same way.
    if (base == 0 || names_.bases.Of(call.traits.key) == 0) FetchRing(call.connection, now);
    if (is_fetching_ring_) return Wait(call, State::kAwaitsRing, Instant::max());
  }
  if (step == Retry::Step::kHere || step == Retry::Step::kNewBase || WasShed(error)) {
    const Instant until = now + attempts.retry().Pause();
    return until < attempts.deadline() ? Wait(call, State::kPaused, until) : Fail(call, now);
  }
  // A broken connection may only mean that the node has restarted while the connection was idle. So
  // the first time that this happens, the node may be tried again.
  if (IsBrokenConnection(error) && call.broken_once.insert(node).second) {
    attempts.passed_over().erase(node);
  }
  Resume(call, now);
}

void Engine::FetchRing(ConnectionId connection, Instant now) {
  if (is_fetching_ring_ || !nodes_.IsOpen(connection)) return;
  is_fetching_ring_ = true;
  ring_fetched_at_ = now;
  actions_.emplace_back(action::FetchRing{connection, kQueryTimeout});
}

void Engine::Wait(Call& call, State state, Instant until) {
  call.state = state;
  call.due_at = std::min(until, call.attempts.deadline());
  if (call.traits.is_streamed) next_tick_ = std::min(next_tick_, call.due_at);
}

void Engine::Fail(Call& call, Instant now) {
  LeaveWindow(call, SendWindow::Feedback::kNone, now);
  call.state = State::kFailed;
  if (!call.traits.is_streamed) return;
  const CallId id = call.id;
  actions_.emplace_back(action::Fail{id, call.attempts.GiveUp()});
  calls_.erase(id);
}

}  // namespace kvd::client
