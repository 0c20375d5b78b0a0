#include "server/node/barrier/range_check.h"

#include <cstddef>
#include <utility>

#include "common/sabotage.h"

namespace kvd::node {
namespace {

bool IsAsExpected(const RangeCheck& check, PartitionId partition, const RangeDigest& found) {
  const auto known = check.expected.find(partition);
  const RangeDigest expected = known != check.expected.end() ? known->second : RangeDigest();
  return (found.keys == expected.keys || IsBroken(Rule::kStampWithoutCount)) &&
         (found.highest == expected.highest || IsBroken(Rule::kStampWithoutVersion)) &&
         (found.values == expected.values || IsBroken(Rule::kStampWithoutValues));
}

}  // namespace

RangeCheckPurpose::RangeCheckPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                                     const Checker& checker, Done done)
    : RangePurpose({.age = checker.age, .purpose = HoldPurpose::kCheck, .attempt = checker.attempt},
                   ranges, PartitionsOf(ranges, shard.context.topology->key_placement())),
      has_reservation_(checker.has_reservation),
      checks_(ranges.begin(), ranges.end()),
      done_(std::move(done)) {
  std::erase_if(checks_, [](const RangeCheck& check) { return check.range.empty(); });
}

bool RangeCheckPurpose::NeedsRelease() const {
  return (RangePurpose::NeedsRelease() || has_reservation_) && !IsBroken(Rule::kCheckWithoutMoment);
}

void RangeCheckPurpose::BeginRound(uint32_t /*round*/) {
  first_changed_ = checks_.size();
}

RangeCheckPurpose::Verdict RangeCheckPurpose::OnGranted(PartitionId partition,
                                                        LockGranted granted) {
  const std::vector<RangeDigest>& found = std::get<RangesDigested>(granted.reply).digests;
  for (size_t i = 0; i < first_changed_; ++i) {
    if (!IsAsExpected(checks_[i], partition, found[i])) first_changed_ = i;
  }
  return {};
}

// A transaction whose check fails keeps its turn. If the next one took the turn meanwhile, the
// older one's rerun would pass it, and each commit would from then on spoil another transaction.
Errand RangeCheckPurpose::ReleaseRequest(PartitionId partition, Grant grant, bool is_intact) const {
  const bool passes = is_intact && first_changed_ == checks_.size();
  return {
      partition,
      Release{.age = age(), .grant = grant, .spares_reservations = has_reservation_ && !passes}};
}

Errand RangeCheckPurpose::CancelRequest(PartitionId partition) const {
  return {partition, Release{.age = age(), .spares_reservations = true}};
}

void RangeCheckPurpose::OnConsistent() {
  if (first_changed_ == checks_.size()) return done_(Checked{});
  done_(Checked{checks_[first_changed_].range.start});
}

void RangeCheckPurpose::OnFailed(Refusal refusal) {
  done_(std::move(refusal));
}

}  // namespace kvd::node
