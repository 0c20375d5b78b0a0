// Checks that ranges still have the keys that a client has scanned. Each owner returns a digest of
// its keys under the lock. There is no limit on the rounds, because the check keeps its age and
// therefore wins against other writers in the end.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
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

  // The locks do not wait for the intents of `attempt`, the transaction that checks the ranges.
  // REQUIRES: a range is not empty.
  RangeCheckPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges, Age age,
                    std::optional<Attempt> attempt, Done done);

  [[nodiscard]] bool NeedsRelease() const override;
  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override;
  void OnConsistent() override;
  void OnFailed(Refusal refusal) override;

 private:
  std::vector<RangeCheck> checks_;  // None has an empty range.
  const Done done_;
  std::map<PartitionId, std::vector<RangeDigest>> digests_;  // One digest for each check.
};

}  // namespace kvd::node
