// The pages of a PartitionWalk or a count, which all show one state unless the options say
// otherwise.
//
// A walk begins with one ordered page of all partitions, which is all of a small range. Only if the
// range proves longer is that page discarded, and the range read partition by partition.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "client/api/owned_snapshot.h"
#include "client/api/page_fetcher.h"
#include "client/api/range_reader.h"
#include "client/client.h"
#include "client/codec/walk_position.h"

namespace kvd::client {

class RangeWalk {
 public:
  // Fetches the partition map, and checks the position in ScanOptions::after.
  static Result<std::unique_ptr<RangeWalk>> Open(const Client& client, KeyRange range,
                                                 ScanOptions options);

  RangeWalk(const Client& client, KeyRange range, ScanOptions options, WalkPosition position);

  // As in PartitionWalk.
  Result<std::optional<ScanPage>> NextPage();
  [[nodiscard]] const WalkPosition& position() const { return position_; }
  [[nodiscard]] std::string snapshot() const;

 private:
  // Returns the whole range if it is small. Otherwise it prepares the walk over the partitions.
  Result<std::optional<ScanPage>> Begin();
  [[nodiscard]] std::optional<Error> BeginPartitions();
  Result<std::optional<ScanPage>> TakePage();

  RangeReader reader_;
  const ScanOptions options_;
  WalkPosition position_;
  bool has_begun_ = false;
  bool needs_snapshot_ = false;
  bool has_delivered_ = false;
  std::unique_ptr<OwnedSnapshot> snapshot_;
  std::optional<PageFetcher> fetcher_;  // Empty until the walk goes by partitions.
};

// As Client::Count(). It needs no partition map for a small range.
Result<uint64_t> CountKeysOf(const Client& client, const KeyRange& range, ScanOptions options);

}  // namespace kvd::client
