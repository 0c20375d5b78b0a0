// What the classes of the library have in common: the connections to the endpoints, the time that
// an operation may take, and one way to get a request answered, whatever its service is.
//
// Threading: thread-safe, as caller.h.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/engine/caller.h"
#include "client/net/connection.h"
#include "client/net/credentials.h"
#include "client/pipeline.h"
#include "client/result.h"

namespace kvd::client {

template <typename Response>
struct Reply {
  Response response;
  Caller::Answered answered;

  [[nodiscard]] Served ServedBy() const {
    Served served = FromProto(response.served());
    served.endpoint = answered.endpoint;
    served.took = answered.took;
    return served;
  }
};

// Whom to talk to, and how.
struct Access {
  std::vector<Endpoint> endpoints;
  std::shared_ptr<Credentials> credentials;
  bool insecure = false;  // Plaintext beyond loopback is wanted.

  // Checks the options and reads the TLS files. Fails with kBadRequest.
  static Result<Access> From(const Options& options);
};

class Core {
 public:
  // As Access::From().
  static Result<std::shared_ptr<Core>> Open(const Options& options);

  Core(Access access, const Options& options)
      : timeout_(options.timeout),
        try_timeout_(options.try_timeout),
        access_(std::move(access)),
        caller_({.endpoints = access_.endpoints,
                 .credentials = access_.credentials,
                 .try_timeout = options.try_timeout}) {}

  // Has a request answered that may be repeated. `persistent`: until the time is over, not only
  // once at each endpoint. `call` is (const Connection&, ClientContext*, const Request&, Response*)
  // -> grpc::Status.
  template <typename Response, typename Request, typename Call>
  Result<Reply<Response>> Read(const Request& request, std::optional<Duration> timeout,
                               bool persistent, Call call) {
    Reply<Response> reply;
    auto answered =
        caller_.Run({.persistent = persistent, .timeout = timeout.value_or(timeout_)},
                    [&](const Connection& at, grpc::ClientContext& context, const RequestId&) {
                      return call(at, &context, request, &reply.response);
                    });
    if (!answered.ok()) return answered.error();
    reply.answered = *std::move(answered);
    return reply;
  }

  // As Read(), for the calls that a node also answers while it waits for a cluster, such as one
  // with a new disk. That answer counts only if no endpoint has another one.
  template <typename Response, typename Call, typename IsFounded>
  Result<Reply<Response>> Inquire(std::optional<Duration> timeout, Call call,
                                  IsFounded is_founded) {
    Response response;
    std::optional<Reply<Response>> unfounded;
    const auto is_unfounded = [&](const Caller::Answered& answered) {
      if (is_founded(response)) return false;
      if (!unfounded) unfounded = {response, answered};
      return true;
    };
    auto answered =
        caller_.Run({.timeout = timeout.value_or(timeout_), .is_unfounded = is_unfounded},
                    [&](const Connection& at, grpc::ClientContext& context, const RequestId&) {
                      return call(at, &context, &response);
                    });
    if (answered.ok()) return Reply<Response>{std::move(response), *std::move(answered)};
    if (unfounded) return *std::move(unfounded);
    return answered.error();
  }

  // As Read(); `request` is sent under a request id. `key` decides the partition.
  template <typename Response, typename Request, typename Call>
  Result<Reply<Response>> Write(std::string_view key, Request& request,
                                const RepeatOptions& options, Call call,
                                const std::stop_token& stop = {}) {
    Reply<Response> reply;
    auto answered =
        caller_.Run({.writes = true,
                     .persistent = true,
                     .timeout = options.timeout.value_or(timeout_),
                     .key = key,
                     .request_id = options.request_id,
                     .stop = stop},
                    [&](const Connection& at, grpc::ClientContext& context, const RequestId& id) {
                      request.mutable_request_id()->set_client(id.client);
                      request.mutable_request_id()->set_sequence(id.sequence);
                      request.mutable_request_id()->set_done_below(id.done_below);
                      request.mutable_request_id()->set_base(id.base);
                      return call(at, &context, request, &reply.response);
                    });
    if (!answered.ok()) return answered.error();
    reply.answered = *std::move(answered);
    const Version version = reply.response.version();
    caller_.Learn(PartitionId{reply.response.served().partition()}, version);
    return reply;
  }

  // The call Write, or the error that `request` is. `stop` cancels it.
  Result<Reply<v1::WriteResponse>> WriteKey(Result<v1::WriteRequest> request,
                                            const WriteOptions& options,
                                            const std::stop_token& stop = {});

  // As Client::Scan(). `stop` cancels it.
  Result<ScanPage> Scan(const KeyRange& range, const ScanOptions& options,
                        const std::stop_token& stop = {});

  // The call ReadPartition. `stop` cancels it.
  Result<Reply<v1::ReadPartitionResponse>> ReadPartition(const v1::ReadPartitionRequest& request,
                                                         std::optional<Duration> timeout,
                                                         const std::stop_token& stop);

  // To the same cluster. The first call opens it.
  Pipeline& pipeline();

  [[nodiscard]] Duration timeout() const { return timeout_; }

  void Learn(const Ring& ring) { caller_.Learn(ring); }

 private:
  const Duration timeout_;
  const Duration try_timeout_;
  const Access access_;
  Caller caller_;
  std::once_flag pipeline_opened_;
  std::optional<Pipeline> pipeline_;
};

}  // namespace kvd::client
