#include "tests/simulation/rules/append_rules.h"

#include <fmt/format.h>

#include <cstdlib>
#include <utility>

#include "common/bytes.h"

namespace kvd::simulation {

std::string KeyOfEvent(const std::string& log, uint64_t position) {
  return fmt::format("{}/{:020}", log, position);
}

partition::KeyWrite AppendOf(const std::string& log, const std::vector<std::string>& values) {
  ByteWriter encoded;
  for (const std::string& value : values) encoded.String(value);
  return {.key = log, .action = partition::KeyWrite::Action::kAppend, .value = encoded.Take()};
}

std::vector<uint64_t> PositionsIn(const partition::Written& written) {
  std::vector<uint64_t> positions;
  for (ByteReader in(written.bytes); !in.exhausted();) positions.push_back(in.U64().value());
  return positions;
}

partition::Mutation SelectItems(const partition::Mutation& mutation, bool appends) {
  partition::Mutation selected(mutation.writes);
  std::erase_if(selected.writes, [&](const auto& item) { return item.is_append() != appends; });
  return selected;
}

PlacedAppends PlaceAppends(const partition::Mutation& mutation, const KeyStates& keys) {
  PlacedAppends placed{mutation};
  ByteWriter positions;
  for (size_t i = 0; i < mutation.writes.size(); ++i) {
    const partition::KeyWrite& append = mutation.writes[i];
    if (!append.is_append()) continue;
    const auto found = keys.find(append.key);
    uint64_t last =
        found != keys.end() ? std::strtoull(found->second.value.c_str(), nullptr, 10) : 0;
    for (ByteReader values(append.value); !values.exhausted();) {
      placed.puts.writes.push_back({.key = KeyOfEvent(append.key, ++last),
                                    .value = std::string(values.String().value()),
                                    .lifetime = append.lifetime});
    }
    partition::KeyWrite& counter = placed.puts.writes[i];
    counter.action = partition::KeyWrite::Action::kPut;
    counter.value = std::to_string(last);
    counter.lifetime = {};
    placed.puts.is_batch = true;
    positions.U64(last);
  }
  placed.positions = positions.Take();
  return placed;
}

}  // namespace kvd::simulation
