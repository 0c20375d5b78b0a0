// One gRPC call of KV.Pipeline on one connection. It writes one message at a time, and reads
// answers until the call ends. It has no queue, because the engine keeps what may still be
// withdrawn.
//
// Threading: its owner holds the lock of the engine for all methods but Write(). The listener is
// called without that lock, on the thread that polls the completion queue.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "client/engine/events.h"
#include "client/net/connection.h"
#include "client/transport/engine_driver.h"

namespace kvd::client {

// A completion queue tag: runs a callback when one asynchronous step of a call completes.
using CompletionTag = std::function<void(bool ok)>;

class PipelineStream {
 public:
  using Message = std::vector<std::shared_ptr<v1::PipelineRequest::Operation>>;

  class Listener {
   public:
    virtual ~Listener() = default;

    // `response` stays valid until the next event of the completion queue.
    virtual void OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) = 0;

    // This is the last event, so the stream may be destroyed. `status` ends its attempts.
    virtual void OnClosed(PipelineStream& stream, const grpc::Status& status) = 0;
  };

  struct Setup {
    EngineDriver& driver;
    grpc::CompletionQueue& queue;
    Listener& listener;
    uint64_t copy_id = 0;  // As in Options.
  };

  // Starts the call. The stream must live until Listener::OnClosed().
  PipelineStream(const Setup& setup, ConnectionId id, std::shared_ptr<Connection> connection);

  [[nodiscard]] ConnectionId id() const { return id_; }
  [[nodiscard]] const std::string& endpoint() const { return connection_->name; }

  [[nodiscard]] bool may_write() const { return has_started_ && !is_writing_ && !is_ending_; }

  // Reserves the stream for one Write(), which must follow. REQUIRES: may_write().
  void BeginWrite() { is_writing_ = true; }
  void Write(const Message& message);

  // Cancels the call. The listener still gets OnClosed().
  void Cancel() { context_.TryCancel(); }

 private:
  using Stream = grpc::ClientAsyncReaderWriter<v1::PipelineRequest, v1::PipelineResponse>;

  void OnStarted(bool ok);
  void ReadNext();
  void OnRead(bool ok);
  void OnWritten();
  void OnFinished();

  EngineDriver& driver_;
  Listener& listener_;
  const ConnectionId id_;
  const std::shared_ptr<Connection> connection_;
  CompletionTag started_{[this](bool ok) { OnStarted(ok); }};
  CompletionTag read_{[this](bool ok) { OnRead(ok); }};
  CompletionTag written_{[this](bool) { OnWritten(); }};
  CompletionTag finished_{[this](bool) { OnFinished(); }};
  grpc::ClientContext context_;
  std::unique_ptr<Stream> stream_;

  // Only the thread that polls the completion queue uses these. Reads alternate between the two
  // arenas, so that a response stays valid while the next one is being read.
  std::array<google::protobuf::Arena, 2> arenas_;
  size_t reads_ = 0;
  v1::PipelineResponse* response_ = nullptr;
  bool has_answered_ = false;
  grpc::Status status_;

  // The lock of the engine guards these.
  bool has_started_ = false;
  bool is_writing_ = false;
  bool is_ending_ = false;  // A read has failed, so the call ends once no write is pending.
};

}  // namespace kvd::client
