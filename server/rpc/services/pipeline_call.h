// One stream of KV.Pipeline. It reads operations and posts them to the node, a message at a time.
// Whenever a write completes, it sends the answers that have accumulated. PipelineFlow decides when
// to read and write. ResponseTimeout cancels the call if the client stops reading.
//
// Threading: the node's answers may come on any thread, which then calls Send(). All else runs on
// the stream's event loop. Never encodes or calls gRPC with its lock held.
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/services/pipeline_flow.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class PipelineCall;

// The state that all streams of one event loop share. Confined to that loop's thread.
struct Pipelines {
  ClientPort& port;
  std::set<PipelineCall*> open = {};
  bool stopping = false;
};

// Deletes itself when the stream has ended and the node has answered all its operations.
class PipelineCall final : public Gateway::Batch {
 public:
  // The maximum number of operations in one request message.
  static constexpr int kMaxOperations = 1000;

  // Requests the next incoming stream from gRPC.
  static void New(BytesService<::kvd::v1::KV>& service, Pipelines& pipelines);

  void Send(uint64_t answered) override ABSL_LOCKS_EXCLUDED(mu_);

  // Stops reading, and ends the stream once the operations in flight are answered.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  using Request = ::kvd::v1::PipelineRequest;
  using Response = ::kvd::v1::PipelineResponse;
  class Operation;

  PipelineCall(BytesService<::kvd::v1::KV>& service, Pipelines& pipelines)
      : service_(service), pipelines_(pipelines) {}
  ~PipelineCall() override;

  void Began(bool ok);
  void OnRead(bool ok) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::optional<Refusal> WhyNotTake(Request& request);
  void PostAll(Request& request) ABSL_LOCKS_EXCLUDED(mu_);
  void Post(std::vector<Gateway::Asking> asking, AnswerEncoder& refusals) ABSL_LOCKS_EXCLUDED(mu_);
  void Written(bool ok) ABSL_LOCKS_EXCLUDED(mu_);
  void Finished() ABSL_LOCKS_EXCLUDED(mu_);

  void AddRefusal(AnswerEncoder& encoder, uint64_t tag, const Refusal& refusal)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Moves the answers in `encoder` to `flow_`.
  void Queue(AnswerEncoder& encoder) ABSL_LOCKS_EXCLUDED(mu_);

  // Starts the steps that flow_ asks for. REQUIRES: the caller has called flow_.Enter(), which
  // keeps the call alive until here. The call may be deleted by the time this returns.
  void GoOn() ABSL_LOCKS_EXCLUDED(mu_);
  void StartWrite();

  BytesService<::kvd::v1::KV>& service_;
  Pipelines& pipelines_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer> stream_{&context_};
  Tag began_{[this](bool ok) { Began(ok); }};
  Tag read_{[this](bool ok) { OnRead(ok); }};
  Tag written_{[this](bool ok) { Written(ok); }};
  Tag end_{[this](bool) { Finished(); }};
  Caller caller_;
  uint64_t copy_id_ = 0;
  std::string peer_;
  gateway::Origin origin_;                        // Points into the two above.
  std::optional<ResponseBudget::Reader> reader_;  // Counts the memory of unread responses.
  grpc::ByteBuffer bytes_;                        // The buffer of the pending read.
  EncodedAnswers writing_;                        // The message of the pending write.
  grpc::Status status_;
  absl::Mutex mu_;
  PipelineFlow flow_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc
