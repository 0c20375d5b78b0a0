// Converts the scan messages of clients, and the partial scans that nodes forward to each other.

#include <optional>
#include <utility>
#include <variant>

#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/convert_frame.h"
#include "server/rpc/codec/convert_parts.h"

namespace kvd::rpc {
namespace {

using ProtoScanEntries = google::protobuf::RepeatedPtrField<pb::ScanResponse::Entry>;

constexpr pb::ScanRequest::Want WantToProto(node::ScanWant want) {
  return static_cast<pb::ScanRequest::Want>(static_cast<int>(want) + pb::ScanRequest::WANT_KEYS);
}
static_assert(WantToProto(node::ScanWant::kCount) == pb::ScanRequest::Want_MAX);

std::optional<node::ScanWant> WantFromProto(pb::ScanRequest::Want want) {
  if (!pb::ScanRequest::Want_IsValid(want)) return std::nullopt;
  if (want == pb::ScanRequest::WANT_UNSPECIFIED) return node::ScanWant::kValues;
  return static_cast<node::ScanWant>(want - pb::ScanRequest::WANT_KEYS);
}

Direction DirectionFromProto(bool reverse) {
  return reverse ? Direction::kReverse : Direction::kForward;
}

void MoveScanEntry(node::ScanEntry& entry, pb::ScanResponse::Entry& out) {
  out.set_key(std::move(entry.key));
  if (!entry.value.empty()) out.set_value(std::move(entry.value));
  out.set_version(entry.version);
  out.set_value_bytes(entry.value_bytes);
  out.set_has_parts(entry.has_parts);
  if (entry.value_hash) out.set_value_hash(*entry.value_hash);
  if (entry.expires_at != 0) out.set_expires_at_ms(entry.expires_at);
  if (entry.expires_in_ms != 0) out.set_expires_in_ms(entry.expires_in_ms);
}

void MoveScanEntries(node::ScanPage& page, ProtoScanEntries& out) {
  out.Reserve(static_cast<int>(page.entries.size()));
  for (node::ScanEntry& entry : page.entries) MoveScanEntry(entry, *out.Add());
}

Asked AskedScan(std::variant<node::Scan, Refusal> scan) {
  return std::visit([](auto& made) { return Asked(std::move(made)); }, scan);
}

// Returns false if the message names two views.
bool ReadViewAndSubject(const peer_pb::ScanPart& in, node::ScanQuery& query) {
  const peer_pb::ScanPart::Snapshot& snapshot = in.snapshot();
  if (in.of_snapshot() != 0) {
    if (snapshot.cut() != 0) return false;
    query.view = node::RangeSnapshot{in.of_snapshot()};
  } else if (snapshot.cut() != 0) {
    const auto& votes = snapshot.committed();
    query.view = node::BackupCut{snapshot.cut(), snapshot.index(), {votes.begin(), votes.end()}};
  } else if (in.has_snapshot()) {
    query.view = node::HeldSnapshot();
  }
  if (snapshot.has_index()) PinIndex(query.view, snapshot.index());
  if (snapshot.has_parts()) {
    query.subject = node::PartsQuery{snapshot.parts().since(), snapshot.parts().first()};
  } else if (in.has_snapshot()) {
    query.subject = node::BackupQuery{snapshot.known()};
  }
  return true;
}

void WriteViewAndSubject(const node::ScanQuery& query, peer_pb::ScanPart& out) {
  if (const auto* ranges = std::get_if<node::RangeSnapshot>(&query.view))
    out.set_of_snapshot(ranges->id);
  if (query.lists_keys()) return;
  peer_pb::ScanPart::Snapshot& snapshot = *out.mutable_snapshot();
  if (const auto index = IndexOf(query.view)) snapshot.set_index(*index);
  if (const auto* cut = std::get_if<node::BackupCut>(&query.view)) {
    snapshot.set_cut(cut->id);
    for (const Index vote : cut->committed) snapshot.add_committed(vote);
  }
  if (const auto* backup = std::get_if<node::BackupQuery>(&query.subject))
    snapshot.set_known(backup->known);
  if (const node::PartsQuery* parts = query.parts()) {
    snapshot.mutable_parts()->set_since(parts->since);
    snapshot.mutable_parts()->set_first(parts->from);
  }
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
                            .stale = in.consistency() == pb::CONSISTENCY_STALE,
                            .accepts_parts = in.accepts_parts(),
                            .snapshot_token = std::move(*in.mutable_snapshot()),
                            .wants_stamp = in.want_stamp(),
                            .atomic = in.atomic()};
  if (in.has_partition()) request.partition = PartitionId{in.partition()};
  return AskedScan(node::MakeScan(request));
}

void ToProto(node::Answer answer, pb::ScanResponse& out) {
  auto& page = std::get<node::ScanPage>(answer.result);
  MoveScanEntries(page, *out.mutable_entries());
  out.set_count(page.count + page.entries.size());
  out.set_reverse(page.direction == Direction::kReverse);
  out.set_of_snapshot(page.is_of_snapshot);
  out.set_atomic(page.is_atomic);
  if (!page.stamp.empty()) out.set_stamp(std::move(page.stamp));
  out.set_next(std::move(page.next));
}

Asked FromProto(pb::ReadPartitionRequest& in) {
  return AskedScan(node::MakeScan({.prefix = std::move(*in.mutable_prefix()),
                                   .after = std::move(*in.mutable_after()),
                                   .limit = node::kMaxScanLimit,
                                   .max_bytes = in.max_bytes(),
                                   .partition = PartitionId{in.partition()},
                                   .backup = node::BackupQuery{.known = in.known()},
                                   .cut = std::move(*in.mutable_cut()),
                                   .accepts_parts = in.accepts_parts()}));
}

void ToProto(node::Answer answer, pb::ReadPartitionResponse& out) {
  auto& page = std::get<node::ScanPage>(answer.result);
  MoveScanEntries(page, *out.mutable_entries());
  out.set_index(page.index);
  out.set_has_transactions(page.has_transactions);
  out.set_next(std::move(page.next));
}

Asked FromProto(pb::ReadPartsRequest& in) {
  return AskedScan(node::MakePartsScan({.key = std::move(*in.mutable_key()),
                                        .since = in.since(),
                                        .after = std::move(*in.mutable_after()),
                                        .max_bytes = in.max_bytes(),
                                        .index = in.index(),
                                        .cut = std::move(*in.mutable_cut())}));
}

void ToProto(node::Answer answer, pb::ReadPartsResponse& out) {
  auto& page = std::get<node::ScanPage>(answer.result);
  if (!page.entries.empty()) MoveScanEntry(page.entries.front(), *out.mutable_entry());
  if (page.parts) WriteParts(*std::move(page.parts), out);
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
  part.bounds.assign(in.bounds().begin(), in.bounds().end());
  part.marks.assign(in.marks().begin(), in.marks().end());
  if (!ReadViewAndSubject(in, part.query)) return std::nullopt;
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
  out.mutable_bounds()->Add(in.bounds.begin(), in.bounds.end());
  out.mutable_marks()->Add(in.marks.begin(), in.marks.end());
  WriteViewAndSubject(in.query, out);
}

node::ScanPage ReadScan(peer_pb::ScanPage& in) {
  node::ScanPage page{.count = in.count(),
                      .next = in.next(),
                      .index = in.index(),
                      .has_transactions = in.has_transactions(),
                      .is_atomic = in.atomic(),
                      .applied = {in.applied().begin(), in.applied().end()}};
  page.entries.reserve(static_cast<size_t>(in.entries_size()));
  for (pb::ScanResponse::Entry& entry : *in.mutable_entries()) {
    page.entries.push_back({.key = std::move(*entry.mutable_key()),
                            .value = std::move(*entry.mutable_value()),
                            .version = entry.version(),
                            .value_bytes = entry.value_bytes(),
                            .expires_at = entry.expires_at_ms(),
                            .expires_in_ms = entry.expires_in_ms(),
                            .has_parts = entry.has_parts()});
    if (entry.has_value_hash()) page.entries.back().value_hash = entry.value_hash();
  }
  for (const uint32_t number : in.partitions()) page.partitions.push_back(PartitionId{number});
  if (!in.has_parts()) return page;
  page.parts = ReadParts(*in.mutable_parts());
  if (in.has_next_part()) page.parts->next = in.next_part();
  return page;
}

void WriteScan(node::ScanPage in, peer_pb::ScanPage& out) {
  MoveScanEntries(in, *out.mutable_entries());
  out.set_count(in.count);
  out.set_index(in.index);
  out.set_has_transactions(in.has_transactions);
  out.set_next(std::move(in.next));
  for (const PartitionId each : in.partitions) out.add_partitions(each.value);
  out.set_atomic(in.is_atomic);
  out.mutable_applied()->Add(in.applied.begin(), in.applied.end());
  if (!in.parts) return;
  if (in.parts->next) out.set_next_part(*in.parts->next);
  WriteParts(*std::move(in.parts), *out.mutable_parts());
}

}  // namespace kvd::rpc
