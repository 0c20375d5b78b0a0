#include "server/partition/watch.h"

#include <utility>

#include "common/bytes.h"

namespace kvd::partition {
namespace {

constexpr uint64_t kPhaseBits = 3;
constexpr uint64_t kHasView = 4;
constexpr uint64_t kStepShift = 3;
constexpr uint64_t kMostCursors = 1U << 16U;  // More than any cluster has partitions.

void TakeView(ByteReader& in, WatchCursor& cursor) {
  cursor.view = ReadVarint(in);
  if (cursor.view != 0) return;
  const auto items = static_cast<uint32_t>(ReadVarint(in));
  cursor.view = ReadVarint(in);
  if (cursor.view > cursor.index) cursor.items = items;
}

}  // namespace

uint64_t WatchPage::bytes() const {
  uint64_t sum = 0;
  for (const WatchEvent& event : events) sum += event.bytes();
  return sum;
}

std::string EncodeCursors(std::span<const WatchCursor> cursors) {
  ByteWriter out;
  out.Reserve(5 * cursors.size());
  WriteVarint(cursors.size(), out);
  uint32_t previous = 0;
  for (const WatchCursor& cursor : cursors) {
    const uint64_t step = cursor.partition.value - std::exchange(previous, cursor.partition.value);
    const bool has_view = cursor.view > cursor.index;
    WriteVarint(
        step << kStepShift | (has_view ? kHasView : 0) | static_cast<uint64_t>(cursor.phase), out);
    WriteVarint(cursor.index, out);
    if (has_view && cursor.items != 0) {
      WriteVarint(0, out);
      WriteVarint(cursor.items, out);
    }
    if (has_view) WriteVarint(cursor.view, out);
    if (!cursor.reads_keys()) continue;
    WriteVarint(cursor.next.size(), out);
    out.Raw(cursor.next);
  }
  return out.Take();
}

std::optional<std::vector<WatchCursor>> DecodeCursors(ByteReader& in) {
  const uint64_t count = ReadVarint(in);
  if (count == 0 || count > std::min<uint64_t>(kMostCursors, in.rest().size())) return std::nullopt;
  std::vector<WatchCursor> cursors;
  cursors.reserve(count);
  uint64_t partition = 0;
  while (cursors.size() < count) {
    const uint64_t head = ReadVarint(in);
    const uint64_t step = head >> kStepShift;
    partition += step;
    if (partition >= kMostCursors || (step == 0 && !cursors.empty())) return std::nullopt;
    WatchCursor cursor{.partition = PartitionId{static_cast<uint32_t>(partition)},
                       .phase = static_cast<WatchCursor::Phase>(head & kPhaseBits),
                       .index = ReadVarint(in)};
    if ((head & kHasView) != 0) TakeView(in, cursor);
    if (cursor.reads_keys()) cursor.next = in.Raw(ReadVarint(in)).value_or("");
    cursors.push_back(std::move(cursor));
  }
  if (!in.ok()) return std::nullopt;
  return cursors;
}

std::string EncodeReigns(std::span<const WatchCursor> cursors) {
  std::vector<uint64_t> nonces;
  ByteWriter reigns;
  for (const WatchCursor& cursor : cursors) {
    WriteVarint(cursor.reign.term, reigns);
    if (cursor.reign.term == 0) continue;
    const size_t position = std::ranges::find(nonces, cursor.reign.nonce) - nonces.begin();
    if (position == nonces.size()) nonces.push_back(cursor.reign.nonce);
    WriteVarint(position, reigns);
  }
  if (nonces.empty()) return std::string(kNoReigns);
  ByteWriter out;
  WriteVarint(nonces.size(), out);
  for (const uint64_t nonce : nonces) out.U64(nonce);
  return out.Raw(reigns.bytes()).Take();
}

bool DecodeReigns(ByteReader& in, std::span<WatchCursor> cursors) {
  const uint64_t count = ReadVarint(in);
  if (count == 0 || count > cursors.size()) return count == 0 && in.ok();
  std::vector<uint64_t> nonces(count);
  for (uint64_t& nonce : nonces) nonce = in.U64().value_or(0);
  for (WatchCursor& cursor : cursors) {
    const Term term = ReadVarint(in);
    if (term == 0) continue;
    const uint64_t position = ReadVarint(in);
    if (position >= count) return false;
    cursor.reign = {term, nonces[position]};
  }
  return in.ok();
}

}  // namespace kvd::partition
