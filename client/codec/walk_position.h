// The progress of a scan that reads partition by partition, and its text form. Partitions start in
// order and kAtOnce at a time, so the text is short however many partitions there are.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "client/client.h"
#include "common/types.h"

namespace kvd::client {

class WalkPosition {
 public:
  static constexpr size_t kAtOnce = 4;

  // The start of a scan of `range` over `partitions` consecutive partitions, beginning at `first`.
  WalkPosition(const KeyRange& range, PartitionId first, uint32_t partitions);

  // Parses the result of ToString(). nullopt: `text` is corrupt or belongs to another scan.
  [[nodiscard]] std::optional<WalkPosition> Parse(std::string_view text) const;
  [[nodiscard]] std::string ToString() const;

  // Records a page's token `next`. If it ends the partition, returns the next partition to start.
  std::optional<PartitionId> OnPage(PartitionId partition, const std::string& next);

  // The partitions in progress, each with the token for its next page.
  [[nodiscard]] const std::map<PartitionId, std::string>& open() const { return open_; }

  [[nodiscard]] uint32_t partitions() const { return partitions_; }
  [[nodiscard]] uint32_t done() const { return begun_ - static_cast<uint32_t>(open_.size()); }

 private:
  std::optional<PartitionId> Begin();

  std::string identity_;  // The encoded constructor arguments; part of ToString()'s checksum.
  PartitionId first_;
  uint32_t partitions_;
  uint32_t begun_ = 0;
  std::map<PartitionId, std::string> open_;
};

}  // namespace kvd::client
