#include "server/partition/append.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/bytes.h"
#include "common/event_log.h"

namespace kvd::partition {

void AddEvent(std::string_view value, KeyWrite& append) {
  append.value = ByteWriter(std::move(append.value)).String(value).Take();
}

std::vector<std::string_view> EventsOf(const KeyWrite& append) {
  std::vector<std::string_view> values;
  for (ByteReader in(append.value); !in.exhausted();) {
    const auto value = in.String();
    if (!value) return {};
    values.push_back(*value);
  }
  return values;
}

Mutation TakeAppends(Mutation& items) {
  std::vector<KeyWrite>& writes = items.writes;
  const auto others = std::ranges::stable_partition(writes, &KeyWrite::is_append).begin();
  Mutation appends;
  appends.writes.assign(std::make_move_iterator(writes.begin()), std::make_move_iterator(others));
  writes.erase(writes.begin(), others);
  return appends;
}

std::string EncodePositions(std::span<const uint64_t> positions) {
  ByteWriter out;
  for (const uint64_t position : positions) out.U64(position);
  return out.Take();
}

std::vector<uint64_t> DecodePositions(std::string_view bytes) {
  std::vector<uint64_t> positions;
  ByteReader in(bytes);
  while (const auto position = in.U64()) positions.push_back(*position);
  return positions;
}

std::string PreparedPositions(std::span<const KeyWrite> items, std::span<const KeyWrite> prepared) {
  std::vector<uint64_t> positions;
  for (const KeyWrite& item : items) {
    if (!item.is_append()) continue;
    const auto counter = std::ranges::find(prepared, item.key, &KeyWrite::key);
    if (counter != prepared.end())
      positions.push_back(ParseEventCounter(counter->value).value_or(0));
  }
  return EncodePositions(positions);
}

}  // namespace kvd::partition
