#include "client/transport/pipeline_stream.h"

#include <string>
#include <utility>

#include "client/codec/translate.h"
#include "common/compat.h"
#include "common/standby.h"

namespace kvd::client {

PipelineStream::PipelineStream(const Setup& setup, ConnectionId id,
                               std::shared_ptr<Connection> connection)
    : driver_(setup.driver),
      listener_(setup.listener),
      id_(id),
      connection_(std::move(connection)) {
  if (setup.copy_id != 0) context_.AddMetadata(kCopyIdHeader, std::to_string(setup.copy_id));
  stream_ = connection_->kv->PrepareAsyncPipeline(&context_, &setup.queue);
  stream_->StartCall(&started_);
}

void PipelineStream::Write(const Message& message) {
  // The request only borrows the operations: gRPC serializes them before it returns.
  v1::PipelineRequest request;
  for (const auto& each : message) {
    request.mutable_operations()->UnsafeArenaAddAllocated(each.get());
  }
  stream_->Write(request, &written_);
  request.mutable_operations()->UnsafeArenaExtractSubrange(0, request.operations_size(), nullptr);
}

void PipelineStream::OnStarted(bool ok) {
  if (!ok) return OnRead(false);
  {
    const EngineDriver::Lock lock = driver_.Acquire();
    has_started_ = true;
  }
  ReadNext();
}

void PipelineStream::ReadNext() {
  google::protobuf::Arena& arena = arenas_.at(reads_++ % 2);
  arena.Reset();
  response_ = compat::NewMessage<v1::PipelineResponse>(arena);
  stream_->Read(response_, &read_);
}

void PipelineStream::OnRead(bool ok) {
  if (ok) {
    has_answered_ = true;
    listener_.OnAnswers(*this, *response_);
    return ReadNext();
  }
  const EngineDriver::Lock lock = driver_.Acquire();
  is_ending_ = true;
  if (!is_writing_) stream_->Finish(&status_, &finished_);
}

void PipelineStream::OnWritten() {
  const EngineDriver::Lock lock = driver_.Acquire();
  is_writing_ = false;
  if (is_ending_) stream_->Finish(&status_, &finished_);
}

void PipelineStream::OnFinished() {
  listener_.OnClosed(*this, StatusOfAttempts(status_, has_answered_));
}

}  // namespace kvd::client
