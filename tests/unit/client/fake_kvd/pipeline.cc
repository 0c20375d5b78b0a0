// The stream that carries many operations.

#include <thread>

#include "tests/unit/client/fake_kvd/services.h"

namespace kvd::client {

template <typename Request, typename Response>
grpc::Status FakeKvd::Services::AnswerOne(
    grpc::Status (Services::*method)(grpc::ServerContext*, const Request*, Response*),
    grpc::ServerContext* context, const Request& request, Response* response,
    v1::PipelineResponse::Answer& answer) {
  grpc::Status status = (this->*method)(context, &request, response);
  if (status.ok()) return status;
  answer.clear_result();
  if (!answer.mutable_refusal()->ParseFromString(status.error_details()) ||
      status.error_details().empty()) {
    return status;
  }
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::Pipeline(
    grpc::ServerContext* context,
    grpc::ServerReaderWriter<v1::PipelineResponse, v1::PipelineRequest>* stream) {
  v1::PipelineRequest request;
  v1::PipelineResponse response;
  while (stream->Read(&request)) {
    ++pipeline_messages_;
    for (const auto& asked : request.operations()) {
      if (const Duration pause = PauseNow(); pause > Duration::zero()) {
        std::this_thread::sleep_for(pause);
      }
      grpc::Status status = AnswerOne(context, asked, *response.add_answers());
      if (!status.ok()) return status;
      if (response.answers_size() < together_) continue;
      stream->Write(response);
      response.Clear();
    }
  }
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::AnswerOne(grpc::ServerContext* context,
                                          const v1::PipelineRequest::Operation& asked,
                                          v1::PipelineResponse::Answer& answer) {
  using Operation = v1::PipelineRequest::Operation;
  answer.set_tag(asked.tag());
  if (is_old_ && (asked.has_write() || asked.has_scan())) {
    (void)answer.mutable_refusal()->ParseFromString(Unknown().error_details());
    return grpc::Status::OK;
  }
  switch (asked.request_case()) {
    case Operation::kGet:
      return AnswerOne(&Services::Get, context, asked.get(), answer.mutable_get(), answer);
    case Operation::kPut:
      return AnswerOne(&Services::Put, context, asked.put(), answer.mutable_put(), answer);
    case Operation::kDelete:
      return AnswerOne(&Services::Delete, context, asked.delete_(), answer.mutable_delete_(),
                       answer);
    case Operation::kIncrement:
      return AnswerOne(&Services::Increment, context, asked.increment(), answer.mutable_increment(),
                       answer);
    case Operation::kBatch:
      return AnswerOne(&Services::Batch, context, asked.batch(), answer.mutable_batch(), answer);
    case Operation::kWrite:
      return AnswerOne(&Services::Write, context, asked.write(), answer.mutable_write(), answer);
    case Operation::kScan:
      return AnswerOne(&Services::Scan, context, asked.scan(), answer.mutable_scan(), answer);
    case Operation::kRead:
      return AnswerOne(&Services::Read, context, asked.read(), answer.mutable_read(), answer);
    case Operation::kTransact:
    case Operation::kReadEvents:
    case Operation::kTrimEvents:
    case Operation::REQUEST_NOT_SET:
      break;
  }
  return {grpc::StatusCode::INVALID_ARGUMENT, "no request"};
}

}  // namespace kvd::client
