#include "server/node/barrier/range_purpose.h"

#include <chrono>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"

namespace kvd::node {

RangePurpose::RangePurpose(RangeHold hold, std::span<const RangeCheck> ranges,
                           std::vector<PartitionId> partitions)
    : hold_(std::move(hold)), partitions_(std::move(partitions)) {
  for (const RangeCheck& check : ranges) {
    if (check.range.empty()) continue;
    hold_.ranges.push_back(
        {check.range, static_cast<uint32_t>(check.keys() + 1), check.compares_values});
  }
  KVD_CHECK(!hold_.ranges.empty(), "a barrier locks at least one range");
}

Errand RangePurpose::LockRequest(PartitionId partition) const {
  RangeHold hold = hold_;
  hold.is_alone = !NeedsRelease();
  return {partition, std::move(hold)};
}

Errand RangePurpose::ReleaseRequest(PartitionId partition, Grant grant, bool /*is_intact*/) const {
  return {partition, Release{.age = age(), .grant = grant}};
}

Errand RangePurpose::CancelRequest(PartitionId partition) const {
  return {partition, Release{.age = age()}};
}

Refusal RangePurpose::GiveUp(bool /*is_out_of_rounds*/) const {
  return {.reason = Reason::kOverloaded,
          .message = "the keys from " + Quoted(hold_.ranges.front().keys.start) +
                     " on could not be held at one moment, because they change all the time, a "
                     "node is slow or owners change; not done; try again, and if it lasts run "
                     "kvctl doctor",
          .retry_after = std::chrono::milliseconds(50)};
}

}  // namespace kvd::node
