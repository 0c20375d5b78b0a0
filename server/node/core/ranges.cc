#include "server/node/core/ranges.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/node/core/operation.h"

namespace kvd::node {
namespace {

// The formats go on from those of the tokens in scan.cc.
// Snapshot token: format u8 | id u64 | cluster u64 | (start, end)... | checksum u32.
constexpr uint8_t kSnapshotFormat = 6;
// Stamp: format u8 | cluster u64 | start | end | (partition, keys, version)... | checksum u32.
constexpr uint8_t kStampFormat = 7;
// The token of a replicated snapshot has count u32 | mark varint... between cluster and ranges.
constexpr uint8_t kReplicatedSnapshotFormat = 8;
// A stamp that compares values has RangeDigest::values behind each version.
constexpr uint8_t kValueStampFormat = 9;

// No cluster has more partitions. The limit keeps a forged token from taking much memory.
constexpr uint32_t kMaxMarks = 16384;

std::string WithChecksum(ByteWriter& out) {
  return out.U32(Checksum32(out.bytes())).Take();
}

// Reads what lies between the format and the checksum; nothing if either is wrong.
ByteReader FieldsOf(std::string_view bytes, uint8_t format) {
  const std::string_view checked = bytes.substr(0, bytes.size() - sizeof(uint32_t));
  ByteReader in(checked);
  const bool is_sound =
      in.U8() == format && ByteReader(bytes.substr(checked.size())).U32() == Checksum32(checked);
  return is_sound ? in : ByteReader("");
}

KeyRange ReadRange(ByteReader& in) {
  return {std::string(in.String().value_or("")), std::string(in.String().value_or(""))};
}

bool HasShortBounds(const KeyRange& range) {
  return std::max(range.start.size(), range.end.size()) <= kMaxBoundBytes;
}

}  // namespace

bool SnapshotToken::Covers(KeyRange range) const {
  for (size_t i = 0; i < ranges.size() && !range.empty(); ++i) {
    const auto first = std::ranges::find_if(
        ranges, [&](const KeyRange& each) { return each.Contains(range.start); });
    if (first == ranges.end()) return false;
    if (first->end.empty()) return true;
    range.start = first->end;
  }
  return range.empty();
}

uint64_t ClusterHash(const Uuid& cluster_id) {
  return Hash64(cluster_id.ToBytes()) | 1U;
}

std::string EncodeSnapshotToken(const SnapshotToken& token) {
  ByteWriter out;
  const bool is_replicated = !token.marks.empty();
  out.Integers(is_replicated ? kReplicatedSnapshotFormat : kSnapshotFormat, token.id,
               token.cluster);
  if (is_replicated) out.U32(static_cast<uint32_t>(token.marks.size()));
  for (const Index mark : token.marks) WriteVarint(mark, out);
  for (const KeyRange& range : token.ranges) out.String(range.start).String(range.end);
  return WithChecksum(out);
}

std::optional<SnapshotToken> DecodeSnapshotToken(std::string_view bytes) {
  const bool is_replicated = ByteReader(bytes).U8() == kReplicatedSnapshotFormat;
  ByteReader in = FieldsOf(bytes, is_replicated ? kReplicatedSnapshotFormat : kSnapshotFormat);
  SnapshotToken token{in.U64().value_or(0), in.U64().value_or(0)};
  const uint32_t marks = is_replicated ? in.U32().value_or(0) : 0;
  while (in.ok() && token.marks.size() < std::min(marks, kMaxMarks))
    token.marks.push_back(ReadVarint(in));
  while (in.ok() && !in.exhausted() && token.ranges.size() < kMaxRanges)
    token.ranges.push_back(ReadRange(in));
  const bool is_sound = in.exhausted() && token.id != 0 && token.cluster != 0 &&
                        token.marks.size() == marks && is_replicated == (marks != 0) &&
                        std::ranges::all_of(token.ranges, HasShortBounds);
  return is_sound ? std::optional(std::move(token)) : std::nullopt;
}

std::string EncodeStamp(const RangeCheck& check) {
  ByteWriter out;
  out.Integers(check.compares_values ? kValueStampFormat : kStampFormat, check.cluster);
  out.String(check.range.start).String(check.range.end);
  for (const auto& [partition, digest] : check.expected) {
    out.Integers(partition.value, digest.keys, digest.highest);
    if (check.compares_values) out.U64(digest.values);
  }
  return WithChecksum(out);
}

std::optional<RangeCheck> DecodeStamp(std::string_view bytes) {
  const bool compares_values = ByteReader(bytes).U8() == kValueStampFormat;
  ByteReader in = FieldsOf(bytes, compares_values ? kValueStampFormat : kStampFormat);
  const uint64_t cluster = in.U64().value_or(0);
  RangeCheck check{.range = ReadRange(in), .cluster = cluster, .compares_values = compares_values};
  while (in.ok() && !in.exhausted() && check.expected.size() <= kMaxCheckedKeys) {
    const PartitionId partition{in.U32().value_or(0)};
    check.expected[partition] = {in.U32().value_or(0), in.U64().value_or(0),
                                 compares_values ? in.U64().value_or(0) : 0};
  }
  const bool is_sound = in.exhausted() && HasShortBounds(check.range);
  return is_sound ? std::optional(std::move(check)) : std::nullopt;
}

Refusal WrongSnapshotToken(std::string_view field) {
  return BadRequest(field,
                    "the token of the snapshot is damaged, or of another cluster; take a new "
                    "snapshot");
}

std::optional<Refusal> RefuseRanges(std::span<const RangeCheck> ranges, HoldPurpose purpose,
                                    const Uuid& cluster_id) {
  const bool is_check = purpose == HoldPurpose::kCheck;
  if (ranges.empty() || ranges.size() > kMaxRanges) {
    return BadRequest(
        is_check ? "items" : "ranges",
        ranges.empty()
            ? "a snapshot has no range; give one, which may be of all keys"
            : fmt::format(
                  "a {} has more than {} ranges, which is the limit; use fewer and wider ones",
                  is_check ? "transaction" : "snapshot", kMaxRanges));
  }
  uint64_t keys = 0;
  for (const RangeCheck& check : ranges) {
    keys += check.keys();
    if (check.cluster == 0 || check.cluster == ClusterHash(cluster_id)) continue;
    if (!is_check) return WrongSnapshotToken("release");
    return BadRequest("items", "a stamp is of another cluster; not written: scan the range again");
  }
  if (keys <= kMaxCheckedKeys) return std::nullopt;
  return BadRequest("items", fmt::format("the ranges of the transaction have {} keys, the limit is "
                                         "{}; not written: check narrower ranges",
                                         keys, kMaxCheckedKeys));
}

std::optional<PartitionId> OnlyPartitionOf(const KeyRange& range, const KeyPlacement& placement) {
  const std::string_view start = range.start;
  const size_t close = start.find('}', start.find('{'));
  if (close == std::string_view::npos) return std::nullopt;
  const std::string_view prefix = start.substr(0, close + 1);
  if (!KeyRange::OfPrefix(prefix).Covers(range)) return std::nullopt;
  return placement.PartitionOfPrefix(prefix);
}

std::vector<PartitionId> PartitionsOf(std::span<const RangeCheck> ranges,
                                      const KeyPlacement& placement) {
  std::set<PartitionId> some;
  for (const RangeCheck& check : ranges) {
    if (check.range.empty()) continue;
    if (const auto only = OnlyPartitionOf(check.range, placement)) {
      some.insert(*only);
      continue;
    }
    std::vector<PartitionId> all(placement.partitions);
    for (uint32_t p = 0; p < placement.partitions; ++p) all[p] = PartitionId{p};
    return all;
  }
  return {some.begin(), some.end()};
}

}  // namespace kvd::node
