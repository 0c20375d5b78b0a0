// Copies one partition, read page by page from the cluster, into backup pieces (see piece.h). Only
// a few key lists and pieces of values are in memory at a time, whatever the partition's size.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "client/backup/base_cursor.h"
#include "client/backup/format.h"
#include "client/backup/piece.h"
#include "client/partition_reader.h"
#include "common/parts.h"
#include "common/status.h"

namespace kvd::backup {

// The code by which a Source says that it reads another moment now than for the partitions so far.
inline constexpr StatusCode kStartOver = StatusCode::kOutOfRange;

using PartSink = std::function<Status(PartNumber number, std::string value)>;

// Reads partitions from the cluster for a backup. Implementations wait, retry and limit the rate.
class Source {
 public:
  struct Start {
    uint32_t partition = 0;
    Index known = 0;

    friend bool operator==(const Start&, const Start&) = default;
  };

  virtual ~Source() = default;

  // Once `stop` is requested, from any thread, reads fail instead of waiting.
  virtual void StopOn(const std::stop_token& /*stop*/) {}

  // The partition's state in the cut that is read; all zero without one.
  [[nodiscard]] virtual StatusOr<client::PartitionState> StateOf(uint32_t partition) = 0;

  // Tells that a partition with this record is not read, because it has not changed.
  virtual void OnSkipped(const PartitionRecord& /*record*/) {}

  // Starts to read a new snapshot of the partition. Keys with a version <= `known` are listed
  // without their values, because an earlier backup has those.
  virtual void Begin(uint32_t partition, Index known) = 0;

  // Tells what will probably begin after the next partition to begin; nullopt: nothing.
  virtual void Expect(std::optional<Start> /*next*/) {}

  // Returns the next page, or nullopt at the end. Fails with kAborted if the node no longer has the
  // snapshot; then start over with Begin(). After kStartOver, begin with the first partition.
  [[nodiscard]] virtual StatusOr<std::optional<client::PartitionPage>> NextPage() = 0;

  // Passes all parts of `entry` to `take`, in ascending order. `entry` is of the latest page, and
  // the parts are of its snapshot. Fails like NextPage().
  [[nodiscard]] virtual Status ReadParts(const client::PartitionEntry& entry,
                                         const PartSink& take) = 0;

  // Whether all partitions since the last kStartOver are of one moment.
  [[nodiscard]] virtual bool is_one_moment() const { return false; }

  [[nodiscard]] virtual UnixMillis Now() const = 0;
};

// Size limits of pieces, in bytes. A piece ends with the entry that makes it reach a limit.
struct PieceSizes {
  uint64_t values = uint64_t{4} << 20U;
  uint64_t key_list = uint64_t{1} << 20U;
  uint64_t values_of_key_list = uint64_t{64} << 20U;
};

// Receives the pieces to store. A piece of values comes before any key list that refers to it.
using PieceSink = std::function<Status(const Piece&)>;

// Copies the partition into `sink`, without retrying. Fails with kAborted if the node's snapshot is
// lost, and with kDataLoss if `base` lacks a value that `source` omitted.
[[nodiscard]] StatusOr<PartitionRecord> CopyPartition(Source& source, uint32_t partition,
                                                      const Base& base, const PieceSizes& sizes,
                                                      const PieceSink& sink);

}  // namespace kvd::backup
