// The records of a backup. README.md describes their bytes. Decoders accept any bytes, and fail
// with Damaged(), or with kUnimplemented for a newer format.
//
// Pure. Threading: values.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/numeric/int128.h"
#include "client/backup/piece.h"
#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "common/uuid.h"

namespace kvd::backup {

inline constexpr std::string_view kMagic = "KVDBACK\n";  // The first bytes of every manifest.
inline constexpr uint32_t kFormat = 1;
inline constexpr size_t kMaxManifestBytes = size_t{256} << 20U;

// What is backed up. Only backups of one series build on each other, or replace each other.
struct Series {
  Uuid cluster_id{};
  std::string prefix{};

  friend auto operator<=>(const Series&, const Series&) = default;
};

struct PartitionRecord {
  Index index = 0;  // The log index of the partition's snapshot.
  uint64_t keys = 0;
  uint64_t bytes = 0;               // The size of keys and values.
  std::vector<Digest> key_lists{};  // In key order.

  friend bool operator==(const PartitionRecord&, const PartitionRecord&) = default;
};

struct Manifest {
  Series series{};
  std::string cluster{};  // The cluster's name.
  UnixMillis started_at = 0;
  UnixMillis finished_at = 0;
  uint64_t written_bytes = 0;  // The size of the pieces that this backup added.
  uint32_t partition_count = 0;
  std::vector<PartitionRecord> partitions{};  // From partition 0 on.

  [[nodiscard]] bool is_complete() const { return partitions.size() == partition_count; }
  [[nodiscard]] uint64_t keys() const;
  [[nodiscard]] uint64_t bytes() const;
  [[nodiscard]] Index highest_index() const;

  // The sum of the indexes. It orders the backups of a series, whatever names and clocks say.
  [[nodiscard]] absl::uint128 progress() const;
};

struct ValuePiece {
  Digest digest{};
  uint32_t value_bytes = 0;  // The size of all values in the piece, including unreferenced ones.
};

struct ListedKey {
  std::string key{};
  Version version = 0;
  UnixMillis expires_at = 0;  // 0: never.
  uint64_t value_hash = 0;    // Hash64().
  uint32_t value_bytes = 0;
  uint32_t piece = 0;  // A position in KeyList::pieces.
  uint32_t slot = 0;   // A position among the values of that piece.
};

// The encoded size of a ListedKey, excluding the key itself.
inline constexpr size_t kListedKeyBytes = 40;

// Consecutive keys of one partition, one at least.
struct KeyList {
  std::vector<ValuePiece> pieces{};
  std::vector<ListedKey> keys{};
};

[[nodiscard]] std::string EncodeManifest(const Manifest& manifest);
[[nodiscard]] StatusOr<Manifest> DecodeManifest(std::string_view bytes);

// Adds a checksum, because streams carry partition records outside the manifest.
[[nodiscard]] std::string EncodePartition(const PartitionRecord& partition);
[[nodiscard]] StatusOr<PartitionRecord> DecodePartition(std::string_view bytes);

[[nodiscard]] Piece EncodeKeyList(const KeyList& list);
[[nodiscard]] StatusOr<KeyList> DecodeKeyList(const Piece& piece);

[[nodiscard]] Piece EncodeValues(const std::vector<std::string>& values);
[[nodiscard]] StatusOr<std::vector<std::string>> DecodeValues(const Piece& piece);

}  // namespace kvd::backup
