#include "server/rpc/services/pipeline_flow.h"

#include <utility>

#include "common/compat.h"

namespace kvd::rpc {

PipelineFlow::Step PipelineFlow::Next() {
  --starting_;
  if (finishing_) return Step::kNone;
  if (!writing_ && !waiting_.empty()) {
    writing_ = true;
    Enter();
    return Step::kWrite;
  }
  const bool is_enough = in_flight_ >= kEnoughInFlight || waiting_bytes_ >= kEnoughBytes;
  if (!over_ && !reading_ && !is_enough) {
    reading_ = true;
    Enter();
    return Step::kRead;
  }
  if (!over_ || writing_ || in_flight_ > 0 || starting_ > 0) return Step::kNone;
  finishing_ = true;
  return Step::kFinish;
}

PipelineFlow::Message PipelineFlow::Take() {
  Message message = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= message.bytes;
  return message;
}

bool PipelineFlow::OnRead(bool has_more) {
  reading_ = false;
  over_ = over_ || !has_more;
  return !over_;
}

void PipelineFlow::OnWritten(bool ok) {
  writing_ = false;
  if (ok) return;
  broken_ = true;
  over_ = true;
  waiting_.clear();
  waiting_bytes_ = 0;
}

bool PipelineFlow::OnFinished() {
  finished_ = true;
  return !reading_;
}

bool PipelineFlow::StopReading() {
  return !std::exchange(over_, true);
}

void PipelineFlow::Add(absl::FunctionRef<void(::kvd::v1::PipelineResponse::Answer&)> fill,
                       gateway::ResponseBudget::Share share) {
  if (broken_) return;
  if (waiting_.empty() || waiting_.back().bytes >= kMessageBytes) {
    Message& next = waiting_.emplace_back();
    next.arena = std::make_unique<google::protobuf::Arena>();
    next.response = compat::NewMessage<::kvd::v1::PipelineResponse>(*next.arena);
  }
  auto& answer = *waiting_.back().response->add_answers();
  fill(answer);
  constexpr uint64_t kAnswerOverhead = 32;
  const bool may_be_large = answer.has_scan() || answer.has_read() || answer.has_refusal();
  const uint64_t bytes =
      kAnswerOverhead + (may_be_large ? answer.ByteSizeLong() : answer.get().value().size());
  Message& last = waiting_.back();
  last.bytes += bytes;
  last.share.Add(std::move(share));
  waiting_bytes_ += bytes;
}

}  // namespace kvd::rpc
