#include "server/node/watch/watch_token.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/node/core/operation.h"

namespace kvd::node {
namespace {

constexpr uint8_t kTokenWithoutReigns = 1;
constexpr uint8_t kTokenWithReigns = 2;

uint64_t HashOf(const WatchQuery& query) {
  return Hash64(query.key + (query.is_prefix ? '*' : '='));
}

uint64_t HashOf(const topology::Topology& cluster) {
  return Hash64(cluster.cluster_id.ToBytes());
}

std::vector<WatchCursor> AllCursors(const WatchQuery& query, const KeyPlacement& placement,
                                    WatchCursor::Phase phase) {
  const std::vector<PartitionId> partitions = WatchedPartitions(query, placement);
  std::vector<WatchCursor> cursors;
  cursors.reserve(partitions.size());
  for (const PartitionId partition : partitions) cursors.push_back({partition, phase});
  return cursors;
}

Refusal Unusable(std::string_view why) {
  return BadRequest("resume", fmt::format("the token {}; begin without a token", why));
}

bool HasRightChecksum(std::string_view token) {
  if (token.size() <= sizeof(uint32_t)) return false;
  const size_t size = token.size() - sizeof(uint32_t);
  return ByteReader(token.substr(size)).U32() == Checksum32(token.substr(0, size));
}

// Reads the cursors of a token. nullopt unless they are of the same partitions as `expected`.
std::optional<std::vector<WatchCursor>> ReadCursors(ByteReader& in, uint8_t format,
                                                    const WatchQuery& query,
                                                    const std::vector<WatchCursor>& expected) {
  std::vector<WatchCursor> cursors;
  while (!in.rest().empty() && cursors.size() < expected.size()) {
    auto lane = partition::DecodeCursors(in);
    if (!lane) return std::nullopt;
    if (format == kTokenWithReigns && !partition::DecodeReigns(in, *lane)) return std::nullopt;
    std::ranges::move(*lane, std::back_inserter(cursors));
  }
  std::ranges::sort(cursors, {}, &WatchCursor::partition);
  const auto fits = [&](const WatchCursor& cursor, const WatchCursor& other) {
    constexpr size_t kLongestNext = 2 * 4096;
    return cursor.partition == other.partition && IsCursorOf(query, cursor) &&
           cursor.next.size() <= kLongestNext;
  };
  if (!in.exhausted() || !std::ranges::equal(cursors, expected, fits)) return std::nullopt;
  return cursors;
}

}  // namespace

std::vector<PartitionId> WatchedPartitions(const WatchQuery& query, const KeyPlacement& placement) {
  const std::optional<PartitionId> only =
      query.is_prefix ? placement.PartitionOfPrefix(query.key) : placement.PartitionOf(query.key);
  if (only) return {*only};
  std::vector<PartitionId> all(placement.partitions);
  for (uint32_t p = 0; p < placement.partitions; ++p) all[p] = PartitionId{p};
  return all;
}

std::string TokenHead(const WatchQuery& query, const topology::Topology& cluster) {
  ByteWriter head;
  head.U64(HashOf(query)).U64(HashOf(cluster));
  return head.U32(cluster.partitions()).U8(cluster.key_tags ? 1 : 0).bytes();
}

std::string MakeToken(std::string_view head, std::span<const Lane* const> lanes) {
  const bool has_reigns = std::ranges::any_of(
      lanes, [](const Lane* lane) { return lane->reigns != partition::kNoReigns; });
  ByteWriter token;
  token.U8(has_reigns ? kTokenWithReigns : kTokenWithoutReigns).Raw(head);
  for (const Lane* lane : lanes) {
    token.Raw(lane->cursors);
    if (has_reigns) token.Raw(lane->reigns);
  }
  const uint32_t checksum = Checksum32(token.bytes());
  return token.U32(checksum).Take();
}

std::variant<std::vector<WatchCursor>, Refusal> FirstCursors(const WatchRequest& request,
                                                             const topology::Topology& cluster) {
  using Phase = WatchCursor::Phase;
  const KeyPlacement placement = cluster.key_placement();
  const std::string_view token = request.resume;
  if (token.empty()) {
    return AllCursors(request.query, placement, request.from_now ? Phase::kNow : Phase::kState);
  }
  if (!HasRightChecksum(token)) return Unusable("is damaged, or is not of a watch");
  ByteReader in(token.substr(0, token.size() - sizeof(uint32_t)));
  const uint8_t format = in.U8().value_or(0);
  if (format != kTokenWithoutReigns && format != kTokenWithReigns) {
    return Unusable("is of a later release");
  }
  if (in.U64() != HashOf(request.query)) return Unusable("is of a watch of other keys");
  const bool is_of_this_cluster = in.U64() == HashOf(cluster);
  if (!is_of_this_cluster && request.strict) {
    return Refusal{.reason = Reason::kHistoryLost,
                   .message =
                       "the token is of another cluster, or of this one before it was "
                       "recovered; check the endpoints, or begin without a token",
                   .metadata = {{"history", "lost"}}};
  }
  if (in.U32() != placement.partitions || in.U8() != (placement.tags ? 1 : 0)) {
    return Unusable("is of another cluster, whose partitions have other keys");
  }
  std::vector<WatchCursor> anew = AllCursors(request.query, placement, Phase::kRestart);
  if (!is_of_this_cluster) return anew;
  if (auto cursors = ReadCursors(in, format, request.query, anew)) return *std::move(cursors);
  return Unusable("is damaged");
}

}  // namespace kvd::node
