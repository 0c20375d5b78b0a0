#include "client/engine/pipeline_core.h"

#include <grpcpp/alarm.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

#include "client/codec/from_proto.h"
#include "client/codec/translate.h"
#include "client/engine/retry.h"
#include "client/net/grpc_time.h"
#include "common/check.h"

namespace kvd::client {
namespace {

using SteadyClock = std::chrono::steady_clock;
using Answer = v1::PipelineResponse::Answer;

// With fewer operations in flight none waits for a fuller message. Their caller probably waits for
// all of them, and would pay a second round trip.
constexpr size_t kHeavyLoad = 512;

// With more unfinished operations, only the background thread writes. A caller that wrote by itself
// would send each operation in a message of its own, as long as the node keeps up.
constexpr size_t kManyUnfinished = 2;
constexpr size_t kMaxAnswersPerFlush = 64;
constexpr int kMaxEventsPerFlush = 32;

// The background thread's timer keeps running this long after the last operation, so that a caller
// that submits operations one by one does not have to wake it each time.
constexpr Duration kStayAwake = std::chrono::seconds(1);

constexpr Duration kRingAtMostEvery = std::chrono::seconds(1);

// The longest that a write waits for a RequestId::base (see bases.h) before it is sent without one.
constexpr Duration kAwaitBase = std::chrono::milliseconds(200);

uint32_t TimeoutMilliseconds(Duration time) {
  constexpr int64_t kMost = std::numeric_limits<int32_t>::max();
  const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  return static_cast<uint32_t>(std::clamp<int64_t>(rounded, 1, kMost));
}

bool IsReasonToAvoid(const Error& error) {
  return IsOutOfService(error) || error.reason == Reason::kOutcomeUnknown;
}

struct WakeUp {
  grpc::Alarm alarm;
  std::shared_ptr<WakeUp> self;  // Until the alarm has fired.
  CompletionTag step{[this](bool) { const auto owner = std::move(self); }};
};

}  // namespace

struct PipelineCore::RingCall {
  explicit RingCall(PipelineCore& core) : done([&core](bool) { core.OnRing(); }) {}

  grpc::ClientContext context;
  v1::GetRingResponse response;
  grpc::Status status;
  std::unique_ptr<grpc::ClientAsyncResponseReader<v1::GetRingResponse>> reader;
  CompletionTag done;
};

std::shared_ptr<Op::Request> PipelineCore::Operation::Try(uint64_t tag, Deadline now) {
  const Deadline deadline = attempts.deadline();
  const Duration limit = attempts.TryTimeout();
  sent_at = now;
  next_at = limit == Duration::zero() ? deadline : std::min(deadline, now + limit);
  // A retry modifies a copy of the request, because a stream may still hold the original.
  if (op.request->tag() != 0) op.request = std::make_shared<Op::Request>(*op.request);
  op.request->set_tag(tag);
  if (deadline != Deadline::max()) op.request->set_timeout_ms(TimeoutMilliseconds(deadline - now));
  if (op.writes()) op.SetId(attempts.id());
  return op.request;
}

PipelineCore::PipelineCore(Access access, ClusterGuard& guard, WriteNames& names,
                           const Settings& settings)
    : settings_(settings),
      names_(names),
      streams_(std::move(access), guard, queue_, *this),
      thread_([this] { Run(); }) {}

PipelineCore::~PipelineCore() {
  AwaitAll();
  {
    absl::MutexLock lock(&mu_);
    closing_ = true;
    if (ring_call_) ring_call_->context.TryCancel();
    streams_.CancelAll();
    Wake();
  }
  thread_.join();
}

void PipelineCore::Submit(Op op, std::unique_ptr<AttemptTrace> trace, Finish finish,
                          Origin origin) {
  const bool is_mine = IsMine();
  const Retry::Options options{
      .writes = op.writes(),
      .persistent = true,
      .timeout = op.options.timeout.value_or(settings_.timeout),
      .try_timeout = settings_.try_timeout * (op.reads_much() ? Retry::kPageTimeFactor : 1)};
  std::shared_ptr<PipelineStream> to_flush;  // It may be dropped once the lock is free.
  {
    absl::MutexLock lock(&mu_);
    if (!is_mine && origin == Origin::kPipeline)
      mu_.Await(absl::Condition(this, &PipelineCore::HasCapacity));
    auto operation = std::make_unique<Operation>(std::move(op), std::move(finish), options, names_,
                                                 SteadyClock::now());
    operation->trace = std::move(trace);
    operation->prefers_near_node = origin == Origin::kBlockingCall && !options.writes;
    const uint64_t tag = ++last_tag_;
    Operation& added = *operations_.emplace(tag, std::move(operation)).first->second;
    ++unfinished_;
    PipelineStream* stream = Send(tag, added);
    if (asleep_) Wake();
    // The core's own thread flushes all streams at the end of its loop iteration.
    if (is_mine || stream == nullptr) return;
    if (unfinished_ > kManyUnfinished) {
      if (!will_flush_ && stream->IsFlushDue()) Wake();
      return;
    }
    to_flush = stream->shared_from_this();
  }
  to_flush->Flush();
}

bool PipelineCore::TakesCalls() {
  if (open_streams_ > 0) return !IsMine();
  absl::MutexLock lock(&mu_);
  (void)streams_.Choose(/*key=*/{}, /*passed_over=*/{}, SteadyClock::now());
  return false;
}

void PipelineCore::AwaitAll() {
  absl::MutexLock lock(&mu_, absl::Condition(this, &PipelineCore::IsIdle));
}

void PipelineCore::Run() {
  while (HandleEvents()) {
    // Without the lock, so that callers can fill the next message meanwhile.
    for (PipelineStream* stream : EndIteration()) stream->Flush();
  }
}

// Callbacks submit operations for all nodes. A flush after each event would turn one message of
// answers into several smaller ones, until each has a single operation.
bool PipelineCore::HandleEvents() {
  gpr_timespec deadline = ToGrpc(NextTick());
  size_t told = 0;
  for (int events = 0; events < kMaxEventsPerFlush; ++events) {
    void* tag = nullptr;
    bool ok = false;
    const auto next = queue_.AsyncNext(&tag, &ok, deadline);
    if (next == grpc::CompletionQueue::SHUTDOWN) return false;
    if (next == grpc::CompletionQueue::GOT_EVENT) (*static_cast<CompletionTag*>(tag))(ok);
    TickIfDue();
    told += TellFinished();  // Before the next event, which may free their answers.
    if (next == grpc::CompletionQueue::TIMEOUT || told >= kMaxAnswersPerFlush) break;
    absl::MutexLock lock(&mu_);
    if (unfinished_ <= kManyUnfinished) break;
    deadline = gpr_inf_past(GPR_CLOCK_MONOTONIC);
  }
  return true;
}

std::vector<PipelineStream*> PipelineCore::EndIteration() {
  absl::MutexLock lock(&mu_);
  SendAdmitted();
  const bool is_done = closing_ && !ring_call_ && streams_.AreClosed();
  if (is_done && !std::exchange(shut_down_, true)) queue_.Shutdown();
  will_flush_ = false;
  return streams_.DueForFlush();
}

Deadline PipelineCore::NextTick() {
  absl::MutexLock lock(&mu_);
  if (!finished_.empty()) return SteadyClock::now();
  asleep_ = operations_.empty() && SteadyClock::now() - idle_since_ > kStayAwake;
  return asleep_ ? Deadline::max() : tick_at_;
}

void PipelineCore::Wake() {
  asleep_ = false;
  will_flush_ = true;
  // In current versions of gRPC, Set() writes to the alarm after it may have fired.
  const auto wake = std::make_shared<WakeUp>();
  wake->self = wake;
  // An alarm for the present time would wait for the next millisecond.
  wake->alarm.Set(&queue_, gpr_inf_past(GPR_CLOCK_MONOTONIC), &wake->step);
}

void PipelineCore::TickIfDue() {
  absl::MutexLock lock(&mu_);
  will_flush_ = true;
  const Deadline now = SteadyClock::now();
  if (now < tick_at_) return;
  const Deadline soonest = now + kTick / 10;
  tick_at_ = now + kTick;
  std::vector<uint64_t> due;
  for (const auto& [tag, operation] : operations_) {
    if (std::min(operation->next_at, operation->attempts.deadline()) <= now) due.push_back(tag);
    tick_at_ = std::clamp(operation->attempts.deadline(), soonest, tick_at_);
  }
  for (const uint64_t tag : due) OnTick(tag, *operations_.at(tag));
  streams_.HurryAll();
}

void PipelineCore::OnTick(uint64_t tag, Operation& operation) {
  PipelineStream* at = operation.at;
  if (at == nullptr) {
    Send(tag, operation);
    return;
  }
  const Deadline now = SteadyClock::now();
  const Hearing& hearing = streams_.HearingOf(*at);
  const Duration limit = streams_.TimeoutOf(*at, operation.attempts.TryTimeout(), operation.delay);
  const Deadline over_at = hearing.TooLongAt(operation.sent_at, limit, now);
  if (now < std::min(over_at, operation.attempts.deadline())) {
    operation.next_at = over_at;
    return;
  }
  if (hearing.IsSilent(operation.sent_at, limit, now)) streams_.OnSilence(*at, now);
  const bool may_be_applied = EndAttempt(operation) && operation.op.writes();
  OnError(tag, operation, *at,
          Translate(grpc::Status(grpc::StatusCode::DEADLINE_EXCEEDED, "no answer"),
                    {.writes = may_be_applied, .endpoint = at->address()}));
}

size_t PipelineCore::TellFinished() {
  std::vector<Told> finished;
  std::vector<Traced> traced;
  {
    absl::MutexLock lock(&mu_);
    finished.swap(finished_);
    traced.swap(traced_);
  }
  for (auto& [trace, attempt] : traced) trace->Report(std::move(attempt));
  if (finished.empty()) return 0;
  for (Told& told : finished) {
    told.operation->finish(told.operation->op, told.result);
    told.operation.reset();  // Lets the next callback reuse the operation's memory.
  }
  absl::MutexLock lock(&mu_);
  unfinished_ -= finished.size();
  if (unfinished_ == 0) idle_since_ = SteadyClock::now();
  return finished.size();
}

// Queues the operation on a stream. If that stream has closed meanwhile, another one is tried.
PipelineStream* PipelineCore::Send(uint64_t tag, Operation& operation) {
  KVD_CHECK(operation.at == nullptr, "an operation has one attempt at a time");
  const Deadline now = SteadyClock::now();
  std::set<size_t>& passed_over = operation.attempts.passed_over();
  operation.awaits_stream = false;
  operation.opening = nullptr;
  if (operation.attempts.HasTimeAt(now)) {
    const Op& op = operation.op;
    const bool has_tag = op.scans() && op.key().find('{') != std::string::npos;
    const bool joins_scans = operation.prefers_near_node && op.scans() && !has_tag;
    const std::string& key = joins_scans ? key_of_scans_ : op.key();
    while (PipelineStream* stream = streams_.Choose(key, passed_over, now)) {
      if (operation.prefers_near_node) stream = streams_.NearerThan(*stream, passed_over, now);
      if (!EnterWindow(tag, operation, *stream)) return nullptr;
      if (stream->state() == PipelineStream::State::kOpening) {
        operation.awaits_stream = true;
        operation.opening = stream;
        operation.next_at = now;
        return nullptr;
      }
      operation.delay = windows_[stream->number()].delay();
      if (!ChooseBase(operation, *stream, now)) return nullptr;
      const bool may_wait = unfinished_ > kHeavyLoad && operation.in_window_of == nullptr &&
                            now + 10 * kTick < operation.attempts.deadline();
      if (const auto position = stream->Send(operation.Try(tag, now), may_wait)) {
        operation.position = *position;
        return operation.at = stream;
      }
      passed_over.insert(stream->number());
    }
  } else if (operation.in_window_of != nullptr &&
             operation.in_window_of->state() == PipelineStream::State::kOpen) {
    operation.attempts.retry().OnNotSent(operation.in_window_of->address());
  }
  LeaveWindow(tag, operation, SendWindow::Feedback::kNone);
  OnNobody(tag, operation, now);
  return nullptr;
}

bool PipelineCore::EnterWindow(uint64_t tag, Operation& operation, PipelineStream& stream) {
  if (!SendWindow::IsLarge(operation.write_bytes)) return true;
  if (operation.in_window_of != &stream) {
    LeaveWindow(tag, operation, SendWindow::Feedback::kNone);
    operation.in_window_of = &stream;
    operation.next_at = operation.attempts.deadline();
    operation.is_waiting =
        !windows_[stream.number()].Enter({.tag = tag,
                                          .bytes = operation.write_bytes,
                                          .deadline = operation.attempts.deadline(),
                                          .is_unanswered = operation.attempts.is_unanswered()},
                                         SteadyClock::now());
  }
  return !operation.is_waiting;
}

void PipelineCore::LeaveWindow(uint64_t tag, Operation& operation, SendWindow::Feedback feedback) {
  if (operation.in_window_of == nullptr) return;
  SendWindow& window = windows_[std::exchange(operation.in_window_of, nullptr)->number()];
  operation.is_waiting = false;
  window.Leave(tag, feedback, SteadyClock::now());
}

// Send() chooses the stream again, so the writes that waited for a failed node go to another.
void PipelineCore::SendAdmitted() {
  const Deadline now = SteadyClock::now();
  for (auto& [number, window] : windows_) {
    while (const auto tag = window.AdmitNext(now)) {
      Operation& operation = *operations_.at(*tag);
      operation.is_waiting = false;
      Send(*tag, operation);
    }
  }
}

// The base arrives when a stream opens, and with the ring, which is fetched again when the base is
// halfway to expiring. So a write has to wait for a base only if the pipeline has been idle.
bool PipelineCore::ChooseBase(Operation& operation, PipelineStream& stream, Deadline now) {
  if (!operation.lacks_base) return true;
  const Duration age = names_.bases.AgeAt(now);
  if (age >= Bases::kGoodFor / 2) FetchRing(stream);
  if (age >= Bases::kGoodFor && now < operation.awaits_base_until) {
    const Duration wait = std::min<Duration>(kAwaitBase, (operation.attempts.deadline() - now) / 4);
    operation.awaits_base_until = std::min(operation.awaits_base_until, now + wait);
    operation.next_at = now;
    return false;
  }
  operation.attempts.ChooseId(operation.op.key());
  operation.lacks_base = false;
  return true;
}

// Of the operations that wait for a stream or a base.
void PipelineCore::SendWaiting() {
  std::vector<uint64_t> waiting;
  for (const auto& [tag, operation] : operations_) {
    if (operation->lacks_base || operation->awaits_stream) waiting.push_back(tag);
  }
  std::ranges::sort(waiting);
  for (const uint64_t tag : waiting) Send(tag, *operations_.at(tag));
}

bool PipelineCore::EndAttempt(Operation& operation) {
  PipelineStream* at = std::exchange(operation.at, nullptr);
  return at != nullptr && !at->Withdraw(operation.position);
}

// Called when every node has been tried or is unreachable. Gives up or schedules a retry.
void PipelineCore::OnNobody(uint64_t tag, Operation& operation, Deadline now) {
  const bool may_connect =
      (streams_.has_connected() || streams_.IsAnyOpening()) && !streams_.HasOnlyOldNodes();
  const Error why = streams_.WhyNobody();
  if (!operation.attempts.OnUnreachable(why, may_connect || why.reason == Reason::kOverloaded) ||
      !operation.attempts.HasTimeAt(now)) {
    return End(tag, operation.attempts.GiveUp());
  }
  operation.awaits_stream = true;
  operation.next_at = now + operation.attempts.retry().Pause();
}

bool PipelineCore::Admits(PipelineStream& stream, const v1::PingResponse& ping) {
  absl::MutexLock lock(&mu_);
  const Deadline now = SteadyClock::now();
  if (!streams_.Admits(stream, ping, now)) return false;
  if (ping.base() != 0) names_.bases.LearnIssued(ping.base(), now);
  return true;
}

void PipelineCore::OnOpen(PipelineStream& stream) {
  absl::MutexLock lock(&mu_);
  streams_.OnOpen(stream, SteadyClock::now());
  ++open_streams_;
  if (streams_.routes().empty()) FetchRing(stream);
  SendWaiting();
}

void PipelineCore::OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) {
  absl::MutexLock lock(&mu_);
  finished_.reserve(finished_.size() + response.answers().size());
  Deadline sent_at{};
  for (Answer& answer : *response.mutable_answers()) {
    sent_at = std::max(sent_at, OnAnswer(stream, answer));
  }
  streams_.OnAnswers(stream, sent_at, SteadyClock::now());
}

Deadline PipelineCore::OnAnswer(PipelineStream& stream, Answer& answer) {
  const auto found = operations_.find(answer.tag());
  const bool is_late = found == operations_.end() || found->second->at != &stream;
  if (is_late && answer.has_refusal()) {
    // Its attempt has ended. But it ends the node's silence, and must not bring the calls back.
    if (IsReasonToAvoid(TranslateRefusal(answer.refusal(), {.endpoint = stream.address()})))
      streams_.OnOutOfService(stream, SteadyClock::now());
    return {};
  }
  if (found == operations_.end()) return {};
  Operation& operation = *found->second;
  const Deadline sent_at = is_late ? Deadline() : operation.sent_at;
  if (answer.has_refusal()) {
    const SentCall call{.writes = operation.op.writes(), .endpoint = stream.address()};
    EndAttempt(operation);
    OnError(answer.tag(), operation, stream, TranslateRefusal(answer.refusal(), call));
    return sent_at;
  }
  Learn(stream, operation.op, SummaryOf(answer));
  operation.attempts.OnAnswered();
  // A late answer that comes between two attempts ends none: its attempt was reported as failed.
  if (operation.at != nullptr) Trace(operation, stream, /*error=*/nullptr);
  const uint64_t tag = answer.tag();
  LeaveWindow(
      tag, operation,
      operation.at == &stream ? SendWindow::Feedback::kAnswered : SendWindow::Feedback::kNone);
  const Duration took = SteadyClock::now() - operation.sent_at;
  End(tag, Response{.message = answer, .endpoint = stream.address(), .took = took});
  return sent_at;
}

void PipelineCore::OnClosed(PipelineStream& stream, bool was_open, const grpc::Status& status) {
  absl::MutexLock lock(&mu_);
  streams_.OnClosed(stream, was_open, status, SteadyClock::now());
  if (was_open) --open_streams_;
  std::vector<uint64_t> there;
  for (const auto& [tag, operation] : operations_) {
    if ((was_open ? operation->at : operation->opening) == &stream) there.push_back(tag);
  }
  for (const uint64_t tag : there) {
    Operation& operation = *operations_.at(tag);
    if (!was_open) {
      operation.attempts.passed_over().insert(stream.number());
      Send(tag, operation);
      continue;
    }
    EndAttempt(operation);
    OnError(tag, operation, stream,
            Translate(status, {.writes = operation.op.writes(), .endpoint = stream.address()}));
  }
}

// The attempt at `stream` has ended.
void PipelineCore::OnError(uint64_t tag, Operation& operation, PipelineStream& stream,
                           const Error& error) {
  const Deadline now = SteadyClock::now();
  LeaveWindow(tag, operation, SendWindow::FeedbackOf(error));
  Trace(operation, stream, &error);
  if (IsReasonToAvoid(error)) streams_.OnOutOfService(stream, now);
  Attempts& attempts = operation.attempts;
  const Retry::Step step = attempts.OnError(error, stream.number(), now);
  if (step == Retry::Step::kStop) return End(tag, attempts.GiveUp());
  if ((step == Retry::Step::kElsewhere && !WasShed(error)) || step == Retry::Step::kNeverHere) {
    Send(tag, operation);
    return;
  }
  if (step == Retry::Step::kNewBase && attempts.id().base == 0) {
    FetchRing(stream);
    operation.lacks_base = true;
  }
  operation.next_at = now + attempts.retry().Pause();
}

void PipelineCore::Trace(Operation& operation, const PipelineStream& stream, const Error* error) {
  if (!operation.trace) return;
  AttemptInfo attempt =
      operation.trace->End(stream.address(), SteadyClock::now() - operation.sent_at,
                           error != nullptr ? std::optional(*error) : std::nullopt);
  traced_.push_back({operation.trace.get(), std::move(attempt)});
}

void PipelineCore::End(uint64_t tag, Result<Response> result) {
  const auto found = operations_.find(tag);
  EndAttempt(*found->second);
  finished_.push_back({std::move(found->second), std::move(result)});
  operations_.erase(found);
}

void PipelineCore::Learn(PipelineStream& stream, const Op& op, const Summary& summary) {
  const v1::Served& served = *summary.served;
  if (summary.version > 0) names_.bases.Learn(PartitionId{served.partition()}, summary.version);
  if (op.is_stale()) return;  // Any replica answers it, also one that is cut off.
  if (!streams_.OnServed(stream, served)) FetchRing(stream);
}

void PipelineCore::FetchRing(PipelineStream& stream) {
  const Deadline now = SteadyClock::now();
  if (closing_ || ring_call_ || now < ring_asked_at_ + kRingAtMostEvery) return;
  // After a GOAWAY the stream would go on, but would never get a ring or a base again.
  if (!stream.IsChannelReady()) return stream.Cancel();
  ring_asked_at_ = now;
  ring_call_ = std::make_unique<RingCall>(*this);
  ring_call_->context.set_deadline(ToGrpc(now + std::chrono::seconds(2)));
  ring_call_->reader = stream.cluster().AsyncGetRing(&ring_call_->context, {}, &queue_);
  ring_call_->reader->Finish(&ring_call_->response, &ring_call_->status, &ring_call_->done);
}

void PipelineCore::OnRing() {
  absl::MutexLock lock(&mu_);
  const std::unique_ptr<RingCall> call = std::move(ring_call_);
  const auto ring = call->status.ok() ? FromProto(call->response) : std::nullopt;
  if (ring) {
    names_.bases.Learn(*ring);
    streams_.routes().Learn(*ring);
    std::set<const PipelineStream*> in_use;
    for (const auto& [tag, each] : operations_) in_use.insert({each->at, each->in_window_of});
    for (const size_t number : streams_.DropDeparted(in_use)) windows_.erase(number);
  }
  const grpc::StatusCode code = call->status.error_code();
  if (code == grpc::StatusCode::UNAVAILABLE || code == grpc::StatusCode::DEADLINE_EXCEEDED) return;
  names_.bases.LearnIssued(call->response.base(), SteadyClock::now());
  SendWaiting();
}

}  // namespace kvd::client
