#include "client/engine/core.h"

#include <fmt/format.h>

#include "client/codec/requests.h"
#include "client/codec/translate.h"
#include "client/engine/pipeline_core.h"
#include "config/host_port.h"

namespace kvd::client {
namespace {

Result<std::vector<Endpoint>> ParseEndpoints(const Options& options) {
  std::vector<Endpoint> endpoints;
  for (const std::string& text : options.endpoints) {
    const auto at = config::HostPort::Parse(text);
    if (!at.ok()) return BadRequest("endpoint " + Message(at.status()));
    if (at->port == 0)
      return BadRequest(fmt::format("endpoint {}: port 0 cannot be dialled", text));
    if (!options.tls && !options.insecure && !at->is_loopback()) {
      return BadRequest(fmt::format(
          "{} is not a loopback address, and without TLS keys and values can be read on "
          "the way; give a CA (--cacert), or allow plaintext (--insecure)",
          text));
    }
    endpoints.push_back({.name = text, .at = *at});
  }
  if (endpoints.empty()) return BadRequest("no endpoint given");
  return endpoints;
}

}  // namespace

Result<Access> Access::From(const Options& options) {
  auto endpoints = ParseEndpoints(options);
  if (!endpoints.ok()) return endpoints.error();
  auto credentials = Credentials::Open(options.tls);
  if (!credentials.ok()) return credentials.error();
  return Access{.endpoints = *std::move(endpoints),
                .credentials = *std::move(credentials),
                .insecure = options.insecure};
}

Result<std::shared_ptr<Core>> Core::Open(const Options& options) {
  auto access = Access::From(options);
  if (!access.ok()) return access.error();
  return std::make_shared<Core>(*std::move(access), options);
}

Result<Reply<v1::WriteResponse>> Core::WriteKey(Result<v1::WriteRequest> request,
                                                const WriteOptions& options,
                                                const std::stop_token& stop) {
  if (!request.ok()) return request.error();
  const auto call = [](auto& at, auto* context, const auto& sent, auto* response) {
    return at.kv->Write(context, sent, response);
  };
  auto reply = Write<v1::WriteResponse>(request->key(), *request,
                                        {options.timeout, options.request_id}, call, stop);
  if (!reply.ok()) return ExplainUnimplemented(reply.error());
  return reply;
}

Result<ScanPage> Core::Scan(const KeyRange& range, const ScanOptions& options,
                            const std::stop_token& stop) {
  const auto request = MakeScan(range, options);
  if (!request.ok()) return request.error();
  v1::ScanResponse response;
  const auto answered =
      caller_.Run({.persistent = true,
                   .timeout = options.timeout.value_or(timeout_),
                   .scans = true,
                   .stop = stop},
                  [&](const Connection& at, grpc::ClientContext& context, const RequestId&) {
                    return at.kv->Scan(&context, *request, &response);
                  });
  if (!answered.ok()) return ExplainUnimplemented(answered.error());
  // A token that does not move would make a scan endless.
  if (!options.after.empty() && response.next() == options.after) {
    return Nonsense("a page", answered->endpoint);
  }
  return ToPage(std::move(response), answered->endpoint);
}

Result<Reply<v1::ReadPartitionResponse>> Core::ReadPartition(
    const v1::ReadPartitionRequest& request, std::optional<Duration> timeout,
    const std::stop_token& stop) {
  Reply<v1::ReadPartitionResponse> reply;
  auto answered = caller_.Run(
      {.persistent = true, .timeout = timeout.value_or(timeout_), .scans = true, .stop = stop},
      [&](const Connection& at, grpc::ClientContext& context, const RequestId&) {
        return at.kv->ReadPartition(&context, request, &reply.response);
      });
  if (!answered.ok()) return ExplainUnimplemented(answered.error());
  reply.answered = *std::move(answered);
  return reply;
}

Pipeline& Core::pipeline() {
  std::call_once(pipeline_opened_, [this] {
    const PipelineCore::Settings settings{.timeout = timeout_,
                                          .try_timeout = try_timeout_,
                                          .max_underway = PipelineOptions().max_underway};
    pipeline_ = Pipeline(std::make_unique<PipelineCore>(access_, settings));
  });
  return *pipeline_;
}

}  // namespace kvd::client
