// Converts the scan messages of clients, and the partial scans that nodes forward to each other.

#include <optional>
#include <utility>
#include <variant>

#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/convert_frame.h"

namespace kvd::rpc {
namespace {

using ProtoScanEntries = google::protobuf::RepeatedPtrField<pb::ScanResponse::Entry>;

std::optional<node::ScanWant> WantFromProto(pb::ScanRequest::Want want) {
  switch (want) {
    case pb::ScanRequest::WANT_KEYS:
      return node::ScanWant::kKeys;
    case pb::ScanRequest::WANT_HEADS:
      return node::ScanWant::kHeads;
    case pb::ScanRequest::WANT_UNSPECIFIED:
    case pb::ScanRequest::WANT_VALUES:
      return node::ScanWant::kValues;
    case pb::ScanRequest::WANT_COUNT:
      return node::ScanWant::kCount;
    default:
      return std::nullopt;
  }
}

pb::ScanRequest::Want WantToProto(node::ScanWant want) {
  switch (want) {
    case node::ScanWant::kKeys:
      return pb::ScanRequest::WANT_KEYS;
    case node::ScanWant::kHeads:
      return pb::ScanRequest::WANT_HEADS;
    case node::ScanWant::kValues:
      return pb::ScanRequest::WANT_VALUES;
    case node::ScanWant::kCount:
      return pb::ScanRequest::WANT_COUNT;
  }
  return pb::ScanRequest::WANT_UNSPECIFIED;
}

Direction DirectionFromProto(bool reverse) {
  return reverse ? Direction::kReverse : Direction::kForward;
}

void MoveScanEntries(node::ScanPage& page, ProtoScanEntries& out) {
  out.Reserve(static_cast<int>(page.entries.size()));
  for (node::ScanEntry& entry : page.entries) {
    pb::ScanResponse::Entry& written = *out.Add();
    written.set_key(std::move(entry.key));
    if (!entry.value.empty()) written.set_value(std::move(entry.value));
    written.set_version(entry.version);
    written.set_value_bytes(entry.value_bytes);
    if (entry.value_hash) written.set_value_hash(*entry.value_hash);
    if (entry.expires_at != 0) written.set_expires_at_ms(entry.expires_at);
    if (entry.expires_in_ms != 0) written.set_expires_in_ms(entry.expires_in_ms);
  }
}

Asked AskedScan(const node::ScanRequest& request) {
  return std::visit([](auto made) { return Asked(std::move(made)); }, node::MakeScan(request));
}

}  // namespace

Asked FromProto(pb::ScanRequest& in) {
  if (!pb::Consistency_IsValid(in.consistency())) {
    return UnknownToNode("consistency", "consistency is of a later version than this node");
  }
  const auto want = WantFromProto(in.want());
  if (!want) return UnknownToNode("want", "want is of a later version than this node");
  node::ScanRequest request{.prefix = std::move(*in.mutable_prefix()),
                            .start = std::move(*in.mutable_start()),
                            .end = std::move(*in.mutable_end()),
                            .after = std::move(*in.mutable_after()),
                            .limit = in.limit(),
                            .max_bytes = in.max_bytes(),
                            .want = *want,
                            .direction = DirectionFromProto(in.reverse()),
                            .stale = in.consistency() == pb::CONSISTENCY_STALE};
  if (in.has_partition()) request.partition = PartitionId{in.partition()};
  return AskedScan(request);
}

void ToProto(node::Answer answer, pb::ScanResponse& out) {
  auto& page = std::get<node::ScanPage>(answer.result);
  MoveScanEntries(page, *out.mutable_entries());
  out.set_count(page.count + page.entries.size());
  out.set_reverse(page.direction == Direction::kReverse);
  out.set_next(std::move(page.next));
}

Asked FromProto(pb::ReadPartitionRequest& in) {
  return AskedScan({.prefix = std::move(*in.mutable_prefix()),
                    .after = std::move(*in.mutable_after()),
                    .limit = node::kMaxScanLimit,
                    .max_bytes = in.max_bytes(),
                    .partition = PartitionId{in.partition()},
                    .snapshot = node::ScanSnapshot{.known = in.known()},
                    .cut = std::move(*in.mutable_cut())});
}

void ToProto(node::Answer answer, pb::ReadPartitionResponse& out) {
  auto& page = std::get<node::ScanPage>(answer.result);
  MoveScanEntries(page, *out.mutable_entries());
  out.set_index(page.index);
  out.set_has_transactions(page.has_transactions);
  out.set_next(std::move(page.next));
}

std::optional<node::ScanPart> ReadScan(const peer_pb::ScanPart& in) {
  const auto want = WantFromProto(in.want());
  if (!want) return std::nullopt;
  node::ScanPart part{.query = {.range = {in.start(), in.end()},
                                .limit = in.limit(),
                                .max_bytes = in.max_bytes(),
                                .want = *want,
                                .direction = DirectionFromProto(in.reverse())},
                      .stale = in.stale()};
  for (const uint32_t number : in.partitions()) part.partitions.push_back(PartitionId{number});
  if (!in.has_snapshot()) return part;
  const auto& committed = in.snapshot().committed();
  part.query.snapshot = {.known = in.snapshot().known(),
                         .cut = in.snapshot().cut(),
                         .committed = {committed.begin(), committed.end()}};
  if (in.snapshot().has_index()) part.query.snapshot->index = in.snapshot().index();
  return part;
}

void WriteScan(const node::ScanPart& in, peer_pb::ScanPart& out) {
  out.set_start(in.query.range.start);
  out.set_end(in.query.range.end);
  out.set_limit(in.query.limit);
  out.set_max_bytes(in.query.max_bytes);
  out.set_want(WantToProto(in.query.want));
  out.set_reverse(in.query.direction == Direction::kReverse);
  out.set_stale(in.stale);
  for (const PartitionId each : in.partitions) out.add_partitions(each.value);
  const auto& snapshot = in.query.snapshot;
  if (!snapshot) return;
  out.mutable_snapshot()->set_known(snapshot->known);
  out.mutable_snapshot()->set_cut(snapshot->cut);
  for (const Index vote : snapshot->committed) out.mutable_snapshot()->add_committed(vote);
  if (snapshot->index) out.mutable_snapshot()->set_index(*snapshot->index);
}

node::ScanPage ReadScan(peer_pb::ScanPage& in) {
  node::ScanPage page{.count = in.count(),
                      .next = in.next(),
                      .index = in.index(),
                      .has_transactions = in.has_transactions()};
  page.entries.reserve(static_cast<size_t>(in.entries_size()));
  for (pb::ScanResponse::Entry& entry : *in.mutable_entries()) {
    page.entries.push_back({.key = std::move(*entry.mutable_key()),
                            .value = std::move(*entry.mutable_value()),
                            .version = entry.version(),
                            .value_bytes = entry.value_bytes(),
                            .expires_at = entry.expires_at_ms(),
                            .expires_in_ms = entry.expires_in_ms()});
    if (entry.has_value_hash()) page.entries.back().value_hash = entry.value_hash();
  }
  for (const uint32_t number : in.partitions()) page.partitions.push_back(PartitionId{number});
  return page;
}

void WriteScan(node::ScanPage in, peer_pb::ScanPage& out) {
  MoveScanEntries(in, *out.mutable_entries());
  out.set_count(in.count);
  out.set_index(in.index);
  out.set_has_transactions(in.has_transactions);
  out.set_next(std::move(in.next));
  for (const PartitionId each : in.partitions) out.add_partitions(each.value);
}

}  // namespace kvd::rpc
