#include "server/rpc/services/pipeline_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_map.h"
#include "common/compat.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/services/copy_id.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

std::optional<Duration> BudgetOf(const pb::PipelineRequest::Operation& operation) {
  if (operation.timeout_ms() == 0) return std::nullopt;
  return std::chrono::milliseconds(operation.timeout_ms());
}

// The answers that this thread has for each stream, until it calls Send().
thread_local absl::flat_hash_map<const PipelineCall*, AnswerEncoder> unsent_answers;

EncodedAnswers TakeUnsentAnswers(const PipelineCall* stream) {
  auto unsent = unsent_answers.extract(stream);
  return unsent ? unsent.mapped().Take() : EncodedAnswers();
}

}  // namespace

class PipelineCall::Operation final : public Gateway::Call {
 public:
  Operation(PipelineCall& stream, const Request::Operation& asked)
      : stream_(stream), tag_(asked.tag()), request_(asked.request_case()) {}

  Gateway::Batch* Answer(node::Answer answer, ResponseBudget::Share share) override {
    PipelineCall& stream = stream_;
    const auto fill = [&](Response::Answer& out) {
      out.set_tag(tag_);
      ToProto(std::move(answer), request_, out);
    };
    AnswerEncoder& encoder = unsent_answers[&stream];
    encoder.Add(fill, std::move(share));
    if (encoder.is_full()) stream.Queue(encoder);
    delete this;
    return &stream;
  }

  ResponseBudget::Reader& Reader() override { return *stream_.reader_; }

  [[nodiscard]] uint64_t tag() const { return tag_; }

 private:
  PipelineCall& stream_;
  const uint64_t tag_;
  const Request::Operation::RequestCase request_;
};

void PipelineCall::New(BytesService<pb::KV>& service, Pipelines& pipelines) {
  static const int index = service.IndexOf("Pipeline");
  auto* call = new PipelineCall(service, pipelines);
  service.RequestStream(index, &call->context_, &call->stream_, &pipelines.port.loop.queue(),
                        &call->began_);
}

PipelineCall::~PipelineCall() {
  pipelines_.open.erase(this);
}

void PipelineCall::Began(bool ok) {
  if (!ok) {
    delete this;
    return;
  }
  New(service_, pipelines_);
  pipelines_.open.insert(this);
  if (pipelines_.stopping) return Stop();
  caller_ = pipelines_.port.CallerOf(context_);
  copy_id_ = CopyIdOf(context_);
  peer_ = context_.peer();
  origin_ = OriginOf(caller_, peer_);
  reader_.emplace(pipelines_.port.gateway.response_budget(), peer_);
  {
    runtime::EffectLock lock(&mu_);
    flow_.Enter();
  }
  GoOn();
}

void PipelineCall::Stop() {
  {
    runtime::EffectLock lock(&mu_);
    flow_.Enter();
    if (flow_.StopReading()) {
      status_ = ToGrpc({.reason = Reason::kNodeDraining, .message = "the node is stopping"});
    }
  }
  GoOn();
}

std::optional<Refusal> PipelineCall::WhyNotTake(Request& request) {
  pipelines_.port.flood_meter.OnDelivered(bytes_.Length());
  if (auto refusal = Read(bytes_, request)) return refusal;
  if (request.operations_size() <= kMaxOperations) return std::nullopt;
  return BadRequest("operations", fmt::format("a message has {} operations; send at most {} in one",
                                              request.operations_size(), kMaxOperations));
}

void PipelineCall::OnRead(bool ok) {
  google::protobuf::Arena arena;
  Request& request = *compat::NewMessage<Request>(arena);
  const auto refusal = ok ? WhyNotTake(request) : std::nullopt;
  if (refusal) pipelines_.port.gateway.metrics().CountRefused(std::nullopt, refusal->reason);
  bool take = false;
  bool is_last = false;
  {
    runtime::EffectLock lock(&mu_);
    flow_.Enter();
    is_last = flow_.is_finished();
    if (refusal && flow_.StopReading()) status_ = ToGrpc(*refusal);
    take = flow_.OnRead(ok && !refusal);
  }
  if (is_last) {
    delete this;
    return;
  }
  if (take) PostAll(request);
  GoOn();
}

void PipelineCall::PostAll(Request& request) {
  std::vector<Gateway::Asking> asking;
  AnswerEncoder refusals;
  asking.reserve(static_cast<size_t>(request.operations_size()));
  for (Request::Operation& in : *request.mutable_operations()) {
    Asked asked = FromProto(in);
    if (node::Command* command = AskedCommand(asked)) command->copy_id = copy_id_;
    if (auto refusal = pipelines_.port.Admit(caller_, origin_, asked)) {
      AddRefusal(refusals, in.tag(), *refusal);
      continue;
    }
    asking.push_back({.call = new Operation(*this, in),
                      .operation = std::get<node::Operation>(std::move(asked)),
                      .budget = BudgetOf(in)});
  }
  if (!asking.empty()) Post(std::move(asking), refusals);
  Queue(refusals);
}

void PipelineCall::Post(std::vector<Gateway::Asking> asking, AnswerEncoder& refusals) {
  {
    runtime::EffectLock lock(&mu_);
    flow_.Begin(asking.size());
  }
  const std::vector<Gateway::Call*> refused =
      pipelines_.port.gateway.Post(origin_, std::move(asking));
  if (refused.empty()) return;
  for (Gateway::Call* call : refused) {
    const auto* operation = static_cast<Operation*>(call);
    AddRefusal(refusals, operation->tag(), Gateway::Overloaded());
    delete operation;
  }
  runtime::EffectLock lock(&mu_);
  flow_.End(refused.size());
}

void PipelineCall::Written(bool ok) {
  pipelines_.port.response_timeout.End(context_, ok);
  {
    runtime::EffectLock lock(&mu_);
    writing_.share = {};
    flow_.Enter();
    flow_.OnWritten(ok);
  }
  GoOn();
}

void PipelineCall::Finished() {
  {
    runtime::EffectLock lock(&mu_);
    if (!flow_.OnFinished()) return;  // A read is pending; OnRead() deletes the call.
  }
  delete this;
}

void PipelineCall::AddRefusal(AnswerEncoder& encoder, uint64_t tag, const Refusal& refusal) {
  encoder.Add([&](Response::Answer& answer) {
    answer.set_tag(tag);
    *answer.mutable_refusal() = ToProto(refusal);
  });
  if (encoder.is_full()) Queue(encoder);
}

void PipelineCall::Queue(AnswerEncoder& encoder) {
  EncodedAnswers answers = encoder.Take();
  if (answers.slices.empty()) return;
  runtime::EffectLock lock(&mu_);
  flow_.Add(std::move(answers));
}

void PipelineCall::Send(uint64_t answered) {
  {
    EncodedAnswers answers = TakeUnsentAnswers(this);
    runtime::EffectLock lock(&mu_);
    flow_.Add(std::move(answers));
    flow_.End(answered);
    flow_.Enter();
  }
  GoOn();
}

void PipelineCall::GoOn() {
  using Step = PipelineFlow::Step;
  while (true) {
    Step step = Step::kNone;
    {
      runtime::EffectLock lock(&mu_);
      step = flow_.Next();
      if (step == Step::kWrite) writing_ = flow_.Take();
    }
    switch (step) {
      case Step::kNone:
        return;
      case Step::kRead:
        stream_.Read(&bytes_, &read_);
        break;
      case Step::kWrite:
        StartWrite();
        break;
      case Step::kFinish:
        return stream_.Finish(status_, &end_);
    }
  }
}

void PipelineCall::StartWrite() {
  const grpc::ByteBuffer message(writing_.slices.data(), writing_.slices.size());
  writing_.slices.clear();
  pipelines_.port.response_timeout.Begin(context_, writing_.share.bytes());
  stream_.Write(message, &written_);
}

}  // namespace kvd::rpc
