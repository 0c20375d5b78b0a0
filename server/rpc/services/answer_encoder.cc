#include "server/rpc/services/answer_encoder.h"

#include <grpc/slice.h>

#include <utility>

#include "common/check.h"
#include "common/compat.h"

namespace kvd::rpc {

void AnswerEncoder::Add(absl::FunctionRef<void(::kvd::v1::PipelineResponse::Answer&)> fill,
                        gateway::ResponseBudget::Share share) {
  if (arena_ == nullptr) {
    arena_ = std::make_unique<google::protobuf::Arena>();
    response_ = compat::NewMessage<::kvd::v1::PipelineResponse>(*arena_);
  }
  auto& answer = *response_->add_answers();
  fill(answer);
  constexpr uint64_t kAnswerOverhead = 32;
  const bool may_be_large =
      answer.has_scan() || answer.has_read() || answer.has_read_events() || answer.has_refusal();
  bytes_ += kAnswerOverhead + (may_be_large ? answer.ByteSizeLong() : answer.get().value().size());
  share_.Add(std::move(share));
}

EncodedAnswers AnswerEncoder::Take() {
  EncodedAnswers encoded;
  if (arena_ == nullptr) return encoded;
  grpc_slice slice = grpc_slice_malloc(response_->ByteSizeLong());
  uint8_t* const begin = GRPC_SLICE_START_PTR(slice);
  const size_t written = response_->SerializeWithCachedSizesToArray(begin) - begin;
  KVD_CHECK_OP(==, written, GRPC_SLICE_LENGTH(slice));
  arena_.reset();
  encoded.slices.emplace_back(slice, grpc::Slice::STEAL_REF);
  encoded.share = std::move(share_);
  encoded.bytes = std::exchange(bytes_, 0);
  return encoded;
}

}  // namespace kvd::rpc
