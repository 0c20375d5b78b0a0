#include "client/engine/pipeline_stream.h"
#include "common/compat.h"

#include <grpcpp/channel.h>

#include <algorithm>

#include "client/codec/translate.h"
#include "common/standby.h"

namespace kvd::client {

PipelineStream::PipelineStream(std::string address, size_t number, grpc::CompletionQueue& queue,
                               PipelineStreamListener& listener)
    : address_(std::move(address)), number_(number), queue_(queue), listener_(listener) {}

PipelineStream::State PipelineStream::state() const {
  absl::MutexLock lock(&mu_);
  return StateLocked();
}

PipelineStream::State PipelineStream::StateLocked() const {
  return is_cancelled_ ? State::kClosing : state_;
}

bool PipelineStream::IsChannelReady() const {
  return channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
}

bool PipelineStream::IsDialling() const {
  absl::MutexLock lock(&mu_);
  return state_ == State::kOpening && !call_->seal.IsConnected();
}

void PipelineStream::Open(const ConnectionOptions& options, uint64_t copy_id) {
  {
    absl::MutexLock lock(&mu_);
    if (state_ != State::kClosed) return;
    state_ = State::kOpening;
    was_open_ = false;
    call_ = std::make_unique<Call>();
    ++using_;
  }
  channel_ = MakeChannel(options, call_->seal);
  kv_ = v1::KV::NewStub(channel_);
  cluster_ = v1::Cluster::NewStub(channel_);
  if (copy_id != 0) call_->context.AddMetadata(kCopyIdHeader, std::to_string(copy_id));
  call_->stream = kv_->PrepareAsyncPipeline(&call_->context, &queue_);
  call_->stream->StartCall(&started_);
  End();
}

std::optional<uint64_t> PipelineStream::Send(std::shared_ptr<Operation> operation, bool may_wait) {
  absl::MutexLock lock(&mu_);
  if (StateLocked() != State::kOpen) return std::nullopt;
  is_urgent_ = !may_wait || (is_urgent_ && !queued_.empty());
  queued_.push_back(std::move(operation));
  return front_position_ + queued_.size() - 1;
}

bool PipelineStream::Withdraw(uint64_t position) {
  absl::MutexLock lock(&mu_);
  if (position < front_position_) return false;
  queued_.at(position - front_position_) = nullptr;
  if (position == front_position_) PopFront();
  return true;
}

void PipelineStream::PopFront() {
  do {
    queued_.pop_front();
    ++front_position_;
  } while (!queued_.empty() && queued_.front() == nullptr);
}

void PipelineStream::Hurry() {
  absl::MutexLock lock(&mu_);
  is_urgent_ = true;
}

bool PipelineStream::IsFlushDue() const {
  absl::MutexLock lock(&mu_);
  return IsFlushDueLocked();
}

bool PipelineStream::IsFlushDueLocked() const {
  if (StateLocked() != State::kOpen || writing_ || queued_.empty()) return false;
  return is_urgent_ || !coalescing_.MayWait(queued_.size());
}

void PipelineStream::Flush() {
  std::vector<std::shared_ptr<Operation>> operations;
  {
    absl::MutexLock lock(&mu_);
    if (!IsFlushDueLocked()) return;
    writing_ = true;
    using_ += 2;  // One for this thread, one for the pending write.
    operations = TakeMessage();
  }
  // The message only borrows the operations: Write() serializes them before it returns.
  v1::PipelineRequest request;
  for (const auto& each : operations) {
    request.mutable_operations()->UnsafeArenaAddAllocated(each.get());
  }
  call_->stream->Write(request, &written_);
  request.mutable_operations()->UnsafeArenaExtractSubrange(0, request.operations_size(), nullptr);
  End();
}

std::vector<std::shared_ptr<PipelineStream::Operation>> PipelineStream::TakeMessage() {
  std::vector<std::shared_ptr<Operation>> operations;
  Coalescing::Message message;
  while (!queued_.empty() && message.operations < Coalescing::kMaxOperations &&
         message.bytes < Coalescing::kMaxBytes) {
    ++message.operations;
    message.bytes += queued_.front()->ByteSizeLong();
    message.highest_tag = std::max(message.highest_tag, queued_.front()->tag());
    operations.push_back(std::move(queued_.front()));
    PopFront();
  }
  coalescing_.OnSent(message);
  return operations;
}

void PipelineStream::Cancel() {
  {
    absl::MutexLock lock(&mu_);
    if (state_ != State::kOpening && state_ != State::kOpen) return;
    is_cancelled_ = true;
    ++using_;
  }
  call_->context.TryCancel();
  call_->ping_context.TryCancel();
  End();
}

void PipelineStream::Started(bool ok) {
  if (!ok) return Read(false);
  call_->seal.Close();  // The Ping thus takes the connection that the call has.
  call_->ping_reader = cluster_->AsyncPing(&call_->ping_context, {}, &queue_);
  call_->ping_reader->Finish(&call_->ping, &call_->ping_status, &pinged_);
}

void PipelineStream::Pinged() {
  if (!call_->ping_status.ok() || !listener_.Admits(*this, call_->ping)) {
    call_->context.TryCancel();
    return Read(false);
  }
  {
    absl::MutexLock lock(&mu_);
    state_ = State::kOpen;
    was_open_ = true;
  }
  ReadNext();
  listener_.OnOpen(*this);
}

void PipelineStream::ReadNext() {
  google::protobuf::Arena& arena = call_->arenas.at(call_->reads++ % 2);
  arena.Reset();
  call_->response = compat::NewMessage<v1::PipelineResponse>(arena);
  call_->stream->Read(call_->response, &read_);
}

void PipelineStream::Read(bool ok) {
  if (ok) {
    call_->has_answered = true;
    {
      absl::MutexLock lock(&mu_);
      for (const auto& answer : call_->response->answers()) coalescing_.OnAnswered(answer.tag());
    }
    listener_.OnAnswers(*this, *call_->response);
    ReadNext();
    return;
  }
  {
    absl::MutexLock lock(&mu_);
    state_ = State::kClosing;
    ++using_;
  }
  End();
}

void PipelineStream::Written() {
  {
    absl::MutexLock lock(&mu_);
    writing_ = false;
  }
  End();
}

// Decrements using_. If that leaves a closing stream unused, finishes the gRPC call.
void PipelineStream::End() {
  {
    absl::MutexLock lock(&mu_);
    if (--using_ > 0 || state_ != State::kClosing) return;
  }
  call_->stream->Finish(&call_->status, &finished_);
}

void PipelineStream::Finished() {
  const std::unique_ptr<Call> call = std::move(call_);
  bool was_open = false;
  {
    absl::MutexLock lock(&mu_);
    was_open = was_open_;
    front_position_ += queued_.size();
    queued_.clear();
    coalescing_ = {};
    is_cancelled_ = false;
    state_ = State::kClosed;
  }
  const grpc::Status& failure = call->ping_status.ok() ? call->status : call->ping_status;
  listener_.OnClosed(*this, was_open,
                     was_open ? StatusOfAttempts(call->status, call->has_answered) : failure);
}

}  // namespace kvd::client
