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
#include "client/net/grpc_time.h"
#include "common/features.h"

namespace kvd::client {
namespace {

using SteadyClock = std::chrono::steady_clock;

Deadline After(Duration timeout) {
  return timeout == Duration::zero() ? Deadline::max() : SteadyClock::now() + timeout;
}

}  // namespace

// One operation from its first try to its end.
class Caller::Operation {
 public:
  Operation(Caller& caller, const Plan& plan, const Send& send)
      : caller_(caller),
        plan_(plan),
        send_(send),
        deadline_(After(plan.timeout)),
        retry_({.writes = plan.writes,
                .sent_before = plan.request_id.has_value(),
                .persistent = plan.persistent,
                .timeout = plan.timeout,
                .try_timeout = caller.try_timeout_ * (plan.scans ? Retry::kPageTimeFactor : 1)},
               /*seed=*/static_cast<uint64_t>(SteadyClock::now().time_since_epoch().count())) {
    if (plan.request_id) id_ = *plan.request_id;
    if (OwnsId()) id_ = caller_.write_ids_.Begin();
  }

  Result<Answered> Run() {
    while (true) {
      if (!HasTime(retry_.LeastTime())) return GiveUp();
      auto connected = caller_.failover_.Connect(passed_over_, deadline_);
      if (connected.ok()) {
        if (auto result = Try(*connected)) return *std::move(result);
        continue;
      }
      retry_.OnUnreachable(connected.error());
      if (!retry_.MayAskAgain(caller_.failover_.has_connected())) return GiveUp();
      if (!Sleep(retry_.Pause())) return GiveUp();
      passed_over_ = never_here_;
    }
  }

 private:
  [[nodiscard]] bool OwnsId() const { return plan_.writes && !plan_.request_id; }

  [[nodiscard]] bool HasTime(Duration time) const {
    return deadline_ == Deadline::max() || time == Duration::zero() ||
           deadline_ - SteadyClock::now() > time;
  }

  // False: the deadline comes first, or the operation is cancelled.
  [[nodiscard]] bool Sleep(Duration pause) const {
    if (!HasTime(pause) || plan_.stop.stop_requested()) return false;
    std::this_thread::sleep_for(pause);
    return true;
  }

  // Sends once. nullopt: once more.
  std::optional<Result<Answered>> Try(const std::shared_ptr<Connection>& at) {
    if (const auto silence = ChooseBase(*at)) return OnError(at, *silence);

    grpc::ClientContext context;
    context.set_deadline(ToGrpc(TryDeadline()));
    const std::stop_callback cancel(plan_.stop, [&context] { context.TryCancel(); });
    const auto sent_at = SteadyClock::now();
    const grpc::Status status = send_(*at, context, id_);
    if (status.ok()) {
      if (OwnsId()) caller_.write_ids_.Finish(id_);
      const Duration took = SteadyClock::now() - sent_at;
      if (plan_.persistent && !plan_.scans) caller_.answer_time_.Note(took);
      Answered answered{.endpoint = at->name, .took = took};
      if (!plan_.is_unfounded || !plan_.is_unfounded(answered)) return answered;
      // As after that refusal: every other endpoint is asked once.
      (void)retry_.OnError({.kind = ErrorKind::kRefused, .reason = Reason::kNodeJoining});
      passed_over_.insert(at->endpoint);
      return std::nullopt;
    }
    return OnError(at, Translate(status, {plan_.writes, at->name}));
  }

  // The base may change for as long as no try can have been applied. Returns an error if the node
  // had to be asked for one, and did not answer.
  std::optional<Error> ChooseBase(const Connection& at) {
    if (!OwnsId() || id_.base != 0 || retry_.is_unanswered()) return std::nullopt;
    if (caller_.bases_.AgeAt(SteadyClock::now()) >= Bases::kGoodFor) {
      const grpc::Status status = caller_.FetchIssuedBase(at, TryDeadline(), plan_.stop);
      if (!status.ok()) {
        Error error = Translate(status, {.writes = false, .endpoint = at.name});
        if (error.kind == ErrorKind::kUnreachable || error.timed_out) return error;
      }
    }
    id_.base = caller_.bases_.Of(plan_.key);
    return std::nullopt;
  }

  // A try has failed. nullopt: once more.
  std::optional<Result<Answered>> OnError(const std::shared_ptr<Connection>& at,
                                          const Error& error) {
    const Retry::Step step = retry_.OnError(error);
    if (step == Retry::Step::kStop || SteadyClock::now() >= deadline_) return GiveUp();
    if (plan_.stop.stop_requested()) return GiveUp();
    // What broke or is silent is not worth another try while there is something else.
    if (!error.reason) caller_.failover_.Forget(at);
    if (!Prepare(step, *at, error)) return GiveUp();
    return std::nullopt;
  }

  // The whole time, unless another endpoint could use what is left.
  [[nodiscard]] Deadline TryDeadline() const {
    const Duration limit = caller_.answer_time_.Extend(retry_.TryTimeout());
    const bool last = passed_over_.size() + 1 >= caller_.failover_.size();
    if (limit == Duration::zero() || (!plan_.persistent && last)) return deadline_;
    return std::min(deadline_, SteadyClock::now() + limit);
  }

  // False: there is no time for another try.
  bool Prepare(Retry::Step step, const Connection& at, const Error& error) {
    switch (step) {
      case Retry::Step::kHere:
        return Sleep(retry_.Pause());
      case Retry::Step::kNewBase:
        if (!ReplaceBase(at, error)) passed_over_.insert(at.endpoint);
        return true;
      case Retry::Step::kNeverHere:
        never_here_.insert(at.endpoint);
        passed_over_.insert(at.endpoint);
        return true;
      case Retry::Step::kElsewhere: {
        // A connection may be found broken that was idle while its node restarted: one more chance.
        const bool broke = !error.reason && !error.timed_out;
        if (!broke || !broke_once_.insert(at.endpoint).second) passed_over_.insert(at.endpoint);
        return true;
      }
      case Retry::Step::kStop:
        return false;
    }
    return false;
  }

  // True if another base than before was found.
  bool ReplaceBase(const Connection& at, const Error& refusal) {
    caller_.bases_.ForgetIssued();
    const Index before = std::exchange(id_.base, BaseNamedBy(refusal));
    // Without the ring every later write would be refused once, and could not outlive a failover.
    const bool needs_ring = id_.base == 0 || caller_.bases_.Of(plan_.key) == 0;
    if (needs_ring && caller_.FetchBases(at, TryDeadline()) && id_.base == 0) {
      id_.base = caller_.bases_.Of(plan_.key);
    }
    return id_.base != before;
  }

  Result<Answered> GiveUp() {
    Error error = retry_.Conclude(plan_.writes ? id_.ToString() : "");
    if (!OwnsId()) return error;
    if (error.kind == ErrorKind::kOutcomeUnknown) {
      caller_.write_ids_.Abandon(id_);
    } else {
      caller_.write_ids_.Finish(id_);
    }
    return error;
  }

  Caller& caller_;
  const Plan& plan_;
  const Send& send_;
  const Deadline deadline_;
  Retry retry_;
  RequestId id_;
  std::set<size_t> passed_over_;  // In this round.
  std::set<size_t> never_here_;
  std::set<size_t> broke_once_;
};

Caller::Caller(Options options)
    : try_timeout_(options.try_timeout),
      failover_(std::move(options.endpoints), std::move(options.credentials)),
      write_ids_(DrawClientNumber) {}

Result<Caller::Answered> Caller::Run(const Plan& plan, const Send& send) {
  return Operation(*this, plan, send).Run();
}

grpc::Status Caller::FetchIssuedBase(const Connection& at, Deadline deadline,
                                     const std::stop_token& stop) {
  grpc::ClientContext context;
  context.set_deadline(ToGrpc(deadline));
  const std::stop_callback cancel(stop, [&context] { context.TryCancel(); });
  v1::PingResponse response;
  grpc::Status status = at.cluster->Ping(&context, {}, &response);
  // A node that waits for its cluster has none yet, and the next endpoint may have one.
  const bool waits =
      response.base() == 0 && Includes(response.feature_level(), Feature::kIssuedBase);
  if (status.ok() && !waits) bases_.LearnIssued(response.base(), SteadyClock::now());
  return status;
}

bool Caller::FetchBases(const Connection& at, Deadline deadline) {
  grpc::ClientContext context;
  context.set_deadline(ToGrpc(deadline));
  v1::GetRingResponse response;
  if (!at.cluster->GetRing(&context, {}, &response).ok()) return false;
  const auto ring = FromProto(response);
  if (ring) bases_.Learn(*ring);
  return ring.has_value();
}

}  // namespace kvd::client
