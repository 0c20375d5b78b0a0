// One stream of KV.Pipeline to one node. If it breaks, it is opened again. Operations that are sent
// while a write is outstanding become the next message.
//
// Threading: thread-safe; completions are reported to the thread that polls the queue. Calls
// neither gRPC nor its listener with its lock held.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "kvd/v1/cluster.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"

namespace kvd::client {

// Stands for one step of a call in the completion queue, by its address.
class CompletionTag {
 public:
  explicit CompletionTag(std::function<void(bool)> done) : done_(std::move(done)) {}
  void Done(bool ok) { done_(ok); }

 private:
  const std::function<void(bool)> done_;
};

class PipelineStream;

// Called on the thread that polls the queue.
class PipelineStreamListener {
 public:
  virtual ~PipelineStreamListener() = default;
  virtual void OnOpen(PipelineStream& stream) = 0;
  virtual void OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) = 0;

  // Closed. What was sent and not answered may have reached the node if it `was_open`.
  virtual void OnClosed(PipelineStream& stream, bool was_open, const grpc::Status& status) = 0;
};

class PipelineStream {
 public:
  using Operation = v1::PipelineRequest::Operation;

  // Queue and listener outlive the stream, which outlives what it has in the queue.
  PipelineStream(std::string address, size_t number, grpc::CompletionQueue& queue,
                 PipelineStreamListener& listener);

  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] size_t number() const { return number_; }

  // Of where it was opened last. REQUIRES: it was opened, and is not being opened.
  [[nodiscard]] v1::Cluster::Stub& cluster() { return *cluster_; }

  enum class State { kClosed, kOpening, kOpen, kClosing };
  [[nodiscard]] State state() const ABSL_LOCKS_EXCLUDED(mu_);

  // The stream that is underway has been open: what was queued for it may have been sent.
  [[nodiscard]] bool was_open() const ABSL_LOCKS_EXCLUDED(mu_);

  // On a channel to where the address leads now. No-op unless closed.
  void Open(const std::shared_ptr<grpc::Channel>& channel) ABSL_LOCKS_EXCLUDED(mu_);

  // Queues an operation, which nobody changes any more, for the stream that is open or opening.
  // False: there is none.
  [[nodiscard]] bool Send(std::shared_ptr<Operation> operation) ABSL_LOCKS_EXCLUDED(mu_);

  // Sends what is queued, if no write is outstanding.
  void Flush() ABSL_LOCKS_EXCLUDED(mu_);

  // Breaks the stream; the end is reported as ever.
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  using Stream = grpc::ClientAsyncReaderWriter<v1::PipelineRequest, v1::PipelineResponse>;
  struct Call {
    grpc::ClientContext context;
    std::unique_ptr<Stream> stream;
    // Used in turns, so that a message stays until the next event of the stream.
    std::array<google::protobuf::Arena, 2> arenas;
    size_t reads = 0;
    v1::PipelineResponse* response = nullptr;  // Of the read that is outstanding.
    grpc::Status status;
  };

  void Started(bool ok);
  void ReadNext();
  void Read(bool ok);
  void Written();
  void End();
  void Finished();
  [[nodiscard]] std::vector<std::shared_ptr<Operation>> TakeMessage()
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string address_;
  const size_t number_;
  grpc::CompletionQueue& queue_;
  PipelineStreamListener& listener_;
  std::unique_ptr<v1::KV::Stub> kv_;            // Set by who opens.
  std::unique_ptr<v1::Cluster::Stub> cluster_;  // Likewise.
  CompletionTag started_{[this](bool ok) { Started(ok); }};
  CompletionTag read_{[this](bool ok) { Read(ok); }};
  CompletionTag written_{[this](bool) { Written(); }};
  CompletionTag finished_{[this](bool) { Finished(); }};
  std::unique_ptr<Call> call_;  // Set and reset while closed, or with nothing underway.

  mutable absl::Mutex mu_;
  State state_ ABSL_GUARDED_BY(mu_) = State::kClosed;
  bool was_open_ ABSL_GUARDED_BY(mu_) = false;
  int using_ ABSL_GUARDED_BY(mu_) = 0;  // Writes underway, and threads that use the call.
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  std::deque<std::shared_ptr<Operation>> queued_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client
