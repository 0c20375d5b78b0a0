// Key lists as differences from earlier ones.
//
// A full list has generation 0, and each change adds one. The base of a difference is the list
// whose generation lacks the lowest set bit of its own (skip deltas): 7 rests on 6, 4 and 0. So a
// list is read from at most nine pieces, and half of all differences hold the changes of only one
// backup.
//
// A list is stored in full once about a quarter of it has changed.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "client/backup/format.h"
#include "common/status.h"

namespace kvd::backup {

using KeyListSource = std::function<StatusOr<KeyList>(const Digest&)>;

struct NamedKeyList {
  Digest digest{};
  KeyList list{};
};

[[nodiscard]] constexpr uint8_t BaseGenerationOf(uint8_t generation) {
  return static_cast<uint8_t>(generation & (generation - 1));
}

// Encodes `list`, which takes the place of `earlier`: as a difference if that is small, or else in
// full. nullopt if the two are equal.
[[nodiscard]] StatusOr<std::optional<Piece>> EncodeSuccessor(const KeyList& list,
                                                             const NamedKeyList& earlier,
                                                             const KeyListSource& read);

// The result names only the pieces that its keys use. kDataLoss if the two do not fit.
[[nodiscard]] StatusOr<KeyList> ApplyDifference(KeyList base, StoredKeyList difference);

}  // namespace kvd::backup
