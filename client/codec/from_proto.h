// Converts protocol messages to the library's types. Invalid content (a partition count that is not
// a power of two, an index out of range, a transfer without a target) is rejected here, so that
// later code can trust the values. Enum values that only newer nodes send become kUnknown.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <vector>

#include "client/answers.h"
#include "client/change.h"
#include "client/verification.h"
#include "common/copy_claim.h"

namespace kvd::v1 {
class GetRingResponse;
class GetStatusResponse;
class JobResponse;
class ListCopyClaimsResponse;
class ListGroupsResponse;
class ListJobsResponse;
class PingResponse;
class PlanResponse;
class Served;
class VerifyPartitionResponse;
}  // namespace kvd::v1

namespace kvd::client {

[[nodiscard]] Served FromProto(const v1::Served& served);
[[nodiscard]] ClusterStatus FromProto(const v1::GetStatusResponse& response);
[[nodiscard]] PingAnswer FromProto(const v1::PingResponse& response);

// These conversions return nullopt if the message contradicts itself.
[[nodiscard]] std::optional<Ring> FromProto(const v1::GetRingResponse& response);
[[nodiscard]] std::optional<Plan> FromProto(const v1::PlanResponse& response);
[[nodiscard]] std::optional<Job> FromProto(const v1::JobResponse& response);
[[nodiscard]] std::optional<std::vector<Job>> FromProto(const v1::ListJobsResponse& response);
[[nodiscard]] std::vector<Group> FromProto(const v1::ListGroupsResponse& response);
[[nodiscard]] std::optional<std::vector<CopyClaim>> FromProto(
    const v1::ListCopyClaimsResponse& response);
[[nodiscard]] std::optional<Verification> FromProto(const v1::VerifyPartitionResponse& response);

}  // namespace kvd::client
