// One unary gRPC call that a thread can wait on for a while, and then hand to another thread. It
// has its own completion queue, so the thread that waits does the I/O and no other has to wake it.
//
// Threading: confined to one thread at a time.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_unary_call.h>

#include <memory>

#include "client/net/grpc_time.h"
#include "client/net/resolve.h"

namespace kvd::client {

template <typename Response>
class AsyncCall {
 public:
  // `start(grpc::ClientContext*, grpc::CompletionQueue*)` returns the reader of a started call, as
  // a stub's AsyncPing() does. The call fails with DEADLINE_EXCEEDED at `deadline`.
  template <typename Start>
  AsyncCall(Start start, Deadline deadline) {
    context_.set_deadline(ToGrpc(deadline));
    reader_ = start(&context_, &queue_);
    reader_->Finish(&response_, &status_, this);
  }

  AsyncCall(const AsyncCall&) = delete;
  AsyncCall& operator=(const AsyncCall&) = delete;

  // gRPC writes to the members until the call has ended, so this cancels it and waits for that.
  ~AsyncCall() {
    if (!has_ended_) context_.TryCancel();
    Advance(Deadline::max());
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  // Works on the call until `until` at most. Returns true once it has ended.
  bool Advance(Deadline until) {
    if (has_ended_) return true;
    void* tag = nullptr;
    bool ok = false;
    has_ended_ = queue_.AsyncNext(&tag, &ok, ToGrpc(until)) == grpc::CompletionQueue::GOT_EVENT;
    return has_ended_;
  }

  // These REQUIRE that Advance() has returned true.
  [[nodiscard]] const grpc::Status& status() const { return status_; }
  [[nodiscard]] const Response& response() const { return response_; }
  [[nodiscard]] Response& response() { return response_; }

 private:
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  Response response_;
  grpc::Status status_;
  // The reader lives in memory that the context owns, so it must be destroyed first.
  std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> reader_;
  bool has_ended_ = false;
};

}  // namespace kvd::client
