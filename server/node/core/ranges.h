// The operation that reads ranges at one moment, and the tokens that clients get for ranges.
// barrier/README.md explains the protocol.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/key_placement.h"
#include "common/key_range.h"
#include "common/refusal.h"
#include "common/types.h"
#include "common/uuid.h"
#include "server/partition/range_check.h"

namespace kvd::node {

using partition::RangeCheck;
using partition::RangeDigest;

// Of one snapshot or transaction.
inline constexpr size_t kMaxRanges = 16;
inline constexpr uint64_t kMaxCheckedKeys = 10'000;

// What is done while ranges are held.
enum class HoldPurpose : uint8_t {
  kSnapshot,     // Each owner keeps its state.
  kCheck,        // Each owner sums up the keys.
  kMoment,       // Each owner only tells how far its log is.
  kReservation,  // Nothing is read. The hold is a reservation, which awaits its client's commit.
};

// A client's request for a snapshot, or its transaction if that has only range checks.
struct RangeRead {
  HoldPurpose purpose = HoldPurpose::kSnapshot;
  std::vector<RangeCheck> ranges = {};  // A snapshot expects nothing of them.
  uint64_t release = 0;                 // Not 0: only drops this snapshot of the ranges.
  std::optional<uint64_t> renew = {};   // If set, only keeps this snapshot from being idle.
  bool is_replicated = false;           // All replicas are to keep the snapshot's states.

  friend bool operator==(const RangeRead&, const RangeRead&) = default;
};

// Its answer.
struct RangesRead {
  std::string token = {};
  std::optional<std::string> failed_start = {};  // Of a range whose check has failed.

  friend bool operator==(const RangesRead&, const RangesRead&) = default;
};

struct SnapshotToken {
  uint64_t id = 0;
  uint64_t cluster = 0;  // See ClusterHash().
  std::vector<KeyRange> ranges = {};

  // Empty unless the snapshot is replicated. For each partition of the cluster, the index of its
  // SnapshotMark, or 0 if the ranges have no key there.
  std::vector<Index> marks = {};

  // Whether each key of `range` is in one of `ranges`.
  [[nodiscard]] bool Covers(KeyRange range) const;
};

// Never 0.
[[nodiscard]] uint64_t ClusterHash(const Uuid& cluster_id);

// Tokens and stamps have a checksum, but are not secret: rights are checked at each use. The
// decoders return nullopt for anything that the encoders have not made.
[[nodiscard]] std::string EncodeSnapshotToken(const SnapshotToken& token);
[[nodiscard]] std::optional<SnapshotToken> DecodeSnapshotToken(std::string_view bytes);
[[nodiscard]] std::string EncodeStamp(const RangeCheck& check);
[[nodiscard]] std::optional<RangeCheck> DecodeStamp(std::string_view bytes);

// The refusal of a token that is damaged, or of another cluster.
[[nodiscard]] Refusal WrongSnapshotToken(std::string_view field);

// Returns why the cluster cannot hold these ranges, or nullopt.
[[nodiscard]] std::optional<Refusal> RefuseRanges(std::span<const RangeCheck> ranges,
                                                  HoldPurpose purpose, const Uuid& cluster_id);

// The partition of all keys of `range`, if they begin with a prefix that contains a whole {tag}.
[[nodiscard]] std::optional<PartitionId> OnlyPartitionOf(const KeyRange& range,
                                                         const KeyPlacement& placement);

// The partitions that may have keys in the ranges, ascending.
[[nodiscard]] std::vector<PartitionId> PartitionsOf(std::span<const RangeCheck> ranges,
                                                    const KeyPlacement& placement);

}  // namespace kvd::node
