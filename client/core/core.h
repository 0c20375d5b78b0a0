// The state that all objects of one client share. Every class of the API makes an Op and passes it
// to Execute(), which blocks, or to Submit(), which does not. One engine (engine/engine.h) decides
// about both, and they differ only in their transport.
//
// A lone Execute() is a unary call, which needs no thread and only one connection. Concurrent ones
// share the streams of Submit(), and so reach the owners in batches.
//
// Threading: thread-safe.
#pragma once

#include <any>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "client/client.h"
#include "client/codec/decode.h"
#include "client/codec/op.h"
#include "client/core/hot_keys.h"
#include "client/core/lock_queues.h"
#include "client/net/fork.h"
#include "client/pipeline.h"
#include "client/transport/engine_driver.h"
#include "client/transport/member_updates.h"
#include "client/transport/shared_call.h"
#include "client/transport/stream_transport.h"
#include "client/transport/unary_call.h"

namespace kvd::client {

template <typename Message>
struct Reply {
  Message response;
  AnsweredAt answered;
};

// How to make an RPC that is not an operation on keys.
struct RpcPlan {
  bool persistent = false;            // Retry until the deadline, and not only once at each node.
  std::optional<Duration> timeout{};  // nullopt: Options::timeout. Zero: no limit.
  bool scans = false;                 // It reads a page, so its attempts get more time.
  std::stop_token stop{};             // Cancels the current attempt and prevents further ones.
};

class Core {
 public:
  // Checks the options and reads the TLS files. Fails with kBadRequest.
  static Result<std::shared_ptr<Core>> Open(const Options& options,
                                            const PipelineOptions& pipeline = {});

  // What Open() has made of the options.
  struct Access {
    std::vector<Endpoint> endpoints;
    std::shared_ptr<Credentials> credentials;
  };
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
    if (weight > 0 && others > 0 && !streams().IsOwnThread()) {
      return ExecuteShared<Answer>(*std::move(op));
    }
    v1::PipelineResponse::Answer message;
    const auto answered = Send(*op, message, stop);
    if (!answered.ok()) return answered.error();
    return Decode<Answer>(*op, Response{message, answered->endpoint, answered->took},
                          accepts_parts());
  }

  // Starts `op`. `done` gets the result on the streams' thread, or at once if `op` is an error.
  template <typename Answer>
  void Submit(Result<Op> op, Pipeline::Done<Answer> done) {
    auto submission = Prepare<Answer>(std::move(op), std::move(done));
    if (submission) SubmitTogether({&*submission, 1});
  }

  // These are the two halves of Submit(), for operations that should share their messages.
  // Prepare() returns nullopt if it has given `done` an error.
  template <typename Answer>
  std::optional<StreamTransport::Submission> Prepare(Result<Op> op, Pipeline::Done<Answer> done) {
    if (!op.ok() || IsForkedChild()) {
      done(op.ok() ? ForkError() : op.error());
      return std::nullopt;
    }
    auto trace = AttemptTrace::Of(*op, options_);
    auto finish = [this, done = std::move(done)](const Op& sent,
                                                 const Result<Response>& response) mutable {
      done(Decode<Answer>(sent, response, accepts_parts()));
    };
    return StreamTransport::Submission{*std::move(op), std::move(trace), std::move(finish)};
  }
  void SubmitTogether(std::span<StreamTransport::Submission> submissions,
                      StreamTransport::Origin origin = StreamTransport::Origin::kPipeline);

  void AwaitSubmitted() {
    if (!IsForkedChild()) streams().AwaitAll();
  }

  template <typename Stub, typename Request, typename Message>
  using Method = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Message*);

  // Makes an RPC that is not an operation on keys. The RPC must be safe to retry.
  template <typename Stub, typename Request, typename Message>
  Result<Reply<Message>> Call(Method<Stub, Request, Message> method,
                              const std::type_identity_t<Request>& request, const RpcPlan& plan) {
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
    const auto inspect = [&](const AnsweredAt& at) -> Result<ServedBy> {
      if (is_founded(response)) return ServedBy{};
      if (!unfounded) unfounded = {response, at};
      return Error{.kind = ErrorKind::kRefused, .reason = Reason::kNodeJoining};
    };
    auto answered = Run(method, request, response, {.timeout = timeout}, inspect);
    if (answered.ok()) return Reply<Message>{std::move(response), *std::move(answered)};
    if (unfounded) return *std::move(unfounded);
    return answered.error();
  }

  [[nodiscard]] Duration timeout() const { return options_.timeout; }
  [[nodiscard]] bool accepts_parts() const { return options_.accepts_parts; }
  [[nodiscard]] bool has_connected() const { return driver_->has_connected(); }
  [[nodiscard]] std::any CurrentContext() const { return AttemptTrace::CurrentContext(options_); }
  [[nodiscard]] HotKeys& hot_keys() { return hot_keys_; }
  [[nodiscard]] HotKeys& hot_ranges() { return hot_ranges_; }
  [[nodiscard]] LockQueues& lock_queues() { return lock_queues_; }

  // The client learns the members of its cluster for as long as the result lives.
  [[nodiscard]] std::shared_ptr<const PoolLease> KeepLearning() {
    return member_updates_->LeaseForCalls();
  }

  // Likewise, with the connections for one more watch.
  [[nodiscard]] std::shared_ptr<const PoolLease> PoolForWatch() {
    return member_updates_->LeaseForWatch();
  }

 private:
  template <typename Stub, typename Request, typename Message>
  Result<AnsweredAt> Run(Method<Stub, Request, Message> method, const Request& request,
                         Message& response, const RpcPlan& plan,
                         const decltype(UnaryCall::inspect)& inspect = {}) {
    const auto send = [&](const Connection& at, grpc::ClientContext& context, const RequestId&) {
      return (at.stub<Stub>().*method)(&context, request, &response);
    };
    const CallTraits traits{.persistent = plan.persistent,
                            .timeout = plan.timeout.value_or(options_.timeout),
                            .time_factor = plan.scans ? Retry::kPageTimeFactor : 1};
    return RunUnary(*driver_,
                    {.traits = traits, .send = send, .inspect = inspect, .stop = plan.stop});
  }

  [[nodiscard]] CallTraits TraitsOf(const Op& op) const;
  [[nodiscard]] bool MayShare(const Op& op) const;
  void NoteSizeOf(const v1::ScanResponse& page);

  template <typename Answer>
  Result<Answer> ExecuteShared(Op op) {
    const auto call = std::make_shared<SharedCall<Answer>>();
    auto trace = AttemptTrace::Of(op, options_);
    if (trace) trace->RelayTo([call](AttemptInfo attempt) { call->OnAttempt(std::move(attempt)); });
    StreamTransport::Finish finish = [this, call](const Op& sent,
                                                  const Result<Response>& response) {
      if (sent.scans() && response.ok()) NoteSizeOf(response->message.scan());
      call->OnResult(Decode<Answer>(sent, response, accepts_parts()));
    };
    StreamTransport::Submission submission{std::move(op), std::move(trace), std::move(finish)};
    SubmitTogether({&submission, 1}, StreamTransport::Origin::kBlockingCall);
    return call->Await(options_);
  }

  Result<AnsweredAt> Send(const Op& op, v1::PipelineResponse::Answer& message,
                          const std::stop_token& stop);

  StreamTransport& streams();

  const Options options_;
  const PipelineOptions pipeline_;
  const Access access_;
  const std::shared_ptr<EngineDriver> driver_;
  const std::shared_ptr<MemberUpdates> member_updates_;
  // Blocking scans without a key tag go to the owner of this key, where they share their work.
  const std::string key_of_scans_;
  HotKeys hot_keys_;
  HotKeys hot_ranges_;  // It has their starts.
  LockQueues lock_queues_;
  std::atomic<int> shareable_calls_ = 0;  // In flight, on either path.
  std::atomic<Deadline> pages_alone_until_ = Deadline::min();
  std::once_flag streams_started_;
  std::optional<StreamTransport> streams_;
};

}  // namespace kvd::client
