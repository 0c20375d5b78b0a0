// One stream of KV.Pipeline. It reads operations and posts them to the node a message at a time.
// Whenever the last write is done, it sends all answers that there are. When it reads and writes is
// decided by PipelineFlow. The call of a client that reads nothing at all is cancelled (see
// ResponseTimeout).
//
// Threading: Send() and answers on any thread, the rest on the loop's. Never calls gRPC with its
// lock held.
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <cstdint>
#include <optional>
#include <set>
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

// What the streams of a service share. Threading: the loop's.
struct Pipelines {
  EventLoop& loop;
  ClientPort& port;
  std::set<PipelineCall*> open = {};
  bool stopping = false;
};

// Owns itself: deleted when the stream has ended and the node has answered all of it.
class PipelineCall final : public Gateway::Batch {
 public:
  // Operations of one message.
  static constexpr int kMaxOperations = 1000;

  // Announces the next stream to gRPC.
  static void New(BytesService<::kvd::v1::KV>& service, Pipelines& pipelines);

  void Send(uint64_t answered) override ABSL_LOCKS_EXCLUDED(mu_);

  // Reads nothing more; ends the stream when what is underway is answered.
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
  void Post(std::vector<Gateway::Asking> asking) ABSL_LOCKS_EXCLUDED(mu_);
  void Written(bool ok) ABSL_LOCKS_EXCLUDED(mu_);
  void Finished() ABSL_LOCKS_EXCLUDED(mu_);

  void Answered(absl::FunctionRef<void(Response::Answer&)> fill, ResponseBudget::Share share)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Starts what is to be started. The caller has entered the flow: the call is not deleted before
  // this, but may be when it returns.
  void GoOn() ABSL_LOCKS_EXCLUDED(mu_);
  void Start(PipelineFlow::Step step);

  BytesService<::kvd::v1::KV>& service_;
  Pipelines& pipelines_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<Response, grpc::ByteBuffer> stream_{&context_};
  Tag began_{[this](bool ok) { Began(ok); }};
  Tag read_{[this](bool ok) { OnRead(ok); }};
  Tag written_{[this](bool ok) { Written(ok); }};
  Tag end_{[this](bool) { Finished(); }};
  Caller caller_;
  std::optional<ResponseBudget::Reader> reader_;  // Once it began.
  grpc::ByteBuffer bytes_;                        // Of the read that is outstanding.
  PipelineFlow::Message writing_;                 // Of the write.
  grpc::Status status_;                           // How the stream is to end.
  absl::Mutex mu_;
  PipelineFlow flow_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc
