// The data structures of a backup. README.md describes their encoding. The decoders are safe on any
// input: they fail with kDataLoss if it is damaged, and with kUnimplemented for a newer format.
//
// Pure. Threading: no shared state.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/numeric/int128.h"
#include "client/backup/piece.h"
#include "common/clock.h"
#include "common/parts.h"
#include "common/status.h"
#include "common/types.h"
#include "common/uuid.h"

namespace kvd::backup {

inline constexpr std::string_view kMagic = "KVDBACK\n";  // The first bytes of every manifest.
inline constexpr uint32_t kFormat = 5;                   // The newest format that this build reads.
inline constexpr size_t kMaxManifestBytes = size_t{256} << 20U;

// A series is all backups of one cluster and key prefix. Backups share stored values, and make
// older backups obsolete, only within their series.
struct Series {
  Uuid cluster_id{};
  std::string prefix{};

  friend auto operator<=>(const Series&, const Series&) = default;
};

struct ListedKey;

struct PartitionRecord {
  Index index = 0;  // The log index of the partition's snapshot.
  uint64_t keys = 0;
  uint64_t bytes = 0;               // The size of keys and values.
  std::vector<Digest> key_lists{};  // The digests of the partition's KeyLists, in key order.
  uint64_t parts = 0;               // Of all its keys. `bytes` includes their size.

  // Only a frequent backup sets these, and only its key lists may be differences.
  UnixMillis checked_at = 0;  // When the pieces were last checked, and compared with the cluster.
  uint64_t stamp = 0;         // See client::PartitionState.

  void Count(const ListedKey& key);

  friend bool operator==(const PartitionRecord&, const PartitionRecord&) = default;
};

// Says that the cluster had an access policy. All is empty if the backup could not read it.
struct AccessRecord {
  std::string policy{};  // As config::PrintPolicy() prints it.
  std::string uri_prefix{};
  bool is_adopted = false;
};

struct Manifest {
  Series series{};
  std::string cluster{};  // The cluster's name.
  UnixMillis started_at = 0;
  UnixMillis finished_at = 0;
  uint64_t written_bytes = 0;  // The size of the pieces that this backup added.
  uint32_t partition_count = 0;
  std::vector<PartitionRecord> partitions{};  // Indexed by partition id.
  bool is_one_moment = false;                 // All partitions are of one cut.
  std::optional<AccessRecord> access{};

  [[nodiscard]] bool is_complete() const { return partitions.size() == partition_count; }
  [[nodiscard]] uint64_t keys() const;
  [[nodiscard]] uint64_t bytes() const;
  [[nodiscard]] Index highest_index() const;

  // The sum of all partitions' log indexes. It grows as the cluster is written to, so it orders the
  // backups of one series without relying on their names or on a clock.
  [[nodiscard]] absl::uint128 progress() const;
};

struct ValuePiece {
  Digest digest{};
  uint32_t value_bytes = 0;  // The size of all values in the piece, including unreferenced ones.
};

// A key, or a part of one. The parts of a key come directly before it, in ascending order.
struct ListedKey {
  std::string key{};
  Version version = 0;
  UnixMillis expires_at = 0;  // The key's expiry time; 0: the key never expires.
  uint64_t value_hash = 0;    // Hash64() of the value.
  uint32_t value_bytes = 0;
  uint32_t piece = 0;  // The piece that holds the value, as an index into KeyList::pieces.
  uint32_t slot = 0;   // The index of the value within that piece.
  std::optional<PartNumber> part{};  // Set for a part, whose `version` is 0.
  uint64_t parts = 0;                // How many parts the key has.

  // The order of key lists.
  [[nodiscard]] std::tuple<std::string_view, bool, PartNumber> place() const {
    return {key, !part, part.value_or(0)};
  }
};

// The encoded size of a ListedKey, excluding the key itself.
inline constexpr size_t kListedKeyBytes = 40;

// A run of one or more consecutive keys of one partition, and the pieces that hold their values.
struct KeyList {
  std::vector<ValuePiece> pieces{};
  std::vector<ListedKey> keys{};

  // If it was read from a difference: its generation, and the key lists below it, the full one
  // first.
  uint8_t generation = 0;
  std::vector<Digest> bases{};
};

// A key list as its piece has it: in full, or as the difference from another one (difference.h).
struct StoredKeyList {
  KeyList added{};
  uint8_t generation = 0;  // 0: the list is full, and has no base.
  Digest base{};
  std::vector<uint32_t> removed{};  // Positions in the base, ascending.
};

[[nodiscard]] std::string EncodeManifest(const Manifest& manifest);
[[nodiscard]] StatusOr<Manifest> DecodeManifest(std::string_view bytes);

// Encodes the record with its own checksum, because a backup stream carries it outside a manifest.
[[nodiscard]] std::string EncodePartition(const PartitionRecord& partition);
[[nodiscard]] StatusOr<PartitionRecord> DecodePartition(std::string_view bytes);

[[nodiscard]] Piece EncodeKeyList(const KeyList& list);
[[nodiscard]] StatusOr<KeyList> DecodeKeyList(const Piece& piece);

[[nodiscard]] Piece EncodeStoredKeyList(const StoredKeyList& stored);
[[nodiscard]] StatusOr<StoredKeyList> DecodeStoredKeyList(const Piece& piece);

[[nodiscard]] Piece EncodeValues(const std::vector<std::string>& values);
[[nodiscard]] StatusOr<std::vector<std::string>> DecodeValues(const Piece& piece);

}  // namespace kvd::backup
