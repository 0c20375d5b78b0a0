// Turns the pages of one partition into pieces. It holds one key list and one piece of values at a
// time, whatever the size of the partition.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "client/backup/format.h"
#include "client/backup/piece.h"
#include "client/partition_reader.h"
#include "common/status.h"

namespace kvd::backup {

// The cluster, as a backup sees it. It waits, retries and limits the rate.
class Source {
 public:
  virtual ~Source() = default;

  // The next pages are of a new snapshot. Values up to the version `known` are left out.
  virtual void Begin(uint32_t partition, Index known) = 0;

  // nullopt: that was all. kAborted: the snapshot is lost, and Begin() may be called again.
  [[nodiscard]] virtual StatusOr<std::optional<client::PartitionPage>> NextPage() = 0;

  [[nodiscard]] virtual UnixMillis Now() const = 0;
};

// A piece ends with the entry that reaches one of these sizes.
struct PieceSizes {
  uint64_t values = uint64_t{4} << 20U;
  uint64_t key_list = uint64_t{1} << 20U;
  uint64_t values_of_key_list = uint64_t{64} << 20U;
};

// An earlier copy of the partition, whose values need not be stored again. By default none.
struct Base {
  PartitionRecord partition{};
  std::function<StatusOr<KeyList>(const Digest&)> read_key_list{};
};

// Gets the pieces of values before the key list that names them.
using PieceSink = std::function<Status(const Piece&)>;

// One attempt. Fails with kAborted as the source does, and with kDataLoss if the base lacks a value
// that the source left out.
[[nodiscard]] StatusOr<PartitionRecord> CopyPartition(Source& source, uint32_t partition,
                                                      const Base& base, const PieceSizes& sizes,
                                                      const PieceSink& sink);

}  // namespace kvd::backup
