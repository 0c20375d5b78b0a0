#include "server/partition/watch.h"

#include <utility>

namespace kvd::partition {
namespace {

constexpr uint64_t kPhaseBits = 3;
constexpr uint64_t kHasView = 4;
constexpr uint64_t kStepShift = 3;
constexpr uint64_t kMostCursors = 1U << 16U;  // More than any cluster has partitions.

void PutVarint(uint64_t value, std::string& out) {
  for (; value >= 0x80; value >>= 7U) out.push_back(static_cast<char>(value | 0x80U));
  out.push_back(static_cast<char>(value));
}

// Returns 0 at the end of `in`, which is then not ok().
uint64_t TakeVarint(ByteReader& in) {
  uint64_t value = 0;
  for (uint32_t shift = 0; shift < 64; shift += 7) {
    const uint64_t byte = in.U8().value_or(0);
    value |= (byte & 0x7FU) << shift;
    if (byte < 0x80) break;
  }
  return value;
}

}  // namespace

uint64_t WatchPage::bytes() const {
  uint64_t sum = 0;
  for (const WatchEvent& event : events) sum += event.bytes();
  return sum;
}

std::string EncodeCursors(std::span<const WatchCursor> cursors) {
  std::string out;
  out.reserve(5 * cursors.size());
  PutVarint(cursors.size(), out);
  uint32_t previous = 0;
  for (const WatchCursor& cursor : cursors) {
    const uint64_t step = cursor.partition.value - std::exchange(previous, cursor.partition.value);
    const bool has_view = cursor.view > cursor.index;
    PutVarint(step << kStepShift | (has_view ? kHasView : 0) | static_cast<uint64_t>(cursor.phase),
              out);
    PutVarint(cursor.index, out);
    if (has_view) PutVarint(cursor.view, out);
    if (!cursor.reads_keys()) continue;
    PutVarint(cursor.next.size(), out);
    out += cursor.next;
  }
  return out;
}

std::optional<std::vector<WatchCursor>> DecodeCursors(ByteReader& in) {
  const uint64_t count = TakeVarint(in);
  if (count == 0 || count > std::min<uint64_t>(kMostCursors, in.rest().size())) return std::nullopt;
  std::vector<WatchCursor> cursors;
  cursors.reserve(count);
  uint64_t partition = 0;
  while (cursors.size() < count) {
    const uint64_t head = TakeVarint(in);
    const uint64_t step = head >> kStepShift;
    partition += step;
    if (partition >= kMostCursors || (step == 0 && !cursors.empty())) return std::nullopt;
    WatchCursor cursor{.partition = PartitionId{static_cast<uint32_t>(partition)},
                       .phase = static_cast<WatchCursor::Phase>(head & kPhaseBits),
                       .index = TakeVarint(in)};
    if ((head & kHasView) != 0) cursor.view = TakeVarint(in);
    if (cursor.reads_keys()) cursor.next = in.Raw(TakeVarint(in)).value_or("");
    cursors.push_back(std::move(cursor));
  }
  if (!in.ok()) return std::nullopt;
  return cursors;
}

}  // namespace kvd::partition
