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

  // Starts a new snapshot of the partition. Its pages omit values up to the version `known`.
  virtual void Begin(uint32_t partition, Index known) = 0;

  // Returns nullopt after the last page. kAborted: the snapshot is lost; call Begin() again.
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

// Receives each piece of values before the key list that refers to it.
using PieceSink = std::function<Status(const Piece&)>;

// Makes one attempt. Fails with kAborted if the snapshot is lost, and with kDataLoss if the base
// lacks a value that the source omitted.
[[nodiscard]] StatusOr<PartitionRecord> CopyPartition(Source& source, uint32_t partition,
                                                      const Base& base, const PieceSizes& sizes,
                                                      const PieceSink& sink);

}  // namespace kvd::backup
