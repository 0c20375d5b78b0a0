#include "client/client.h"

#include <grpcpp/client_context.h>

#include <utility>

#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/engine/core.h"
#include "client/scan.h"

namespace kvd::client {

Client::Client(std::shared_ptr<Core> core) : core_(std::move(core)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<Client> Client::Open(const Options& options) {
  auto core = Core::Open(options);
  if (!core.ok()) return core.error();
  return Client(*std::move(core));
}

Client Client::With(const std::optional<Uuid>& cluster_id,
                    const std::optional<LearnedNodes>& learned) const {
  return Client(core_->With(cluster_id, learned));
}

Result<uint64_t> Client::Count(const KeyRange& range, ReadOptions options) const {
  auto walk = PartitionWalk::Open(
      *this, range,
      {.timeout = options.timeout, .consistency = options.consistency, .want = Want::kCount});
  if (!walk.ok()) return walk.error();
  uint64_t count = 0;
  while (true) {
    const auto page = walk->NextPage();
    if (!page.ok()) return page.error();
    if (!*page) return count;
    count += (*page)->count;
  }
}

Result<Ring> Client::GetRing(CallOptions options) const {
  auto reply = core_->Call(&v1::Cluster::Stub::GetRing, {}, {.timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  const std::string& endpoint = reply->answered.endpoint;
  auto ring = FromProto(reply->response);
  if (!ring) return Nonsense("a ring", endpoint);
  core_->Learn(*ring);
  ring->endpoint = endpoint;
  return *std::move(ring);
}

Result<ClusterStatus> Client::GetStatus(CallOptions options) const {
  auto reply = core_->Inquire(&v1::Cluster::Stub::GetStatus, options.timeout,
                              [](const auto& response) { return response.epoch() != 0; });
  if (!reply.ok()) return reply.error();
  ClusterStatus status = FromProto(reply->response);
  status.endpoint = reply->answered.endpoint;
  return status;
}

Result<PingAnswer> Client::Ping(CallOptions options) const {
  auto reply = core_->Inquire(&v1::Cluster::Stub::Ping, options.timeout,
                              [](const auto& response) { return !response.cluster_id().empty(); });
  if (!reply.ok()) return reply.error();
  PingAnswer answer = FromProto(reply->response);
  answer.endpoint = reply->answered.endpoint;
  answer.took = reply->answered.took;
  return answer;
}

}  // namespace kvd::client
