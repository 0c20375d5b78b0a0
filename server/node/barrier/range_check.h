// Checks that ranges still have the keys that a client has scanned. Each owner returns a digest of
// its keys under the lock. There is no limit on the rounds, because the check keeps its age and
// therefore wins against other writers in the end.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "server/node/barrier/range_purpose.h"

namespace kvd::node {

class RangeCheckPurpose final : public RangePurpose {
 public:
  struct Checked {
    std::optional<std::string> failed_start;  // The start of the first range that has changed.
  };
  using Outcome = std::variant<Checked, Refusal>;
  using Done = std::function<void(Outcome)>;

  // The transaction that checks the ranges.
  struct Checker {
    Age age;
    Attempt attempt = {};          // The locks do not wait for its intents. Number 0: it has none.
    bool has_reservation = false;  // The check ends that reservation, but only if it passes.
  };

  // REQUIRES: a range is not empty.
  RangeCheckPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                    const Checker& checker, Done done);

  [[nodiscard]] bool NeedsRelease() const override;
  void BeginRound(uint32_t round) override;
  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override;
  [[nodiscard]] Errand ReleaseRequest(PartitionId partition, Grant grant,
                                      bool is_intact) const override;
  [[nodiscard]] Errand CancelRequest(PartitionId partition) const override;
  void OnConsistent() override;
  void OnFailed(Refusal refusal) override;

 private:
  const bool has_reservation_;
  std::vector<RangeCheck> checks_;  // None has an empty range.
  const Done done_;
  size_t first_changed_ =
      0;  // The first of `checks_` that fails in this round, or else their number.
};

}  // namespace kvd::node
