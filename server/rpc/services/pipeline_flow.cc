#include "server/rpc/services/pipeline_flow.h"

#include <utility>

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

EncodedAnswers PipelineFlow::Take() {
  EncodedAnswers message = std::move(waiting_.front());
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

void PipelineFlow::Add(EncodedAnswers answers) {
  if (broken_ || answers.slices.empty()) return;
  waiting_bytes_ += answers.bytes;
  if (waiting_.empty() || waiting_.back().bytes + answers.bytes > EncodedAnswers::kFullBytes) {
    return waiting_.push_back(std::move(answers));
  }
  EncodedAnswers& last = waiting_.back();
  for (grpc::Slice& slice : answers.slices) last.slices.push_back(std::move(slice));
  last.share.Add(std::move(answers.share));
  last.bytes += answers.bytes;
}

}  // namespace kvd::rpc
