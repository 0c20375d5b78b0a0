#include "server/node/transactions/range_reader.h"

#include <utility>
#include <variant>

namespace kvd::node {

void RangeReader::Execute(Ticket ticket, Request& request) {
  const Instant now = shard_.context.now;
  const auto& read = std::get<RangeRead>(request.operation);
  request.owner = shard_.context.self;
  if (read.release != 0) {
    shard_.cuts.Release(read.release);
    return shard_.router.Finish(ticket, RangesRead{});
  }
  const auto partitions = PartitionsOf(read.ranges, shard_.context.topology->key_placement());
  if (partitions.empty()) return Answer(ticket, RangeGatherer::Moment{.snapshot = 1});
  // The other partitions would hold still in vain.
  for (const PartitionId partition : partitions) {
    if (!shard_.routes.LacksMajority(partition, /*may_relay=*/true, now)) continue;
    if (shard_.routes.MayAwaitMajority(request, partition, now))
      return shard_.router.Wait(ticket, now);
    return shard_.router.Finish(ticket, shard_.routes.NoMajority(partition, /*is_write=*/false));
  }
  if (!shard_.router.Queue(ticket)) return;
  gatherer_.Begin({read.purpose, read.ranges, shard_.DeadlineOfErrands(request)},
                  [this, ticket](RangeGatherer::Outcome end) { Answer(ticket, std::move(end)); });
}

void RangeReader::Answer(Ticket ticket, RangeGatherer::Outcome outcome) {
  auto* moment = std::get_if<RangeGatherer::Moment>(&outcome);
  if (moment == nullptr) return shard_.router.Finish(ticket, std::get<Refusal>(std::move(outcome)));
  const Request* request = shard_.Find(ticket);
  if (request == nullptr) {
    if (moment->snapshot != 0) shard_.cuts.Release(moment->snapshot);
    return;
  }
  const auto& read = std::get<RangeRead>(request->operation);
  RangesRead answer{.failed_start = std::move(moment->failed_start)};
  if (read.purpose == HoldPurpose::kSnapshot) {
    SnapshotToken token{moment->snapshot, ClusterHash(shard_.context.topology->cluster_id)};
    for (const RangeCheck& each : read.ranges) token.ranges.push_back(each.range);
    answer.token = EncodeSnapshotToken(token);
  }
  shard_.router.Finish(ticket, std::move(answer));
}

}  // namespace kvd::node
