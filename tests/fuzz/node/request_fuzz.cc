// Whatever a client may ask. The first byte of the input chooses the call, the rest is the request:
// the operations of a pipeline, which are those of all calls on data, a snapshot, or an
// operator's.
//
// What must hold: no crash; everything is answered, with what fits the question and the library of
// clients understands; and the node still serves.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "client/codec/from_proto.h"
#include "common/bytes.h"
#include "common/check.h"
#include "common/compat.h"
#include "common/hash.h"
#include "kvd/v1/admin.pb.h"
#include "kvd/v1/kv.pb.h"
#include "server/rpc/codec/convert.h"
#include "tests/unit/server/node/world.h"
#include "tests/unit/server/rpc/why_refused.h"

namespace kvd::rpc {
namespace {

using node::kN1;

// More would only be more of the same.
constexpr int kMostOperations = 16;

template <typename Message>
bool Parse(std::string_view bytes, Message& message) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

// A cluster of one node: it decides everything itself.
class Asker {
 public:
  node::Answer Ask(Asked asked, std::optional<Duration> budget = {}) {
    node::Answer refused;
    if (auto refusal = WhyRefused(asked)) {
      refused.result = std::move(*refusal);
      return refused;
    }
    const node::CallId call = world_.Call(kN1, std::get<node::Operation>(std::move(asked)), budget);
    (void)world_.Await(call);
    return *world_.AnswerTo(call);
  }

  void RequireAlive() {
    KVD_CHECK_OP(==, world_.InTime(world_.Put(kN1, "alive", "yes")).substr(0, 7), "written");
  }

 private:
  node::World world_{{.nodes = 1, .partitions = 16, .reconciles = true}};
};

void TryOperations(std::string_view bytes) {
  pb::PipelineRequest request;
  if (!Parse(bytes, request)) return;
  Asker asker;
  const int count = std::min(request.operations_size(), kMostOperations);
  for (int i = 0; i < count; ++i) {
    pb::PipelineRequest::Operation& operation = *request.mutable_operations(i);
    std::optional<Duration> budget;
    if (operation.timeout_ms() > 0) budget = std::chrono::milliseconds(operation.timeout_ms());
    pb::PipelineResponse::Answer answer;
    ToProto(asker.Ask(FromProto(operation), budget), operation.request_case(), answer);
    KVD_CHECK(answer.result_case() != pb::PipelineResponse::Answer::RESULT_NOT_SET, "an answer");
  }
  asker.RequireAlive();
}

// The bytes are a request, and then the fields of a token and of a stamp. These get their checksum,
// which a fuzzer would not find.
void TryRanges(std::string_view bytes) {
  Asker asker;
  pb::SnapshotRequest snapshot;
  if (Parse(bytes, snapshot)) (void)asker.Ask(FromProto(snapshot));
  const std::string sealed = ByteWriter().Raw(bytes).U32(Checksum32(bytes)).Take();
  pb::SnapshotRequest release;
  release.set_release(sealed);
  (void)asker.Ask(FromProto(release));
  pb::ScanRequest scan;
  scan.set_snapshot(sealed);
  (void)asker.Ask(FromProto(scan));
  pb::TransactRequest check;
  check.add_items()->mutable_range()->set_unchanged(sealed);
  (void)asker.Ask(FromProto(check));
  asker.RequireAlive();
}

// `ask` makes an operation of the request, Response is what answers it.
template <typename Request, typename Response, typename Ask>
void TryAdmin(std::string_view bytes, Ask ask) {
  Request request;
  if (!Parse(bytes, request)) return;
  Asker asker;
  node::Answer answer = asker.Ask(ask(request));
  if (!std::holds_alternative<Refusal>(answer.result)) {
    Response response;
    ToProto(std::move(answer), response);
    if constexpr (!std::is_same_v<Response, pb::ListGroupsResponse> &&
                  !std::is_same_v<Response, pb::ClaimCopyResponse>) {
      KVD_CHECK(client::FromProto(response).has_value(), response.ShortDebugString());
    }
  }
  asker.RequireAlive();
}

void Try(uint8_t choice, std::string_view bytes) {
  const auto read = [](auto& request) { return FromProto(request); };
  switch (choice % 9) {
    case 0:
      return TryOperations(bytes);
    case 1:
      return TryAdmin<pb::ChangeRequest, pb::PlanResponse>(bytes, &PlanFromProto);
    case 2:
      return TryAdmin<pb::ChangeRequest, pb::JobResponse>(bytes, &StartFromProto);
    case 3:
      return TryAdmin<pb::AbortJobRequest, pb::JobResponse>(bytes, read);
    case 4:
      return TryAdmin<pb::ListJobsRequest, pb::ListJobsResponse>(bytes, read);
    case 5:
      return TryAdmin<pb::ListGroupsRequest, pb::ListGroupsResponse>(bytes, read);
    case 6:
      return TryAdmin<pb::ClaimCopyRequest, pb::ClaimCopyResponse>(bytes, read);
    case 8:
      return TryRanges(bytes);
    default:
      return TryAdmin<pb::ListCopyClaimsRequest, pb::ListCopyClaimsResponse>(bytes, read);
  }
}

}  // namespace
}  // namespace kvd::rpc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // Protobuf reports bad UTF-8.
  kvd::compat::ForwardLibraryLogs([](const kvd::compat::LibraryLine&) {});
  if (size == 0) return 0;
  kvd::rpc::Try(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
