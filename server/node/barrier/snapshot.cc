#include "server/node/barrier/snapshot.h"

#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "common/sabotage.h"

namespace kvd::node {

SnapshotPurpose::SnapshotPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                                 std::optional<uint32_t> max_rounds, Done done)
    : SnapshotPurpose(shard, ranges, PartitionsOf(ranges, shard.context.topology->key_placement()),
                      max_rounds, std::move(done)) {}

SnapshotPurpose::SnapshotPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                                 std::vector<PartitionId> partitions,
                                 std::optional<uint32_t> max_rounds, Done done)
    : RangePurpose({.age = shard.locks.NewAge(), .purpose = HoldPurpose::kSnapshot}, ranges,
                   std::move(partitions)),
      shard_(shard),
      max_rounds_(max_rounds),
      done_(std::move(done)) {}

// Each round has an id of its own, because an owner may still have the state of a broken one.
void SnapshotPurpose::BeginRound(uint32_t round) {
  id_.reset();
  if (!NeedsRelease()) return;
  ByteWriter name;
  name.Integers(shard_.context.incarnation.nonce, age().stamp, age().shard,
                IsBroken(Rule::kRoundsShareAName) ? 0 : round);
  id_ = Hash64(name.bytes()) | 1U;
}

SnapshotPurpose::Verdict SnapshotPurpose::OnGranted(PartitionId /*partition*/,
                                                    LockGranted granted) {
  if (const auto id = std::get<StateOpened>(granted.reply).kept_as) id_ = id;
  return {.needs_another_round = !id_};
}

Errand SnapshotPurpose::ReleaseRequest(PartitionId partition, Grant grant, bool is_intact) const {
  return {partition, Release{.age = age(), .grant = grant, .snapshot = is_intact ? *id_ : 0}};
}

void SnapshotPurpose::DiscardRound() {
  if (id_ && !IsBroken(Rule::kRoundsShareAName)) {
    shard_.cuts.Release(*id_);
  }
}

void SnapshotPurpose::OnConsistent() {
  done_(*id_);
}

void SnapshotPurpose::OnFailed(Refusal refusal) {
  done_(std::move(refusal));
}

}  // namespace kvd::node
