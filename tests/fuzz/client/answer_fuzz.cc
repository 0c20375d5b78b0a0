// Whatever a node, or who poses as one, may answer a client. The first byte of the input chooses
// the call, the rest is the answer.
//
// What must hold: no crash in the library, nor in what kvctl makes of it; text for people is UTF-8
// and moves no cursor; JSON is JSON.

#include <grpcpp/support/status.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <string_view>

#include "client/codec/decode.h"
#include "client/codec/from_proto.h"
#include "client/codec/translate.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/health/health.h"
#include "client/kvctl/jobs/progress.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/jobs/render_plan.h"
#include "client/kvctl/status/render_ring.h"
#include "client/kvctl/status/render_status.h"
#include "client/kvctl/status/render_top.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/check.h"
#include "common/compat.h"
#include "google/rpc/status.pb.h"
#include "kvd/v1/admin.pb.h"
#include "kvd/v1/cluster.pb.h"
#include "kvd/v1/kv.pb.h"

namespace kvd::kvctl {
namespace {

void RequireText(std::string_view text) {
  KVD_CHECK(IsUtf8(text), Quoted(text));
  const auto moves = [](char c) { return (c >= 0 && c < ' ' && c != '\n') || c == '\x7f'; };
  KVD_CHECK(std::ranges::none_of(text, moves), Quoted(text));
}

void RequireJson(const std::string& lines) {
  std::istringstream in(lines);
  for (std::string line; std::getline(in, line);) {
    KVD_CHECK(nlohmann::json::accept(line), Quoted(line));
  }
}

template <typename Message>
bool Parse(std::string_view bytes, Message& message) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

void TryError(const client::Error& error) {
  const Failure failure = FromError(error);
  RequireText(FailureText(failure, /*colour=*/false));
  RequireJson(FailureJson(failure));
}

void TryRefusal(std::string_view bytes) {
  for (const bool writes : {false, true}) {
    const client::SentCall call{.writes = writes, .endpoint = "n:1"};
    // gRPC hands over whatever text and details there were.
    TryError(client::Translate({grpc::StatusCode::UNAVAILABLE, std::string(bytes)}, call));
    TryError(
        client::Translate({grpc::StatusCode::INTERNAL, "no answer", std::string(bytes)}, call));
    google::rpc::Status refusal;
    if (Parse(bytes, refusal)) TryError(client::TranslateRefusal(refusal, call));
  }
}

void Examine(const Survey& found) {
  const auto findings = Diagnose(found);
  RequireText(RenderFindings(findings, /*colour=*/false));
  RequireJson(FindingsJson(findings));
}

// Looked at twice, a second apart.
void RequireTop(const Sample& now) {
  Sample before = now;
  before.at -= std::chrono::seconds(1);
  for (client::RingPartition& partition : before.ring.partitions) partition.base /= 2;
  RequireText(RenderTop(before, now, /*colour=*/false));
  RequireJson(TopJson(before, now));
}

void TryStatus(std::string_view bytes) {
  v1::GetStatusResponse response;
  if (!Parse(bytes, response)) return;
  const client::ClusterStatus status = client::FromProto(response);
  const Health health = CheckHealth({.status = status});
  for (const JobCount jobs : {JobCount(), JobCount(0), JobCount(~uint64_t{0})}) {
    RequireText(RenderStatus(status, health, jobs, /*colour=*/false));
    RequireJson(StatusJson(status, health, jobs));
  }
  RequireText(NodesTable(status, /*colour=*/false));
  RequireJson(NodesJson(status));
  RequireTop({.status = status, .ring = {}, .at = {}});
  Examine({.status = status});
}

void TryRing(std::string_view bytes) {
  v1::GetRingResponse response;
  if (!Parse(bytes, response)) return;
  const auto ring = client::FromProto(response);
  if (!ring) return;
  RequireText(RingPicture(*ring, /*colour=*/false));
  RequireText(RingTable(*ring, /*colour=*/false));
  RequireJson(RingJson(*ring));
  RequireText(KeyPlace(*ring, "key", /*colour=*/false));
  RequireJson(KeyPlaceJson(*ring, "key"));
  RequireTop({.status = {}, .ring = *ring, .at = {}});
  Examine({.status = {}, .ring = ring});
}

// The same groups, beside a ring that knows nothing of them.
void TryGroups(std::string_view bytes) {
  v1::ListGroupsResponse response;
  if (!Parse(bytes, response)) return;
  client::Ring ring;
  ring.nodes.emplace_back().name = "n1";
  ring.partitions.resize(4);
  for (client::RingPartition& partition : ring.partitions) partition.replicas = {0};
  const auto groups = client::FromProto(response);
  RequireText(RingPicture(ring, /*colour=*/false, groups));
  RequireJson(RingJson(ring, groups));
  if (groups.empty()) return;
  RequireText(KeyPlace(ring, "key", /*colour=*/false, groups.front()));
  RequireJson(KeyPlaceJson(ring, "key", groups.front()));
}

void TryPlan(std::string_view bytes) {
  v1::PlanResponse response;
  if (!Parse(bytes, response)) return;
  const auto plan = client::FromProto(response);
  if (!plan) return;
  for (const client::Change& change :
       {client::Change(client::Join{.node = "n4"}), client::Change(client::Leave{.node = "n1"}),
        client::Change(client::Replace{.node = "n1", .by = "n4"}),
        client::Change(client::Rebalance{})}) {
    RequireText(RenderPlan(change, *plan, "demo"));
    RequireJson(PlanJson(change, *plan));
  }
}

void TryJobs(std::string_view bytes) {
  v1::ListJobsResponse response;
  if (!Parse(bytes, response)) return;
  const auto jobs = client::FromProto(response);
  if (!jobs) return;
  RequireText(JobsTable(*jobs, /*colour=*/false));
  RequireJson(JobsJson(*jobs));
  JobTracker progress;
  Duration now{};
  for (const client::Job& job : *jobs) {
    (void)progress.OnPoll(job, now += std::chrono::seconds(1));
    RequireText(JobTitle(job));
    RequireText(JobLine(job));
    KVD_CHECK_OP(<=, PercentDone(job), uint64_t{100});
    for (const size_t columns : {size_t{0}, size_t{10}, size_t{80}}) {
      RequireText(ProgressBar(job, columns));
    }
  }
}

void TryPing(std::string_view bytes) {
  v1::PingResponse response;
  if (!Parse(bytes, response)) return;
  const Probe probe{.address = "n1:7400", .node = "n1", .answer = client::FromProto(response)};
  Examine({.status = {}, .endpoints = {probe}, .addresses = {probe}});
}

void TryEntry(std::string_view bytes) {
  v1::GetResponse response;
  if (!Parse(bytes, response)) return;
  const client::Served served = client::FromProto(response.served());
  const EntryView view{.key = response.value(),
                       .value = response.value(),
                       .version = response.version(),
                       .stale_by = std::nullopt,
                       .served = served};
  RequireText(RenderMeta(view, Format::kHex));  // As text a value is shown as it is.
  RequireJson(EntryJson(view));
}

void TryPage(std::string_view bytes) {
  v1::PipelineResponse::Answer message;
  if (!Parse(bytes, *message.mutable_scan())) return;
  const auto page = client::Decode<client::ScanPage>(
      *client::Op::Scan({}, {}), client::Response{message, "n:1"}, /*accepts_parts=*/true);
  if (!page.ok()) return TryError(page.error());
  KVD_CHECK(std::ranges::is_sorted(page->entries, {}, &client::ScanEntry::key), Quoted(bytes));
  for (const client::ScanEntry& entry : page->entries) {
    KVD_CHECK(!entry.expires || Duration(entry.expires->in) >= Duration::zero(), Quoted(bytes));
  }
}

void TryWrite(std::string_view bytes) {
  v1::PipelineResponse::Answer message;
  if (!Parse(bytes, *message.mutable_write())) return;
  const auto answer = client::Decode<client::TouchAnswer>(
      *client::Op::Touch("k", {}), client::Response{message, "n:1"}, /*accepts_parts=*/true);
  KVD_CHECK(answer->version.has_value() == message.write().written(), Quoted(bytes));
}

// A page that the library accepts continues the reader's position without a gap.
void TryEvents(std::string_view bytes) {
  constexpr uint64_t kAfter = 6;
  v1::PipelineResponse::Answer message;
  if (!Parse(bytes, *message.mutable_read_events())) return;
  const auto page = client::Decode<client::EventPage>(
      *client::Op::ReadEvents("{log}", kAfter, /*limit=*/10, /*max_bytes=*/1000, {}),
      client::Response{message, "n:1"}, /*accepts_parts=*/true);
  if (!page.ok()) return TryError(page.error());
  uint64_t position = kAfter;
  for (const client::Event& event : page->events) {
    KVD_CHECK(event.position == ++position, Quoted(bytes));
  }
  KVD_CHECK(position <= page->last, Quoted(bytes));
}

void Try(uint8_t choice, std::string_view bytes) {
  switch (choice % 11) {
    case 0:
      return TryRefusal(bytes);
    case 1:
      return TryStatus(bytes);
    case 2:
      return TryRing(bytes);
    case 3:
      return TryPlan(bytes);
    case 4:
      return TryJobs(bytes);
    case 5:
      return TryGroups(bytes);
    case 6:
      return TryPing(bytes);
    case 7:
      return TryEntry(bytes);
    case 8:
      return TryPage(bytes);
    case 10:
      return TryEvents(bytes);
    default:
      return TryWrite(bytes);
  }
}

}  // namespace
}  // namespace kvd::kvctl

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // Protobuf reports bad UTF-8.
  kvd::compat::ForwardLibraryLogs([](const kvd::compat::LibraryLine&) {});
  if (size == 0) return 0;
  kvd::kvctl::Try(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
