// Converts between kvd's own types and protocol buffers. Messages from the network are checked here
// for their shape (lengths, presence); the node checks their meaning.
//
// Pure. Threading: no shared state.
#pragma once

#include <grpcpp/support/status.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "common/clock.h"
#include "common/refusal.h"
#include "google/rpc/status.pb.h"
#include "kvd/peer/v1/peer.pb.h"
#include "kvd/v1/admin.pb.h"
#include "kvd/v1/cluster.pb.h"
#include "kvd/v1/kv.pb.h"
#include "server/node/core/messages.h"
#include "server/node/core/view.h"
#include "server/security/rules.h"
#include "server/topology/messages.h"

namespace kvd::rpc {

namespace pb = ::kvd::v1;
namespace peer_pb = ::kvd::peer::v1;

// Truncates to whole milliseconds. A negative duration becomes 0.
inline uint64_t ToMilliseconds(Duration duration) {
  return static_cast<uint64_t>(std::max<int64_t>(Milliseconds(duration), 0));
}

// Converts `ms` to a duration of at most a year, so that a peer's bogus value cannot overflow.
inline Duration FromMilliseconds(uint64_t ms) {
  constexpr uint64_t kYear = 365ULL * 24 * 3600 * 1000;
  return std::chrono::milliseconds(std::min(ms, kYear));
}

using node::BadRequest;

// Refuses a field whose value may be of a later release.
[[nodiscard]] inline Refusal UnknownToNode(std::string_view field, std::string message) {
  Refusal refusal = BadRequest(field, std::move(message));
  refusal.metadata[kUnknownToNode] = "true";
  return refusal;
}

// Converts a refusal for clients: a status code for generic retry policies, and a google.rpc.Status
// in the details, with ErrorInfo and, if retry_after is set, RetryInfo.
[[nodiscard]] grpc::Status ToGrpc(const Refusal& refusal);
[[nodiscard]] google::rpc::Status ToProto(const Refusal& refusal);

// Converts a status to a refusal, whose reason is kInternal if the status has no ErrorInfo of kvd.
[[nodiscard]] Refusal FromProto(const google::rpc::Status& status);

// nullopt: the message is malformed and must be dropped.
[[nodiscard]] std::optional<topology::HelloRequest> FromProto(const peer_pb::HelloRequest& in);
[[nodiscard]] std::optional<topology::HelloResponse> FromProto(const peer_pb::HelloResponse& in);
// Converts a frame, moving its payloads out of `in`. nullopt: the frame is malformed.
[[nodiscard]] std::optional<node::Frame> Take(peer_pb::Frame& in);

[[nodiscard]] peer_pb::HelloRequest ToProto(const topology::HelloRequest& request);
[[nodiscard]] peer_pb::HelloResponse ToProto(const topology::HelloResponse& response);

// REQUIRES: `out` is empty.
void Write(node::Frame&& frame, peer_pb::Frame& out);

// The result of parsing a request: an operation, or a BAD_REQUEST refusal if the request is
// invalid. The functions below move keys and values out of `in`.
using Asked = std::variant<node::Operation, Refusal>;
[[nodiscard]] Asked FromProto(pb::GetRequest& in);
[[nodiscard]] Asked FromProto(pb::ScanRequest& in);
[[nodiscard]] Asked FromProto(pb::ReadPartitionRequest& in);
[[nodiscard]] Asked FromProto(pb::ReadPartsRequest& in);
[[nodiscard]] Asked FromProto(pb::PutRequest& in);
[[nodiscard]] Asked FromProto(pb::DeleteRequest& in);
[[nodiscard]] Asked FromProto(pb::IncrementRequest& in);
[[nodiscard]] Asked FromProto(pb::WriteRequest& in);
[[nodiscard]] Asked FromProto(pb::BatchRequest& in);
[[nodiscard]] Asked FromProto(pb::TransactRequest& in);
[[nodiscard]] Asked FromProto(pb::ReadRequest& in);
[[nodiscard]] Asked FromProto(pb::ReadEventsRequest& in);
[[nodiscard]] Asked FromProto(pb::TrimEventsRequest& in);
[[nodiscard]] Asked FromProto(pb::CutRequest& in);
[[nodiscard]] Asked FromProto(pb::SnapshotRequest& in);
[[nodiscard]] Asked FromProto(pb::PipelineRequest::Operation& in);
[[nodiscard]] Asked FromProto(pb::AbortJobRequest& in);
[[nodiscard]] Asked FromProto(pb::ListJobsRequest& in);
[[nodiscard]] Asked FromProto(pb::ListGroupsRequest& in);
[[nodiscard]] Asked FromProto(pb::VerifyPartitionRequest& in);
[[nodiscard]] Asked FromProto(pb::ClaimCopyRequest& in);
[[nodiscard]] Asked FromProto(pb::ListCopyClaimsRequest& in);
[[nodiscard]] Asked FromProto(pb::SetStandbyRequest& in);
[[nodiscard]] Asked FromProto(pb::StandbyProgressRequest& in);
[[nodiscard]] Asked FromProto(pb::SetAccessRequest& in);
[[nodiscard]] Asked FromProto(pb::SetMaintenanceRequest& in);
[[nodiscard]] Asked FromProto(pb::SetPreferenceRequest& in);
[[nodiscard]] Asked PlanFromProto(pb::ChangeRequest& in);
[[nodiscard]] Asked StartFromProto(pb::ChangeRequest& in);

// Fill a response. REQUIRES: `answer` is not a refusal, and is of the kind that `out` represents.
void ToProto(node::Answer answer, pb::GetResponse& out);
void ToProto(node::Answer answer, pb::ScanResponse& out);
void ToProto(node::Answer answer, pb::ReadPartitionResponse& out);
void ToProto(node::Answer answer, pb::ReadPartsResponse& out);
void ToProto(node::Answer answer, pb::PutResponse& out);
void ToProto(node::Answer answer, pb::DeleteResponse& out);
void ToProto(node::Answer answer, pb::IncrementResponse& out);
void ToProto(node::Answer answer, pb::WriteResponse& out);
void ToProto(node::Answer answer, pb::BatchResponse& out);
void ToProto(node::Answer answer, pb::TransactResponse& out);
void ToProto(node::Answer answer, pb::ReadResponse& out);
void ToProto(node::Answer answer, pb::ReadEventsResponse& out);
void ToProto(node::Answer answer, pb::TrimEventsResponse& out);
void ToProto(node::Answer answer, pb::CutResponse& out);
void ToProto(node::Answer answer, pb::SnapshotResponse& out);
void ToProto(node::Answer answer, pb::PlanResponse& out);
void ToProto(node::Answer answer, pb::JobResponse& out);
void ToProto(node::Answer answer, pb::ListJobsResponse& out);
void ToProto(node::Answer answer, pb::ListGroupsResponse& out);
void ToProto(node::Answer answer, pb::VerifyPartitionResponse& out);
void ToProto(node::Answer answer, pb::ClaimCopyResponse& out);
void ToProto(node::Answer answer, pb::ListCopyClaimsResponse& out);
void ToProto(node::Answer answer, pb::SetStandbyResponse& out);
void ToProto(node::Answer answer, pb::StandbyProgressResponse& out);
void ToProto(node::Answer answer, pb::SetAccessResponse& out);
void ToProto(node::Answer answer, pb::SetMaintenanceResponse& out);
void ToProto(node::Answer answer, pb::SetPreferenceResponse& out);
void ToProto(const security::Rules& rules, pb::GetAccessResponse& out);

// Converts the result or refusal of a pipeline operation of the kind `asked`.
void ToProto(node::Answer answer, pb::PipelineRequest::Operation::RequestCase asked,
             pb::PipelineResponse::Answer& out);

void ToProto(const node::ClusterView& view, pb::GetStatusResponse& out);
void ToProto(const node::RingView& view, pb::GetRingResponse& out);

}  // namespace kvd::rpc
