#include "server/node/transactions/range_gatherer.h"

#include <chrono>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"
#include "server/partition/rules.h"

namespace kvd::node {
namespace {

using partition::IsBroken;
using partition::RangeRule;

// Each round keeps the writers of the ranges waiting. A check has until its deadline, because the
// age of its transaction lets it win in the end.
constexpr uint32_t kMaxRounds = 3;

Refusal NoMoment(const RangeGatherer::Order& order) {
  return {.reason = Reason::kOverloaded,
          .message = "the keys from " + Quoted(order.ranges.front().range.start) +
                     " on could not be held at one moment, because they change all the time, a "
                     "node is slow or owners change; not done; try again, and if it lasts run "
                     "kvctl doctor",
          .retry_after = std::chrono::milliseconds(50)};
}

bool IsAsExpected(const RangeCheck& check, PartitionId partition, const RangeDigest& found) {
  const auto known = check.expected.find(partition);
  const RangeDigest expected = known != check.expected.end() ? known->second : RangeDigest();
  return (found.keys == expected.keys || IsBroken(RangeRule::kStampWithoutCount)) &&
         (found.highest == expected.highest || IsBroken(RangeRule::kStampWithoutVersion));
}

std::optional<std::string> FindFailed(const std::vector<RangeCheck>& ranges,
                                      const std::map<PartitionId, Held>& partitions) {
  for (size_t i = 0; i < ranges.size(); ++i) {
    for (const auto& [partition, held] : partitions) {
      if (!IsAsExpected(ranges[i], partition, held.digests[i])) return ranges[i].range.start;
    }
  }
  return std::nullopt;
}

}  // namespace

uint64_t RangeGatherer::Begin(Order order, Done done) {
  std::erase_if(order.ranges, [](const RangeCheck& check) { return check.range.empty(); });
  KVD_CHECK(!order.ranges.empty(), "a moment is of some keys");
  if (order.age.stamp == 0) order.age = shard_.locks.NewAge();
  std::vector<PartitionId> partitions = std::move(order.partitions);
  if (partitions.empty())
    partitions = PartitionsOf(order.ranges, shard_.context.topology->key_placement());
  const uint64_t number = ++last_number_;
  Gathering gathering{std::move(order), std::move(done), std::move(partitions)};
  HoldAll(number, gatherings_.emplace(number, std::move(gathering)).first->second);
  return number;
}

// Each round of a snapshot has an id of its own, because a broken one may have left states.
void RangeGatherer::HoldAll(uint64_t number, Gathering& gathering) {
  const Order& order = gathering.order;
  const bool is_alone =
      gathering.partitions.size() == 1 ||
      (order.purpose == HoldPurpose::kCheck && IsBroken(RangeRule::kCheckWithoutMoment));
  ++gathering.rounds;
  gathering.moment = {};
  gathering.is_broken = false;
  gathering.is_releasing = is_alone;
  if (order.purpose == HoldPurpose::kSnapshot && !is_alone) {
    ByteWriter name;
    name.Integers(shard_.context.incarnation.nonce, order.age.stamp, order.age.shard,
                  IsBroken(RangeRule::kRoundsShareAName) ? 0 : gathering.rounds);
    gathering.moment.snapshot = Hash64(name.bytes()) | 1U;
  }
  RangeHold hold{order.age, order.purpose, {}, order.attempt, is_alone};
  for (const RangeCheck& check : order.ranges)
    hold.ranges.push_back({check.range, static_cast<uint32_t>(check.keys() + 1)});
  for (const PartitionId partition : gathering.partitions)
    Send(number, gathering, {partition, hold});
}

void RangeGatherer::ReleaseAll(uint64_t number, Gathering& gathering) {
  gathering.is_releasing = true;
  const uint64_t snapshot = gathering.is_broken ? 0 : gathering.moment.snapshot;
  for (const auto& [partition, held] : gathering.moment.partitions) {
    Send(number, gathering,
         {partition, Release{gathering.order.age, held.grant, /*keeps=*/false, snapshot}});
  }
}

void RangeGatherer::Send(uint64_t number, Gathering& gathering, Errand errand) {
  ++gathering.in_flight;
  const PartitionId partition = errand.partition;
  shard_.Send(std::move(errand), gathering.order.deadline,
              [this, number, partition](ErrandReply&& reply) {
                OnReply(number, partition, std::move(reply));
              });
}

void RangeGatherer::OnReply(uint64_t number, PartitionId partition, ErrandReply&& reply) {
  const auto found = gatherings_.find(number);
  if (found == gatherings_.end()) return;
  Gathering& gathering = found->second;
  if (auto* refusal = std::get_if<Refusal>(&reply)) return Fail(number, std::move(*refusal));
  if (auto* held = std::get_if<Held>(&reply)) {
    if (held->snapshot != 0) gathering.moment.snapshot = held->snapshot;
    gathering.moment.partitions.emplace(partition, std::move(*held));
  }
  gathering.is_broken = gathering.is_broken || std::holds_alternative<Broken>(reply);
  if (--gathering.in_flight > 0) return;
  if (!gathering.is_releasing) ReleaseAll(number, gathering);
  if (gathering.in_flight == 0) EndRound(number, gathering);
}

void RangeGatherer::EndRound(uint64_t number, Gathering& gathering) {
  const Order& order = gathering.order;
  if (!gathering.is_broken) {
    if (order.purpose == HoldPurpose::kCheck)
      gathering.moment.failed_start = FindFailed(order.ranges, gathering.moment.partitions);
    const auto ended = gatherings_.extract(number);
    return ended.mapped().done(std::move(ended.mapped().moment));
  }
  const bool has_rounds = order.purpose == HoldPurpose::kCheck || gathering.rounds < kMaxRounds;
  if (!has_rounds || order.deadline <= shard_.context.now) return Fail(number, NoMoment(order));
  if (!IsBroken(RangeRule::kRoundsShareAName)) DropStates(gathering);
  HoldAll(number, gathering);
}

void RangeGatherer::Fail(uint64_t number, Refusal refusal) {
  const Done done = std::move(gatherings_.at(number).done);
  Cancel(number);
  done(std::move(refusal));
}

void RangeGatherer::Cancel(uint64_t number) {
  const auto ended = gatherings_.extract(number);
  if (!ended) return;
  const Gathering& gathering = ended.mapped();
  for (const PartitionId partition : gathering.partitions)
    shard_.SendAndForget({partition, Release{gathering.order.age}});
  DropStates(gathering);
}

void RangeGatherer::DropStates(const Gathering& gathering) {
  if (gathering.moment.snapshot != 0) shard_.cuts.Release(gathering.moment.snapshot);
}

}  // namespace kvd::node
