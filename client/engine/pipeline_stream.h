// One gRPC stream of KV.Pipeline to one node. If it breaks, it can be opened again. Operations that
// are queued while a gRPC write is outstanding, or the node is busy, share the next message. The
// stream is open, and takes them, only after its listener has admitted the node's answer to a Ping.
//
// A queued operation is either handed to gRPC or withdrawn, under one lock. So an operation that
// was withdrawn never reaches the node.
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
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/engine/coalescing.h"
#include "client/net/connection.h"
#include "kvd/v1/cluster.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"

namespace kvd::client {

// A completion queue tag: runs a callback when one asynchronous step of a call completes.
using CompletionTag = std::function<void(bool ok)>;

class PipelineStream;

// Receives the events of a PipelineStream, on the thread that polls the completion queue.
class PipelineStreamListener {
 public:
  virtual ~PipelineStreamListener() = default;

  // Returns whether operations may be sent to this node. If not, the stream closes unopened.
  virtual bool Admits(PipelineStream& stream, const v1::PingResponse& ping) = 0;
  virtual void OnOpen(PipelineStream& stream) = 0;
  virtual void OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) = 0;

  // The stream has closed. If `was_open`, unanswered operations may have reached the node, and
  // `status` is what ended their attempts.
  virtual void OnClosed(PipelineStream& stream, bool was_open, const grpc::Status& status) = 0;
};

class PipelineStream : public std::enable_shared_from_this<PipelineStream> {
 public:
  using Operation = v1::PipelineRequest::Operation;

  // `queue` and `listener` must outlive the stream, which must outlive its pending completions.
  PipelineStream(std::string address, size_t number, grpc::CompletionQueue& queue,
                 PipelineStreamListener& listener);

  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] size_t number() const { return number_; }

  // Returns a stub on the stream's latest channel. REQUIRES: Open() has returned, and no other call
  // of Open() is in progress.
  [[nodiscard]] v1::Cluster::Stub& cluster() { return *cluster_; }

  enum class State { kClosed, kOpening, kOpen, kClosing };
  [[nodiscard]] State state() const ABSL_LOCKS_EXCLUDED(mu_);

  // False once the connection takes no further calls, as after a GOAWAY. REQUIRES: as cluster().
  [[nodiscard]] bool IsChannelReady() const;

  // Whether the stream is opening, and TCP has not connected yet.
  [[nodiscard]] bool IsDialling() const ABSL_LOCKS_EXCLUDED(mu_);

  // Starts a new call on a new channel, which uses the current certificate and lets a load
  // balancer pick a new target. A no-op unless the stream is closed.
  void Open(const ConnectionOptions& options, uint64_t copy_id) ABSL_LOCKS_EXCLUDED(mu_);

  // Queues an operation, which must not be modified afterwards. Returns its position in the queue,
  // or nullopt if the stream is not open.
  [[nodiscard]] std::optional<uint64_t> Send(std::shared_ptr<Operation> operation, bool may_wait)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Takes an operation out of the queue. Returns false if it may have been sent already.
  bool Withdraw(uint64_t position) ABSL_LOCKS_EXCLUDED(mu_);

  // Sends what is queued, unless all of it may wait for a fuller message. Hurry() ends that wait.
  void Flush() ABSL_LOCKS_EXCLUDED(mu_);
  void Hurry() ABSL_LOCKS_EXCLUDED(mu_);

  // Whether Flush() would send something now.
  [[nodiscard]] bool IsFlushDue() const ABSL_LOCKS_EXCLUDED(mu_);

  // Cancels the call, so the stream is closing. The listener still gets OnClosed().
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  using Stream = grpc::ClientAsyncReaderWriter<v1::PipelineRequest, v1::PipelineResponse>;
  struct Call {
    grpc::ClientContext context;
    std::unique_ptr<Stream> stream;
    // Reads alternate between the two arenas. A response thus stays valid while the next one is
    // being read, until the stream's next event.
    std::array<google::protobuf::Arena, 2> arenas;
    size_t reads = 0;
    bool has_answered = false;
    v1::PipelineResponse* response = nullptr;  // The target of the pending read.
    grpc::Status status;
    Seal seal;
    grpc::ClientContext ping_context;
    std::unique_ptr<grpc::ClientAsyncResponseReader<v1::PingResponse>> ping_reader;
    v1::PingResponse ping;
    grpc::Status ping_status;
  };

  [[nodiscard]] State StateLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool IsFlushDueLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Started(bool ok);
  void Pinged();
  void ReadNext();
  void Read(bool ok);
  void Written();
  void End();
  void Finished();
  [[nodiscard]] std::vector<std::shared_ptr<Operation>> TakeMessage()
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Removes the front of the queue, and the withdrawn operations behind it.
  void PopFront() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string address_;
  const size_t number_;
  grpc::CompletionQueue& queue_;
  PipelineStreamListener& listener_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<v1::KV::Stub> kv_;
  std::unique_ptr<v1::Cluster::Stub> cluster_;
  CompletionTag started_{[this](bool ok) { Started(ok); }};
  CompletionTag pinged_{[this](bool) { Pinged(); }};
  CompletionTag read_{[this](bool ok) { Read(ok); }};
  CompletionTag written_{[this](bool) { Written(); }};
  CompletionTag finished_{[this](bool) { Finished(); }};
  // The current gRPC call. It is replaced only while the stream is closed or using_ is 0.
  std::unique_ptr<Call> call_;

  mutable absl::Mutex mu_;
  State state_ ABSL_GUARDED_BY(mu_) = State::kClosed;
  bool was_open_ ABSL_GUARDED_BY(mu_) = false;
  bool is_cancelled_ ABSL_GUARDED_BY(mu_) = false;
  int using_ ABSL_GUARDED_BY(mu_) = 0;  // Pending writes, plus threads that are using call_.
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  std::deque<std::shared_ptr<Operation>> queued_ ABSL_GUARDED_BY(mu_);  // Null: withdrawn.
  uint64_t front_position_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_urgent_ ABSL_GUARDED_BY(mu_) = false;  // Something in `queued_` may not wait.
  Coalescing coalescing_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client
