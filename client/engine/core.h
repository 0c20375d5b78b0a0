// The engine of the library. Every class of the API makes an Op and passes it to Execute(), which
// blocks, or to Submit(), which does not. Both follow the same rules (attempts.h) and decode the
// same way (decode.h); they differ only in how bytes travel (caller.h, pipeline_core.h).
//
// A lone Execute() is a unary call, which needs no thread and only one connection. Concurrent ones
// share the streams of Submit() while one of these is open, and so reach the owners in batches.
//
// Threading: thread-safe.
#pragma once

#include <any>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "client/client.h"
#include "client/codec/decode.h"
#include "client/codec/op.h"
#include "client/engine/caller.h"
#include "client/engine/cluster_guard.h"
#include "client/engine/discovery.h"
#include "client/engine/hot_keys.h"
#include "client/engine/lock_queues.h"
#include "client/engine/pipeline_core.h"
#include "client/engine/shared_call.h"
#include "client/net/access.h"
#include "client/net/fork.h"
#include "client/pipeline.h"

namespace kvd::client {

template <typename Message>
struct Reply {
  Message response;
  Caller::Answered answered;
};

class Core {
 public:
  // Checks the options and reads the TLS files. Fails with kBadRequest.
  static Result<std::shared_ptr<Core>> Open(const Options& options,
                                            const PipelineOptions& pipeline = {});

  // `access` has only the given endpoints.
  Core(Access access, const Options& options, const PipelineOptions& pipeline);

  // As Client::With().
  [[nodiscard]] std::shared_ptr<Core> With(const std::optional<Uuid>& cluster_id,
                                           const std::optional<LearnedNodes>& learned) const;

  // Runs the operation and blocks until it has a result. `stop` cancels the operation.
  template <typename Answer>
  Result<Answer> Execute(Result<Op> op, const std::stop_token& stop = {}) {
    if (!op.ok()) return op.error();
    if (IsForkedChild()) return ForkError();
    const int weight = !stop.stop_possible() && MayShare(*op) ? 1 : 0;
    const int others = shareable_calls_.fetch_add(weight);
    const absl::Cleanup ended = [&] { shareable_calls_ -= weight; };
    if (weight > 0 && others > 0 && AreStreamsReadyFor(*op)) {
      return ExecuteShared<Answer>(*std::move(op));
    }
    v1::PipelineResponse::Answer message;
    const auto answered = Send(*op, message, stop);
    if (!answered.ok()) return answered.error();
    return Decode<Answer>(*op, Response{message, answered->endpoint, answered->took},
                          accepts_parts());
  }

  // Starts `op`. `done` gets the result on PipelineCore's thread, or at once if `op` is an error.
  template <typename Answer>
  void Submit(Result<Op> op, Pipeline::Done<Answer> done) {
    if (!op.ok()) return done(op.error());
    if (IsForkedChild()) return done(ForkError());
    auto trace = AttemptTrace::Of(*op, options_);
    streams().Submit(
        *std::move(op), std::move(trace),
        [this, done = std::move(done)](const Op& sent, const Result<Response>& response) mutable {
          done(Decode<Answer>(sent, response, accepts_parts()));
        });
  }

  void AwaitSubmitted() {
    if (!IsForkedChild()) streams().AwaitAll();
  }

  template <typename Stub, typename Request, typename Message>
  using Method = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Message*);

  // Makes an RPC that is not an operation on keys. The RPC must be safe to retry.
  template <typename Stub, typename Request, typename Message>
  Result<Reply<Message>> Call(Method<Stub, Request, Message> method,
                              const std::type_identity_t<Request>& request,
                              const Caller::Plan& plan) {
    Message response;
    auto answered = Run(method, request, response, plan);
    if (!answered.ok()) return answered.error();
    return Reply<Message>{std::move(response), *std::move(answered)};
  }

  // Like Call(), for RPCs that a node answers even if it belongs to no cluster yet, for example
  // after its disk was replaced. Such a response is returned only if no cluster member responds.
  template <typename Stub, typename Request, typename Message, typename IsFounded>
  Result<Reply<Message>> Inquire(Method<Stub, Request, Message> method, const Request& request,
                                 std::optional<Duration> timeout, IsFounded is_founded) {
    Message response;
    std::optional<Reply<Message>> unfounded;
    const auto is_unfounded = [&](const Caller::Answered& answered) {
      if (is_founded(response)) return false;
      if (!unfounded) unfounded = {response, answered};
      return true;
    };
    auto answered =
        Run(method, request, response, {.timeout = timeout, .is_unfounded = is_unfounded});
    if (answered.ok()) return Reply<Message>{std::move(response), *std::move(answered)};
    if (unfounded) return *std::move(unfounded);
    return answered.error();
  }

  [[nodiscard]] Duration timeout() const { return settings_.timeout; }
  [[nodiscard]] bool accepts_parts() const { return options_.accepts_parts; }
  [[nodiscard]] bool has_connected() const { return caller_.has_connected(); }
  [[nodiscard]] std::any CurrentContext() const { return AttemptTrace::CurrentContext(options_); }
  [[nodiscard]] HotKeys& hot_keys() { return hot_keys_; }
  [[nodiscard]] HotKeys& hot_ranges() { return hot_ranges_; }
  [[nodiscard]] LockQueues& lock_queues() { return lock_queues_; }
  void Learn(const Ring& ring) { caller_.Learn(ring); }

  // The client learns the members of its cluster for as long as the result lives.
  [[nodiscard]] std::shared_ptr<void> KeepLearning() {
    return discovery_->KeepLearning(caller_.failover());
  }

  // Likewise, with the connections for one more watch.
  [[nodiscard]] std::shared_ptr<Failover> EndpointsForWatch();
  [[nodiscard]] const std::shared_ptr<ClusterGuard>& guard() const { return guard_; }

 private:
  template <typename Stub, typename Request, typename Message>
  Result<Caller::Answered> Run(Method<Stub, Request, Message> method, const Request& request,
                               Message& response, const Caller::Plan& plan) {
    return caller_.Run(
        plan, [&](const Connection& at, grpc::ClientContext& context, const RequestId& /*id*/) {
          return (at.stub<Stub>().*method)(&context, request, &response);
        });
  }

  [[nodiscard]] bool MayShare(const Op& op) const;
  [[nodiscard]] bool AreStreamsReadyFor(const Op& op);
  void NoteSizeOf(const v1::ScanResponse& page);

  template <typename Answer>
  Result<Answer> ExecuteShared(Op op) {
    const auto call = std::make_shared<SharedCall<Answer>>();
    auto trace = AttemptTrace::Of(op, options_);
    if (trace) trace->RelayTo([call](AttemptInfo attempt) { call->OnAttempt(std::move(attempt)); });
    PipelineCore::Finish finish = [this, call](const Op& sent, const Result<Response>& response) {
      if (sent.scans() && response.ok()) NoteSizeOf(response->message.scan());
      call->OnResult(Decode<Answer>(sent, response, accepts_parts()));
    };
    streams().Submit(std::move(op), std::move(trace), std::move(finish),
                     PipelineCore::Origin::kBlockingCall);
    return call->Await(options_);
  }

  Result<Caller::Answered> Send(const Op& op, v1::PipelineResponse::Answer& message,
                                const std::stop_token& stop);

  PipelineCore& streams();

  const Options options_;
  const PipelineCore::Settings settings_;
  const Access access_;
  const std::shared_ptr<ClusterGuard> guard_;  // A Watcher may outlive its client.
  const std::shared_ptr<Discovery> discovery_;
  Caller caller_;
  HotKeys hot_keys_;
  HotKeys hot_ranges_;  // It has their starts.
  LockQueues lock_queues_;
  std::atomic<int> shareable_calls_ = 0;  // In flight, on either path.
  std::atomic<Deadline> pages_alone_until_ = Deadline::min();
  std::once_flag streams_started_;
  std::optional<PipelineCore> streams_;
  std::mutex watches_mu_;
  std::vector<std::shared_ptr<Failover>> of_watches_;
};

}  // namespace kvd::client
