#include "client/backup/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"

namespace kvd::backup {
namespace {

constexpr uint32_t kMaxSlots = kMaxPieceBytes / sizeof(uint32_t);

// Each file has the oldest format that can hold it, so that earlier releases read all that they
// can.
constexpr uint32_t kFirstFormat = 1;
constexpr uint32_t kFormatOfOneMoment = 2;
constexpr uint32_t kFormatOfParts = 3;
constexpr uint32_t kFormatOfDifferences = 4;
constexpr uint32_t kFormatOfAccess = 5;  // Wraps a manifest of another format.

// A difference begins with this, where a full key list has its number of pieces.
constexpr uint32_t kDifferenceMark = 0xffff'ffff;

// What a key list says about each entry, if one of them has or is a part.
constexpr uint8_t kEntryIsKey = 0;
constexpr uint8_t kEntryIsPart = 1;

std::string Seal(std::string_view body, uint32_t format) {
  std::string bytes = ByteWriter().Raw(kMagic).U32(format).Raw(body).Take();
  return bytes + DigestOf(bytes);
}

// The checksum is tested first, so that a flipped bit is not taken for a newer format.
StatusOr<ByteReader> Unseal(std::string_view bytes) {
  if (bytes.size() < kDigestBytes) return Damaged("too short");
  const std::string_view covered = bytes.substr(0, bytes.size() - kDigestBytes);
  if (!bytes.ends_with(DigestOf(covered))) return Damaged("wrong SHA-256");
  ByteReader in(covered);
  const uint32_t format = in.Raw(kMagic.size()) == kMagic ? in.U32().value_or(0) : 0;
  if (format == 0) return Damaged("bad header");
  if (format <= kFormat) return in;
  return MakeStatus(
      StatusCode::kUnimplemented,
      fmt::format(
          "the backup has format {}, and this kvctl reads up to format {}; use a newer kvctl",
          format, kFormat));
}

// REQUIRES: `bytes` begins with kMagic.
uint32_t FormatOfSealed(std::string_view bytes) {
  return ByteReader(bytes.substr(kMagic.size())).U32().value_or(0);
}

// Decodes a list. Stops at the end of the input, so a corrupt count cannot exhaust the memory.
template <typename T>
std::vector<T> TakeList(ByteReader& in, T (*take)(ByteReader&)) {
  std::vector<T> items;
  for (uint32_t left = in.U32().value_or(0); left > 0 && in.ok(); --left) items.push_back(take(in));
  return items;
}

std::string TakeString(ByteReader& in) {
  return std::string(in.String().value_or(""));
}

Digest TakeDigest(ByteReader& in) {
  return Digest(in.Raw(kDigestBytes).value_or(""));
}

void PutPartition(const PartitionRecord& partition, ByteWriter& out) {
  out.Integers(partition.index, partition.keys, partition.bytes);
  out.U32(static_cast<uint32_t>(partition.key_lists.size()));
  for (const Digest& digest : partition.key_lists) out.Raw(digest);
}

PartitionRecord TakePartition(ByteReader& in) {
  return {.index = in.U64().value_or(0),
          .keys = in.U64().value_or(0),
          .bytes = in.U64().value_or(0),
          .key_lists = TakeList(in, TakeDigest)};
}

ValuePiece TakeValuePiece(ByteReader& in) {
  return {.digest = TakeDigest(in), .value_bytes = in.U32().value_or(0)};
}

ListedKey TakeListedKey(ByteReader& in) {
  return {.key = TakeString(in),
          .version = in.U64().value_or(0),
          .expires_at = in.U64().value_or(0),
          .value_hash = in.U64().value_or(0),
          .value_bytes = in.U32().value_or(0),
          .piece = in.U32().value_or(0),
          .slot = in.U32().value_or(0)};
}

void PutParts(const KeyList& list, ByteWriter& out) {
  const auto is_plain = [](const ListedKey& key) { return !key.part && key.parts == 0; };
  if (std::ranges::all_of(list.keys, is_plain)) return;
  for (const ListedKey& key : list.keys) {
    out.Integers(key.part ? kEntryIsPart : kEntryIsKey, key.part.value_or(key.parts));
  }
}

// Returns false if they are malformed.
bool TakeParts(ByteReader& in, KeyList& list) {
  if (in.exhausted()) return true;
  for (ListedKey& key : list.keys) {
    const std::optional<uint8_t> kind = in.U8();
    if (kind == kEntryIsPart) {
      key.part = in.U64();
    } else if (kind == kEntryIsKey) {
      key.parts = in.U64().value_or(0);
    } else {
      return false;
    }
  }
  return in.exhausted();
}

uint32_t TakePosition(ByteReader& in) {
  return in.U32().value_or(0);
}

void PutKeyList(const KeyList& list, ByteWriter& out) {
  out.U32(static_cast<uint32_t>(list.pieces.size()));
  for (const ValuePiece& piece : list.pieces) out.Raw(piece.digest).U32(piece.value_bytes);
  out.U32(static_cast<uint32_t>(list.keys.size()));
  for (const ListedKey& key : list.keys) {
    out.String(key.key);
    out.Integers(key.version, key.expires_at, key.value_hash, key.value_bytes, key.piece, key.slot);
  }
  PutParts(list, out);
}

uint32_t OldestFormatFor(const Manifest& manifest) {
  const auto is_frequent = [](const PartitionRecord& each) { return each.checked_at != 0; };
  const auto has_parts = [](const PartitionRecord& each) { return each.parts != 0; };
  if (std::ranges::any_of(manifest.partitions, is_frequent)) return kFormatOfDifferences;
  if (std::ranges::any_of(manifest.partitions, has_parts)) return kFormatOfParts;
  return manifest.is_one_moment ? kFormatOfOneMoment : kFirstFormat;
}

}  // namespace

void PartitionRecord::Count(const ListedKey& key) {
  ++(key.part ? parts : keys);
  bytes += (key.part ? 0 : key.key.size()) + key.value_bytes;
}

uint64_t Manifest::keys() const {
  uint64_t sum = 0;
  for (const PartitionRecord& partition : partitions) sum += partition.keys;
  return sum;
}

uint64_t Manifest::bytes() const {
  uint64_t sum = 0;
  for (const PartitionRecord& partition : partitions) sum += partition.bytes;
  return sum;
}

absl::uint128 Manifest::progress() const {
  absl::uint128 sum = 0;
  for (const PartitionRecord& partition : partitions) sum += partition.index;
  return sum;
}

Index Manifest::highest_index() const {
  Index highest = 0;
  for (const PartitionRecord& partition : partitions) highest = std::max(highest, partition.index);
  return highest;
}

namespace {

std::string EncodeWithoutAccess(const Manifest& manifest) {
  ByteWriter out;
  out.Raw(manifest.series.cluster_id.ToBytes()).String(manifest.series.prefix);
  out.String(manifest.cluster);
  out.Integers(manifest.started_at, manifest.finished_at, manifest.written_bytes,
               manifest.partition_count);
  out.U32(static_cast<uint32_t>(manifest.partitions.size()));
  for (const PartitionRecord& partition : manifest.partitions) PutPartition(partition, out);
  const uint32_t format = OldestFormatFor(manifest);
  if (format >= kFormatOfParts) {
    out.U8(manifest.is_one_moment ? 1 : 0);
    for (const PartitionRecord& partition : manifest.partitions) out.U64(partition.parts);
  }
  if (format >= kFormatOfDifferences) {
    for (const PartitionRecord& each : manifest.partitions)
      out.Integers(each.checked_at, each.stamp);
  }
  return Seal(out.bytes(), format);
}

StatusOr<Manifest> DecodeWithoutAccess(std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(ByteReader in, Unseal(bytes));
  const auto cluster_id = Uuid::FromBytes(in.Raw(sizeof(Uuid::bytes)).value_or(""));
  Manifest manifest{.series = {cluster_id.value_or(Uuid{}), TakeString(in)},
                    .cluster = TakeString(in),
                    .started_at = in.U64().value_or(0),
                    .finished_at = in.U64().value_or(0),
                    .written_bytes = in.U64().value_or(0),
                    .partition_count = in.U32().value_or(0),
                    .partitions = TakeList(in, TakePartition),
                    .is_one_moment = FormatOfSealed(bytes) == kFormatOfOneMoment};
  if (FormatOfSealed(bytes) >= kFormatOfParts) {
    manifest.is_one_moment = in.U8() == 1;
    for (PartitionRecord& partition : manifest.partitions) partition.parts = in.U64().value_or(0);
  }
  if (FormatOfSealed(bytes) >= kFormatOfDifferences) {
    for (PartitionRecord& partition : manifest.partitions) {
      partition.checked_at = in.U64().value_or(0);
      partition.stamp = in.U64().value_or(0);
    }
  }
  if (!in.exhausted() || manifest.partitions.size() > manifest.partition_count) {
    return Damaged("malformed manifest");
  }
  return manifest;
}

}  // namespace

std::string EncodeManifest(const Manifest& manifest) {
  if (!manifest.access) return EncodeWithoutAccess(manifest);
  ByteWriter out;
  out.String(manifest.access->policy).String(manifest.access->uri_prefix);
  out.U8(manifest.access->is_adopted ? 1 : 0);
  return Seal(out.String(EncodeWithoutAccess(manifest)).bytes(), kFormatOfAccess);
}

StatusOr<Manifest> DecodeManifest(std::string_view bytes) {
  if (!bytes.starts_with(kMagic) || FormatOfSealed(bytes) != kFormatOfAccess) {
    return DecodeWithoutAccess(bytes);
  }
  KVD_ASSIGN_OR_RETURN(ByteReader in, Unseal(bytes));
  AccessRecord record{
      .policy = TakeString(in), .uri_prefix = TakeString(in), .is_adopted = in.U8() == 1};
  KVD_ASSIGN_OR_RETURN(Manifest manifest, DecodeWithoutAccess(in.String().value_or("")));
  if (!in.exhausted()) return Damaged("malformed manifest");
  manifest.access = std::move(record);
  return manifest;
}

std::string EncodePartition(const PartitionRecord& partition) {
  ByteWriter out;
  PutPartition(partition, out);
  if (partition.parts == 0) return Seal(out.bytes(), kFirstFormat);
  return Seal(out.U64(partition.parts).bytes(), kFormatOfParts);
}

StatusOr<PartitionRecord> DecodePartition(std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(ByteReader in, Unseal(bytes));
  PartitionRecord partition = TakePartition(in);
  if (FormatOfSealed(bytes) == kFormatOfParts) partition.parts = in.U64().value_or(0);
  if (!in.exhausted()) return Damaged("malformed partition");
  return partition;
}

Piece EncodeKeyList(const KeyList& list) {
  ByteWriter out;
  PutKeyList(list, out);
  return Pack(out.bytes());
}

StatusOr<KeyList> DecodeKeyList(const Piece& piece) {
  KVD_ASSIGN_OR_RETURN(StoredKeyList stored, DecodeStoredKeyList(piece));
  if (stored.generation != 0) return Damaged("a difference in place of a key list");
  return std::move(stored.added);
}

Piece EncodeStoredKeyList(const StoredKeyList& stored) {
  ByteWriter out;
  if (stored.generation != 0) {
    out.Integers(kDifferenceMark, stored.generation).Raw(stored.base);
    out.U32(static_cast<uint32_t>(stored.removed.size()));
    for (const uint32_t position : stored.removed) out.U32(position);
  }
  PutKeyList(stored.added, out);
  return Pack(out.bytes());
}

StatusOr<StoredKeyList> DecodeStoredKeyList(const Piece& piece) {
  KVD_ASSIGN_OR_RETURN(const std::string content, Unpack(piece));
  ByteReader in(content);
  StoredKeyList stored;
  const bool is_difference = ByteReader(content).U32() == kDifferenceMark;
  if (is_difference) {
    (void)in.U32();
    stored.generation = in.U8().value_or(0);
    stored.base = TakeDigest(in);
    stored.removed = TakeList(in, TakePosition);
  }
  KeyList& list = stored.added;
  list.pieces = TakeList(in, TakeValuePiece);
  list.keys = TakeList(in, TakeListedKey);
  const auto has_place = [&](const ListedKey& key) {
    return key.piece < list.pieces.size() && key.slot < kMaxSlots;
  };
  const bool is_void = is_difference ? stored.generation == 0 : list.keys.empty();
  if (!TakeParts(in, list) || is_void || !std::ranges::all_of(list.keys, has_place)) {
    return Damaged("malformed key list");
  }
  return stored;
}

Piece EncodeValues(const std::vector<std::string>& values) {
  size_t size = sizeof(uint32_t);
  for (const std::string& value : values) size += sizeof(uint32_t) + value.size();
  ByteWriter out;
  out.Reserve(size).U32(static_cast<uint32_t>(values.size()));
  for (const std::string& value : values) out.String(value);
  return Pack(out.bytes());
}

StatusOr<std::vector<std::string>> DecodeValues(const Piece& piece) {
  KVD_ASSIGN_OR_RETURN(const std::string content, Unpack(piece));
  ByteReader in(content);
  std::vector<std::string> values = TakeList(in, TakeString);
  if (!in.exhausted()) return Damaged("malformed values");
  return values;
}

}  // namespace kvd::backup
