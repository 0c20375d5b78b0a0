#include "server/node/barrier/range_check.h"

#include <cstddef>
#include <utility>

#include "server/partition/rules.h"

namespace kvd::node {
namespace {

using partition::IsBroken;
using partition::RangeRule;

bool IsAsExpected(const RangeCheck& check, PartitionId partition, const RangeDigest& found) {
  const auto known = check.expected.find(partition);
  const RangeDigest expected = known != check.expected.end() ? known->second : RangeDigest();
  return (found.keys == expected.keys || IsBroken(RangeRule::kStampWithoutCount)) &&
         (found.highest == expected.highest || IsBroken(RangeRule::kStampWithoutVersion));
}

}  // namespace

RangeCheckPurpose::RangeCheckPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                                     Age age, std::optional<Attempt> attempt, Done done)
    : RangePurpose(
          {.age = age, .purpose = HoldPurpose::kCheck, .attempt = attempt.value_or(Attempt())},
          ranges, PartitionsOf(ranges, shard.context.topology->key_placement())),
      checks_(ranges.begin(), ranges.end()),
      done_(std::move(done)) {
  std::erase_if(checks_, [](const RangeCheck& check) { return check.range.empty(); });
}

bool RangeCheckPurpose::NeedsRelease() const {
  return RangePurpose::NeedsRelease() && !IsBroken(RangeRule::kCheckWithoutMoment);
}

RangeCheckPurpose::Verdict RangeCheckPurpose::OnGranted(PartitionId partition,
                                                        LockGranted granted) {
  digests_[partition] = std::get<RangesDigested>(std::move(granted.reply)).digests;
  return {};
}

void RangeCheckPurpose::OnConsistent() {
  for (size_t i = 0; i < checks_.size(); ++i) {
    for (const auto& [partition, found] : digests_) {
      if (!IsAsExpected(checks_[i], partition, found[i])) {
        return done_(Checked{checks_[i].range.start});
      }
    }
  }
  done_(Checked{});
}

void RangeCheckPurpose::OnFailed(Refusal refusal) {
  done_(std::move(refusal));
}

}  // namespace kvd::node
