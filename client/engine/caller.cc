#include "client/engine/caller.h"

#include <grpcpp/client_context.h>
#include <grpcpp/support/status.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>
#include <utility>

#include "client/codec/from_proto.h"
#include "client/codec/translate.h"
#include "client/net/fork.h"
#include "client/net/grpc_time.h"

namespace kvd::client {
namespace {

using SteadyClock = std::chrono::steady_clock;

int TimeFactorOf(const Caller::Plan& plan) {
  if (plan.reserves) return Retry::kReserveTimeFactor;
  return plan.scans ? Retry::kPageTimeFactor : 1;
}

}  // namespace

class Caller::Operation {
 public:
  Operation(Caller& caller, const Plan& plan, const Send& send)
      : caller_(caller),
        plan_(plan),
        send_(send),
        attempts_({.writes = plan.writes,
                   .persistent = plan.persistent,
                   .timeout = plan.timeout.value_or(caller.timeout_),
                   .try_timeout = caller.try_timeout_ * TimeFactorOf(plan)},
                  plan.request_id, caller.names_, SteadyClock::now()) {}

  void PassOver(std::set<size_t> endpoints) { passed_over_ = std::move(endpoints); }

  Result<Answered> Run() {
    if (is_brief_) caller_.ConnectInBackground();
    while (HasTime(retry_.LeastTime())) {
      auto connected = caller_.failover_->Connect(passed_over_, ConnectDeadline());
      if (!connected.ok() && is_brief_) caller_.has_failed_to_connect_ = true;
      if (connected.ok()) {
        if (auto result = Try(*connected)) return *std::move(result);
      } else if (!attempts_.OnUnreachable(connected.error(), MayConnect()) ||
                 !Sleep(retry_.Pause())) {
        break;
      }
    }
    return attempts_.GiveUp();
  }

 private:
  [[nodiscard]] bool HasTime(Duration time) const {
    return deadline_ == Deadline::max() || time == Duration::zero() ||
           deadline_ - SteadyClock::now() > time;
  }

  // Whether it is worth waiting for a node. A cluster that is too old stays so until an upgrade.
  [[nodiscard]] bool MayConnect() const { return caller_.has_connected_ && !has_met_old_node_; }

  // The remaining endpoints may never answer, while one that was passed over serves again.
  [[nodiscard]] Deadline ConnectDeadline() const {
    constexpr Duration kSearchOthersFor = std::chrono::seconds(2);
    if (passed_over_.empty()) return deadline_;
    return std::min<Deadline>(deadline_, SteadyClock::now() + kSearchOthersFor);
  }

  // Sleeps for `pause`. Returns false at once if the deadline is too near or after a cancellation.
  [[nodiscard]] bool Sleep(Duration pause) const {
    if (!HasTime(pause) || plan_.stop.stop_requested()) return false;
    std::this_thread::sleep_for(pause);
    return true;
  }

  // Makes one attempt. Returns the final result, or nullopt to retry.
  std::optional<Result<Answered>> Try(const std::shared_ptr<Connection>& at) {
    tried_at_ = SteadyClock::now();
    if (!caller_.guard_.IsChecked(*at)) {
      v1::PingResponse ping;
      const grpc::Status status = Ping(*at, ping);
      if (!status.ok()) return OnError(at, Translate(status, {.endpoint = at->name}));
      if (const auto refusal = caller_.guard_.Check(*at, ping, deadline_)) {
        caller_.failover_->Forget(at);
        attempts_.OnNotAdmitted(*refusal, at->endpoint);
        if (refusal->reason == Reason::kNodeTooOld) has_met_old_node_ = true;
        return std::nullopt;
      }
      caller_.LearnIssued(ping);
    }
    if (!caller_.has_connected_) caller_.has_connected_ = true;
    return SendWindow::IsLarge(plan_.write_bytes) ? SendInWindow(at) : SendTo(at);
  }

  std::optional<Result<Answered>> SendInWindow(const std::shared_ptr<Connection>& at) {
    const uint64_t generation = caller_.guard_.generation();
    window_tag_ = caller_.WindowOf(*at).Enter({.bytes = plan_.write_bytes,
                                               .deadline = deadline_,
                                               .is_unanswered = retry_.is_unanswered()},
                                              plan_.stop);
    const bool is_late = !window_tag_ || SteadyClock::now() + retry_.LeastTime() >= deadline_;
    // During the wait the node may have failed, or the client may have changed its cluster.
    if (!is_late && caller_.failover_->IsOpen(at) && caller_.guard_.generation() == generation)
      return SendTo(at);
    LeaveWindow(*at, SendWindow::Feedback::kNone);
    if (!is_late) return std::nullopt;
    retry_.OnNotSent(at->name);
    return attempts_.GiveUp();
  }

  void LeaveWindow(const Connection& at, SendWindow::Feedback feedback) {
    if (!window_tag_) return;
    caller_.WindowOf(at).Leave(*window_tag_, feedback);
    window_tag_.reset();
  }

  std::optional<Result<Answered>> SendTo(const std::shared_ptr<Connection>& at) {
    if (const auto silence = ChooseBase(*at)) return OnError(at, *silence);

    grpc::ClientContext context;
    context.set_deadline(ToGrpc(TryDeadline(*at)));
    const std::stop_callback cancel(plan_.stop, [&context] { context.TryCancel(); });
    const auto sent_at = SteadyClock::now();
    const grpc::Status status = send_(*at, context, attempts_.id());
    if (status.ok()) {
      LeaveWindow(*at, SendWindow::Feedback::kAnswered);
      attempts_.OnAnswered();
      const Duration took = SteadyClock::now() - sent_at;
      if (plan_.persistent && TimeFactorOf(plan_) == 1) caller_.answer_time_.Note(took);
      NoteSuccess(*at);
      Trace(*at, std::nullopt);
      Answered answered{.endpoint = at->name, .took = took};
      if (!plan_.is_unfounded || !plan_.is_unfounded(answered)) return answered;
      // Treats the response as a NODE_JOINING refusal, so every other endpoint is tried once.
      (void)retry_.OnError({.kind = ErrorKind::kRefused, .reason = Reason::kNodeJoining});
      passed_over_.insert(at->endpoint);
      return std::nullopt;
    }
    return OnError(at, Translate(status, {plan_.writes, at->name}));
  }

  void NoteSuccess(const Connection& at) const {
    if (at.failing_since.load() == Deadline::max() || plan_.is_stale || !plan_.persistent) return;
    at.failing_since = Deadline::max();
    at.is_avoided = false;
  }

  // An operation with a short timeout ends before it could try another node. So the failures of all
  // operations add up, until the node has failed for as long as one attempt may take.
  void NoteFailure(const std::shared_ptr<Connection>& at, const Error& error) const {
    if (!IsOutOfService(error) && !error.timed_out && error.reason != Reason::kOutcomeUnknown)
      return;
    Deadline since = Deadline::max();
    if (at->failing_since.compare_exchange_strong(since, tried_at_)) return;
    const Duration limit = caller_.answer_time_.Extend(caller_.try_timeout_);
    if (limit == Duration::zero() || SteadyClock::now() - since < limit) return;
    caller_.failover_->Avoid(at);
    if (!error.reason) caller_.failover_->Forget(at);
  }

  void Trace(const Connection& at, std::optional<Error> error) const {
    if (plan_.trace == nullptr) return;
    plan_.trace->Report(
        plan_.trace->End(at.name, SteadyClock::now() - tried_at_, std::move(error)));
  }

  grpc::Status Ping(const Connection& at, v1::PingResponse& ping) const {
    grpc::ClientContext context;
    const std::stop_callback cancel(plan_.stop, [&context] { context.TryCancel(); });
    grpc::Status status = Identify(at, context, TryDeadline(at), ping);
    if (!status.ok() && is_brief_) caller_.has_failed_to_connect_ = true;
    return status;
  }

  // Sets the RequestId::base (see bases.h) of a write that has none, unless an earlier attempt may
  // have been applied. Returns an error if the node was asked for a base and did not respond.
  std::optional<Error> ChooseBase(const Connection& at) {
    if (!attempts_.owns_id() || attempts_.id().base != 0 || retry_.is_unanswered())
      return std::nullopt;
    if (caller_.names_.bases.AgeAt(SteadyClock::now()) >= Bases::kGoodFor) {
      v1::PingResponse ping;
      const grpc::Status status = Ping(at, ping);
      if (status.ok()) {
        caller_.LearnIssued(ping);
      } else {
        Error error = Translate(status, {.writes = false, .endpoint = at.name});
        if (error.kind == ErrorKind::kUnreachable || error.timed_out) return error;
      }
    }
    attempts_.ChooseId(plan_.key);
    return std::nullopt;
  }

  // Handles a failed attempt. Returns the final result, or nullopt to retry.
  std::optional<Result<Answered>> OnError(const std::shared_ptr<Connection>& at,
                                          const Error& error) {
    const Index old_base = attempts_.id().base;
    const Retry::Step step = attempts_.OnError(error, at->endpoint, SteadyClock::now());
    const bool stops = step == Retry::Step::kStop || plan_.stop.stop_requested();
    // A connection that broke or is silent is not used again while there is another.
    if (!stops && !error.reason && !WasShed(error)) caller_.failover_->Forget(at);
    NoteFailure(at, error);
    LeaveWindow(*at, SendWindow::FeedbackOf(error));
    Trace(*at, error);
    const bool pauses = step == Retry::Step::kHere || WasShed(error);
    if (stops || (pauses && !Sleep(retry_.Pause()))) return attempts_.GiveUp();
    if (step == Retry::Step::kNewBase && FindBase(*at) == old_base)
      passed_over_.insert(at->endpoint);
    // A broken connection may only mean that the node restarted while the connection was idle. So
    // the first time that this happens, the same node is tried again.
    const bool broke = step == Retry::Step::kElsewhere && !error.reason && !error.timed_out;
    if (broke && broke_once_.insert(at->endpoint).second) passed_over_.erase(at->endpoint);
    return std::nullopt;
  }

  // Returns the deadline of the next attempt. If no other attempt can follow it, the attempt gets
  // all the time that the operation has left.
  [[nodiscard]] Deadline TryDeadline(const Connection& at) const {
    const Duration limit =
        caller_.answer_time_.Extend(retry_.TryTimeout(), caller_.WindowOf(at).delay());
    const bool last =
        !plan_.persistent && caller_.failover_->endpoints().Except(passed_over_).size() <= 1;
    if (limit == Duration::zero() || last) return deadline_;
    return std::min(deadline_, SteadyClock::now() + limit);
  }

  // Returns the RequestId::base for the retry after a node refused the old one as too old. Also
  // fetches the ring if no log index is known for the key. Otherwise later writes would be sent
  // without a base and be refused, and a write that is retried after a failover would fail.
  Index FindBase(const Connection& at) {
    const bool is_named = attempts_.id().base != 0;
    const bool needs_ring = !is_named || caller_.names_.bases.Of(plan_.key) == 0;
    if (needs_ring && caller_.FetchBases(at, TryDeadline(at)) && !is_named) {
      attempts_.ChooseId(plan_.key);
    }
    return attempts_.id().base;
  }

  Caller& caller_;
  const Plan& plan_;
  const Send& send_;
  Attempts attempts_;
  Retry& retry_ = attempts_.retry();
  std::set<size_t>& passed_over_ = attempts_.passed_over();
  const Deadline deadline_ = attempts_.deadline();
  const bool is_brief_ = !HasTime(Failover::kHandshakeLimit);
  Deadline tried_at_;  // When the current attempt began.
  std::set<size_t> broke_once_;
  bool has_met_old_node_ = false;
  std::optional<uint64_t> window_tag_;  // Set while the attempt counts in a window.
};

Caller::Caller(Options options, ClusterGuard& guard)
    : timeout_(options.timeout),
      try_timeout_(options.try_timeout),
      guard_(guard),
      failover_(
          std::make_shared<Failover>(std::move(options.endpoints), std::move(options.credentials))),
      has_connected_(failover_->endpoints().has_learned()) {}

Result<Caller::Answered> Caller::Run(const Plan& plan, const Send& send) {
  if (IsForkedChild()) return ForkError();
  return Operation(*this, plan, send).Run();
}

// A Ping with more time leaves a connection that is checked, and a base.
void Caller::ConnectInBackground() {
  if (SteadyClock::now() < background_from_.load()) return;
  std::set<size_t> avoided = failover_->Avoided();
  if (avoided.empty() && !has_failed_to_connect_) return;
  const std::lock_guard lock(background_mu_);
  if (background_from_.exchange(Deadline::max()) == Deadline::max()) return;
  background_ = std::jthread([this, avoided = std::move(avoided)](const std::stop_token& stop) {
    v1::PingResponse ping;
    const Plan plan{.timeout = std::chrono::seconds(1), .stop = stop};
    const Send send = [&](const Connection& at, grpc::ClientContext& context, const RequestId&) {
      return at.cluster->Ping(&context, {}, &ping);
    };
    Operation operation(*this, plan, send);
    operation.PassOver(avoided);
    if (operation.Run().ok()) LearnIssued(ping);
    has_failed_to_connect_ = false;
    background_from_ = SteadyClock::now() + Retry::kLongestPause;
  });
}

BlockingWindow& Caller::WindowOf(const Connection& at) {
  const std::lock_guard lock(windows_mu_);
  return windows_[at.endpoint];
}

void Caller::LearnIssued(const v1::PingResponse& response) {
  // A node returns 0 until it has joined a cluster. That 0 is not recorded, because the next
  // endpoint may issue a base.
  if (response.base() != 0) names_.bases.LearnIssued(response.base(), SteadyClock::now());
}

bool Caller::FetchBases(const Connection& at, Deadline deadline) {
  grpc::ClientContext context;
  context.set_deadline(ToGrpc(deadline));
  v1::GetRingResponse response;
  if (!at.cluster->GetRing(&context, {}, &response).ok()) return false;
  const auto ring = FromProto(response);
  if (ring) names_.bases.Learn(*ring);
  return ring.has_value();
}

}  // namespace kvd::client
