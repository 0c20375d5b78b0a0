// The progress of a scan that reads partition by partition, which can be saved as text. Partitions
// are started in order, and at most kAtOnce are in progress, so the text always stays short.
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

  // Records that a page was read; `next` is its continuation token. An empty token ends the
  // partition. In that case, returns the partition to start next, if one is left.
  std::optional<PartitionId> OnPage(PartitionId partition, const std::string& next);

  // Records that the whole range was read.
  void Finish() {
    begun_ = partitions_;
    open_.clear();
  }

  // The partitions in progress, each with the token for its next page.
  [[nodiscard]] const std::map<PartitionId, std::string>& open() const { return open_; }

  [[nodiscard]] uint32_t partitions() const { return partitions_; }
  [[nodiscard]] uint32_t done() const { return begun_ - static_cast<uint32_t>(open_.size()); }

 private:
  std::optional<PartitionId> Begin();

  // The encoded constructor arguments. ToString() checksums them, so Parse() rejects other scans.
  std::string identity_;
  PartitionId first_;
  uint32_t partitions_;
  uint32_t begun_ = 0;
  std::map<PartitionId, std::string> open_;
};

}  // namespace kvd::client
