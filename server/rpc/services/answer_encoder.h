// Serializes answers for a stream of KV.Pipeline. Serialized responses that are concatenated are
// one response with all their answers. So each shard encodes its own answers, without a lock.
//
// Threading: confined to its owner.
#pragma once

#include <google/protobuf/arena.h>
#include <grpcpp/support/slice.h>

#include <cstdint>
#include <memory>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "kvd/v1/kv.pb.h"
#include "server/gateway/response_budget.h"

namespace kvd::rpc {

// A serialized PipelineResponse.
struct EncodedAnswers {
  // The approximate size of a full one, large enough to amortize the overhead of a message.
  static constexpr uint64_t kFullBytes = uint64_t{256} << 10U;

  absl::InlinedVector<grpc::Slice, 1> slices;
  gateway::ResponseBudget::Share share;
  uint64_t bytes = 0;  // An estimate of its memory.
};

class AnswerEncoder {
 public:
  // Adds an answer, which `fill` writes in place. `share` reserves memory for the answer's values,
  // out of the node's limit for responses that clients have not read yet.
  void Add(absl::FunctionRef<void(::kvd::v1::PipelineResponse::Answer&)> fill,
           gateway::ResponseBudget::Share share = {});

  // Returns the answers that were added since the last call. Without any, it has no slices.
  [[nodiscard]] EncodedAnswers Take();

  [[nodiscard]] bool is_full() const { return bytes_ >= EncodedAnswers::kFullBytes; }

 private:
  std::unique_ptr<google::protobuf::Arena> arena_;  // Null while there are no answers.
  ::kvd::v1::PipelineResponse* response_ = nullptr;
  gateway::ResponseBudget::Share share_;
  uint64_t bytes_ = 0;
};

}  // namespace kvd::rpc
