#include "server/rpc/services/pipeline_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>

#include "common/compat.h"
#include "server/rpc/codec/convert.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

std::optional<Duration> BudgetOf(const pb::PipelineRequest::Operation& operation) {
  if (operation.timeout_ms() == 0) return std::nullopt;
  return std::chrono::milliseconds(operation.timeout_ms());
}

void AddRefusal(PipelineFlow& flow, uint64_t tag, const Refusal& refusal) {
  flow.Add([&](pb::PipelineResponse::Answer& answer) {
    answer.set_tag(tag);
    *answer.mutable_refusal() = ToProto(refusal);
  });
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
    stream.Answered(fill, std::move(share));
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
  service.RequestStream(index, &call->context_, &call->stream_, &pipelines.loop.queue(),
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
  std::vector<std::pair<uint64_t, Refusal>> refused;
  asking.reserve(static_cast<size_t>(request.operations_size()));
  for (Request::Operation& in : *request.mutable_operations()) {
    Asked asked = FromProto(in);
    if (auto refusal = pipelines_.port.Admit(caller_, origin_, asked)) {
      refused.emplace_back(in.tag(), *std::move(refusal));
      continue;
    }
    asking.push_back({.call = new Operation(*this, in),
                      .operation = std::get<node::Operation>(std::move(asked)),
                      .budget = BudgetOf(in)});
  }
  {
    runtime::EffectLock lock(&mu_);
    flow_.Begin(asking.size());
    for (const auto& [tag, refusal] : refused) AddRefusal(flow_, tag, refusal);
  }
  if (!asking.empty()) Post(std::move(asking));
}

void PipelineCall::Post(std::vector<Gateway::Asking> asking) {
  const std::vector<Gateway::Call*> refused =
      pipelines_.port.gateway.Post(origin_, std::move(asking));
  if (refused.empty()) return;
  runtime::EffectLock lock(&mu_);
  flow_.End(refused.size());
  for (Gateway::Call* call : refused) {
    const auto* operation = static_cast<Operation*>(call);
    AddRefusal(flow_, operation->tag(), Gateway::Overloaded());
    delete operation;
  }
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

void PipelineCall::Answered(absl::FunctionRef<void(Response::Answer&)> fill,
                            ResponseBudget::Share share) {
  runtime::EffectLock lock(&mu_);
  flow_.Add(fill, std::move(share));
}

void PipelineCall::Send(uint64_t answered) {
  {
    runtime::EffectLock lock(&mu_);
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
    Start(step);
    if (step == Step::kNone || step == Step::kFinish) return;
  }
}

void PipelineCall::Start(PipelineFlow::Step step) {
  using Step = PipelineFlow::Step;
  switch (step) {
    case Step::kNone:
      return;
    case Step::kRead:
      return stream_.Read(&bytes_, &read_);
    case Step::kWrite: {
      const auto arena = std::move(writing_.arena);  // Only gRPC's copy waits for the client.
      pipelines_.port.response_timeout.Begin(context_, writing_.share.bytes());
      return stream_.Write(*writing_.response, &written_);
    }
    case Step::kFinish:
      return stream_.Finish(status_, &end_);
  }
}

}  // namespace kvd::rpc
