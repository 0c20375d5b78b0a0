#include "server/node/barrier/range_reader.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "common/features.h"
#include "server/node/barrier/range_check.h"
#include "server/node/barrier/replicated_snapshot.h"

namespace kvd::node {
namespace {

bool HasOnlyEmptyRanges(const RangeRead& read) {
  return std::ranges::all_of(read.ranges,
                             [](const RangeCheck& check) { return check.range.empty(); });
}

}  // namespace

void RangeReader::Execute(Ticket ticket, Request& request) {
  const auto& read = std::get<RangeRead>(request.operation);
  request.owner = shard_.context.self;
  if (read.release != 0) {
    shard_.cuts.Release(read.release);
    return shard_.router.Finish(ticket, RangesRead{});
  }
  if (read.renew) {
    shard_.cuts.OnSnapshotRead(*read.renew);
    return shard_.router.Finish(ticket, RangesRead{});
  }
  read.purpose == HoldPurpose::kSnapshot ? TakeSnapshot(ticket, read) : Check(ticket, read);
}

void RangeReader::TakeSnapshot(Ticket ticket, const RangeRead& read) {
  // No page of empty ranges looks for a state, so any id will do.
  if (HasOnlyEmptyRanges(read)) return OnSnapshot(ticket, uint64_t{1});
  auto done = [this, ticket](const SnapshotPurpose::Outcome& outcome,
                             std::vector<Index> marks = {}) {
    OnSnapshot(ticket, outcome, std::move(marks));
  };
  if (read.is_replicated && shard_.context.topology->Permits(Feature::kSnapshotMarks)) {
    return barrier_.StartForClient(
        ticket, std::make_unique<ReplicatedSnapshotPurpose>(shard_, read.ranges, done));
  }
  barrier_.StartForClient(ticket, std::make_unique<SnapshotPurpose>(
                                      shard_, read.ranges, RangePurpose::kFewRounds, done));
}

void RangeReader::OnSnapshot(Ticket ticket, const SnapshotPurpose::Outcome& outcome,
                             std::vector<Index> marks) {
  const auto* id = std::get_if<uint64_t>(&outcome);
  if (id == nullptr) return shard_.router.Finish(ticket, std::get<Refusal>(outcome));
  const Request* request = shard_.Find(ticket);
  if (request == nullptr) return shard_.cuts.Release(*id);
  SnapshotToken token{*id, ClusterHash(shard_.context.topology->cluster_id)};
  token.marks = std::move(marks);
  for (const RangeCheck& each : RangesOf(request->operation)) token.ranges.push_back(each.range);
  shard_.router.Finish(ticket, RangesRead{.token = EncodeSnapshotToken(token)});
}

void RangeReader::Check(Ticket ticket, const RangeRead& read) {
  if (HasOnlyEmptyRanges(read)) return shard_.router.Finish(ticket, RangesRead{});
  auto done = [this, ticket](RangeCheckPurpose::Outcome outcome) {
    auto* checked = std::get_if<RangeCheckPurpose::Checked>(&outcome);
    if (checked == nullptr)
      return shard_.router.Finish(ticket, std::get<Refusal>(std::move(outcome)));
    shard_.router.Finish(ticket, RangesRead{.failed_start = std::move(checked->failed_start)});
  };
  barrier_.StartForClient(
      ticket, std::make_unique<RangeCheckPurpose>(
                  shard_, read.ranges, RangeCheckPurpose::Checker{shard_.locks.NewAge()}, done));
}

}  // namespace kvd::node
