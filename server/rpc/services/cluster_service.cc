#include "server/rpc/services/cluster_service.h"

#include <fmt/format.h>

#include <optional>
#include <type_traits>

#include "common/release.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/transport/unary_call.h"
#include "server/runtime/collect_view.h"

namespace kvd::rpc {
namespace {

grpc::Status Fill(const runtime::CollectedView& seen, pb::PingResponse& response) {
  const node::ClusterView& view = seen.cluster;
  response.set_cluster(view.cluster);
  response.set_node(view.self.name);
  if (!view.cluster_id.is_nil()) response.set_cluster_id(view.cluster_id.ToBytes());
  response.set_node_uuid(view.self.uuid.ToBytes());
  response.set_version(ReleaseVersion());
  response.set_feature_level(view.feature_level);
  response.set_base(view.base);
  return grpc::Status::OK;
}

grpc::Status Fill(const runtime::CollectedView& seen, pb::GetStatusResponse& response) {
  ToProto(seen.cluster, response);
  return grpc::Status::OK;
}

grpc::Status Fill(const runtime::CollectedView& seen, pb::GetRingResponse& response) {
  if (seen.ring) {
    ToProto(*seen.ring, response);
    return grpc::Status::OK;
  }
  const node::ClusterView& view = seen.cluster;
  return ToGrpc({.reason = Reason::kNodeJoining,
                 .message = fmt::format("{} has no ring yet: {}", view.self.name, view.waiting_for),
                 .metadata = {{"node", view.self.name}}});
}

void AddTraffic(const gateway::RequestMetrics& metrics, pb::GetStatusResponse& response) {
  const Durations reads = metrics.reads();
  const Durations writes = metrics.writes();
  response.mutable_traffic()->mutable_reads()->Add(reads.counts.begin(), reads.counts.end());
  response.mutable_traffic()->mutable_writes()->Add(writes.counts.begin(), writes.counts.end());
}

// The node knows only that a peer fell silent. The link knows why it does not open now.
void AddLinkFailures(const Links& links, node::ClusterView& view) {
  for (node::NodeView& each : view.nodes) {
    if (each.silent_reason.empty()) continue;
    const std::string_view failure = links.FailureOf(each.card.uuid);
    if (!failure.empty()) each.silent_reason = failure;
  }
}

grpc::Status Unheard() {
  return ToGrpc({.reason = Reason::kOverloaded,
                 .message = "too many requests are queued at the node asked, or it is stopping",
                 .retry_after = std::chrono::milliseconds(50)});
}

}  // namespace

template <typename Request, typename Response>
void ClusterService::StartQuestion(const char* method) {
  using Call = PlainCall<pb::Cluster, Request, Response>;
  Call::Serve({service_, method, port_.loop}, [this](Call& call) {
    constexpr bool kWithRing = std::is_same_v<Response, pb::GetRingResponse>;
    // Any client with a certificate may ping. The other calls need at least one permission.
    if constexpr (!std::is_same_v<Response, pb::PingResponse>) {
      const auto refusal =
          port_.gateway.Admit(port_.CallerOf(call.context()),
                              {kWithRing ? "look at the ring" : "look at the status", {}});
      if (refusal) return call.Finish(ToGrpc(*refusal));
    }
    if constexpr (std::is_same_v<Response, pb::GetStatusResponse>) {
      AddTraffic(port_.gateway.metrics(), call.response());
      if (call.request().check_paths()) {
        runtime_.TryPost(node::kFirstShard,
                         [](node::Node& node, Instant now) { node.CheckPaths(now); });
      }
    }
    const auto answer = [this, &call](std::optional<runtime::CollectedView> seen) {
      if (seen) AddLinkFailures(links_, seen->cluster);
      call.Finish(seen ? Fill(*seen, call.response()) : Unheard());
    };
    runtime::CollectView(runtime_, kWithRing, answer);
  });
}

void ClusterService::Start() {
  StartQuestion<pb::PingRequest, pb::PingResponse>("Ping");
  StartQuestion<pb::GetStatusRequest, pb::GetStatusResponse>("GetStatus");
  StartQuestion<pb::GetRingRequest, pb::GetRingResponse>("GetRing");
}

}  // namespace kvd::rpc
