#include "client/transport/stream_transport.h"

#include <grpcpp/alarm.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "client/codec/translate.h"
#include "client/net/grpc_time.h"
#include "client/transport/instant.h"
#include "client/transport/served_by.h"

namespace kvd::client {
namespace {

// With more unfinished operations, only the background thread writes. A caller that wrote by itself
// would send each operation in a message of its own, as long as the node keeps up.
constexpr size_t kManyUnfinished = 2;
constexpr size_t kMaxAnswersPerWrite = 64;
constexpr int kMaxEventsPerWrite = 32;

// The background thread's timer keeps running this long after the last operation, so that a caller
// that submits operations one by one does not have to wake it each time.
constexpr Duration kStayAwake = std::chrono::seconds(1);

uint32_t TimeoutMilliseconds(Duration time) {
  constexpr int64_t kMost = std::numeric_limits<int32_t>::max();
  const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  return static_cast<uint32_t>(std::clamp<int64_t>(rounded, 1, kMost));
}

// A repetition is a copy of the request, because another thread may still serialize the original.
std::shared_ptr<Op::Request> RequestFor(const Op& op, const Attempt& attempt, Instant now) {
  auto request = op.request->tag() == 0 ? op.request : std::make_shared<Op::Request>(*op.request);
  request->set_tag(attempt.call);
  if (attempt.deadline != Instant::max()) {
    request->set_timeout_ms(TimeoutMilliseconds(attempt.deadline - now));
  }
  if (op.writes()) Op{.options = {}, .request = request}.SetId(attempt.id);
  return request;
}

struct WakeUp {
  grpc::Alarm alarm;
  std::shared_ptr<WakeUp> self;  // Until the alarm has fired.
  CompletionTag step{[this](bool) { const auto owner = std::move(self); }};
};

}  // namespace

StreamTransport::StreamTransport(EngineDriver& driver, size_t max_underway, uint64_t copy_id)
    : driver_(driver),
      engine_(driver.engine(driver.Acquire())),
      max_underway_(max_underway),
      copy_id_(copy_id) {
  const Lock lock = driver_.Acquire();
  driver_.SetStreams(lock, this);
  thread_ = std::thread([this] { Run(); });
}

StreamTransport::~StreamTransport() {
  AwaitAll();
  {
    const Lock lock = driver_.Acquire();
    is_closing_ = true;
    driver_.SetStreams(lock, nullptr);
    for (const auto& [id, stream] : streams_) stream->Cancel();
    Wake();
  }
  thread_.join();
}

void StreamTransport::Submit(std::span<Submission> submissions, Origin origin) {
  const bool is_own_thread = IsOwnThread();
  Lock lock = driver_.Acquire();
  for (Submission& submission : submissions) {
    if (!is_own_thread && origin == Origin::kPipeline && unfinished_ >= max_underway_) {
      is_asleep_ ? Wake() : OnEngineChanged();
      has_finished_some_.wait(lock, [this] { return unfinished_ < max_underway_; });
    }
    const CallId id = engine_.Start(submission.traits, Now());
    pending_.emplace(id, std::move(submission));
    ++unfinished_;
    driver_.ActForStreams(lock);
  }
  // The background thread writes all messages at the end of its iteration.
  if (is_own_thread) return;
  const auto messages =
      unfinished_ > kManyUnfinished ? std::vector<Outgoing>() : TakeMessages(lock);
  is_asleep_ ? Wake() : OnEngineChanged();
  lock.unlock();
  for (const auto& [stream, message] : messages) stream->Write(message);
}

void StreamTransport::AwaitAll() {
  Lock lock = driver_.Acquire();
  has_finished_some_.wait(lock, [this] { return unfinished_ == 0; });
}

void StreamTransport::Run() {
  while (HandleEvents()) {
    Lock lock = driver_.Acquire();
    closed_.clear();
    will_write_ = false;
    if (is_closing_ && streams_.empty() && !std::exchange(is_shut_down_, true)) queue_.Shutdown();
    const std::vector<Outgoing> messages = TakeMessages(lock);
    lock.unlock();  // Callers can fill the next messages meanwhile.
    for (const auto& [stream, message] : messages) stream->Write(message);
  }
}

// Callbacks submit operations for all nodes. A write after each event would turn one message of
// answers into several smaller ones, until each has a single operation.
bool StreamTransport::HandleEvents() {
  gpr_timespec deadline = ToGrpc(NextTick());
  size_t answers = 0;
  for (int events = 0; events < kMaxEventsPerWrite; ++events) {
    void* tag = nullptr;
    bool ok = false;
    const auto next = queue_.AsyncNext(&tag, &ok, deadline);
    if (next == grpc::CompletionQueue::SHUTDOWN) return false;
    if (next == grpc::CompletionQueue::GOT_EVENT) (*static_cast<CompletionTag*>(tag))(ok);
    size_t unfinished = 0;
    answers += TickAndRunCallbacks(unfinished);  // Before the next event, which may free answers.
    if (next == grpc::CompletionQueue::TIMEOUT || answers >= kMaxAnswersPerWrite ||
        unfinished <= kManyUnfinished) {
      break;
    }
    deadline = gpr_inf_past(GPR_CLOCK_MONOTONIC);
  }
  return true;
}

Deadline StreamTransport::NextTick() {
  const Lock lock = driver_.Acquire();
  const Instant now = Now();
  if (!finished_.empty() || !traced_.empty()) return ToDeadline(now);
  is_asleep_ = pending_.empty() && now - idle_since_ > kStayAwake;
  return is_asleep_ ? Deadline::max() : ToDeadline(std::min(engine_.next_tick(), now + kTick));
}

size_t StreamTransport::TickAndRunCallbacks(size_t& unfinished) {
  Lock lock = driver_.Acquire();
  will_write_ = true;
  if (const Instant now = Now(); now >= engine_.next_tick()) {
    engine_.Tick(now);
    driver_.ActForStreams(lock);
  }
  unfinished = unfinished_;
  if (finished_.empty() && traced_.empty()) return 0;
  std::vector<Finished> finished = std::exchange(finished_, {});
  std::vector<Traced> traced = std::exchange(traced_, {});
  lock.unlock();
  for (auto& [trace, attempt] : traced) trace->Report(std::move(attempt));
  for (Finished& each : finished) {
    // It is destroyed at once, so that the next callback can reuse its memory.
    Submission submission = std::move(each.submission);
    submission.finish(submission.op, each.result);
  }
  lock.lock();
  unfinished = unfinished_ -= finished.size();
  if (unfinished_ == 0) idle_since_ = Now();
  has_finished_some_.notify_all();
  return finished.size();
}

std::vector<StreamTransport::Outgoing> StreamTransport::TakeMessages(const Lock& lock) {
  std::vector<Outgoing> messages;
  for (const ConnectionId id : engine_.DueStreams()) {
    std::shared_ptr<PipelineStream>& stream = streams_[id];
    if (stream == nullptr) {
      stream =
          std::make_shared<PipelineStream>(PipelineStream::Setup{driver_, queue_, *this, copy_id_},
                                           id, driver_.ConnectionOf(lock, id));
    }
    if (!stream->may_write()) continue;
    stream->BeginWrite();
    const Instant now = Now();
    const std::vector<Attempt> attempts = engine_.TakeMessage(id);
    PipelineStream::Message& message = messages.emplace_back(Outgoing{stream, {}}).message;
    message.reserve(attempts.size());
    for (const Attempt& attempt : attempts) {
      message.push_back(RequestFor(pending_.at(attempt.call).op, attempt, now));
    }
  }
  return messages;
}

// A stream that cannot write now has an event to come, after which the thread writes.
bool StreamTransport::IsAnyMessageDue() const {
  return std::ranges::any_of(engine_.DueStreams(), [this](ConnectionId id) {
    const auto found = streams_.find(id);
    return found == streams_.end() || found->second->may_write();
  });
}

void StreamTransport::OnEngineChanged() {
  if (!will_write_ && (!finished_.empty() || IsAnyMessageDue())) Wake();
}

void StreamTransport::Wake() {
  is_asleep_ = false;
  will_write_ = true;
  // In current versions of gRPC, Set() writes to the alarm after it may have fired.
  const auto wake = std::make_shared<WakeUp>();
  wake->self = wake;
  // An alarm for the present time would wait for the next millisecond.
  wake->alarm.Set(&queue_, gpr_inf_past(GPR_CLOCK_MONOTONIC), &wake->step);
}

void StreamTransport::OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) {
  const Lock lock = driver_.Acquire();
  const Instant now = Now();
  const std::string& endpoint = stream.endpoint();
  finished_.reserve(finished_.size() + response.answers().size());
  for (v1::PipelineResponse::Answer& answer : *response.mutable_answers()) {
    const CallId id = answer.tag();
    const auto found = pending_.find(id);
    const bool is_pending = found != pending_.end();
    // A tag that the node has made up must not end a unary call.
    if (!is_pending && engine_.IsRunning(id)) continue;
    if (answer.has_refusal()) {
      const SentCall sent{.writes = is_pending && found->second.op.writes(), .endpoint = endpoint};
      engine_.OnError(id, stream.id(), TranslateRefusal(answer.refusal(), sent), now);
      driver_.ActForStreams(lock);  // A further answer to this call must find that it has ended.
      continue;
    }
    const auto answered = engine_.OnAnswer(id, stream.id(), ServedByOf(answer), now);
    if (!answered) continue;
    driver_.ActForStreams(lock);
    // An answer between two attempts ends none, because its attempt was reported as failed.
    if (AttemptTrace* trace = pending_.at(id).trace.get();
        trace != nullptr && answered->ends_attempt) {
      traced_.push_back({trace, trace->End(endpoint, answered->took, std::nullopt)});
    }
    End(id, Response{.message = answer, .endpoint = endpoint, .took = answered->took});
  }
  driver_.ActForStreams(lock);
}

void StreamTransport::OnClosed(PipelineStream& stream, const grpc::Status& status) {
  const Lock lock = driver_.Acquire();
  closed_.push_back(std::move(streams_.extract(stream.id()).mapped()));
  engine_.OnDisconnected(stream.id(), Translate(status, {false, stream.endpoint()}),
                         Translate(status, {true, stream.endpoint()}), Now());
  driver_.ActForStreams(lock);
}

void StreamTransport::On(const action::Close& close) {
  if (const auto found = streams_.find(close.connection); found != streams_.end()) {
    found->second->Cancel();
  }
}

void StreamTransport::On(action::Trace trace) {
  AttemptTrace& of_call = *pending_.at(trace.call).trace;
  const std::string& endpoint = engine_.nodes().endpoint(trace.node).name;
  traced_.push_back({&of_call, of_call.End(endpoint, trace.took, std::move(trace.error))});
}

void StreamTransport::On(action::Fail fail) {
  End(fail.call, std::move(fail.error));
}

void StreamTransport::End(CallId id, Result<Response> result) {
  const auto found = pending_.find(id);
  finished_.push_back({std::move(found->second), std::move(result)});
  pending_.erase(found);
}

}  // namespace kvd::client
