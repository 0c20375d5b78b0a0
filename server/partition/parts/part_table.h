// The records in a partition's table of parts (storage::PartTableOf()). The parts of one key or
// draft are a set, which is one range of the table. Numbers in keys are big-endian.
//
//   head of a set    id u64                  count u64 | bytes u64 | highest number u64
//   part             id u64 | number u64     its bytes
//   trash list       0 u64 | position u64    id u64
//
// A set without a head is trash.
//
// Pure but for reading the store. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/key_range.h"
#include "common/parts.h"
#include "common/status.h"
#include "server/storage/store.h"

namespace kvd::partition {

using storage::PartsId;

inline constexpr PartsId kTrashList = 0;

struct PartAddress {
  PartsId id = 0;
  std::optional<PartNumber> number = {};  // nullopt: the head.

  [[nodiscard]] static PartAddress Of(std::string_view key);
  [[nodiscard]] std::string Key() const;

  // From here to the end of the set.
  [[nodiscard]] KeyRange Rest() const { return {Key(), PartAddress{id + 1}.Key()}; }
};

struct SetHead {
  storage::PartsSize size = {};
  PartNumber highest = 0;  // No part has a higher number, which spares new parts a lookup.

  // DATA_LOSS if the record is absent or malformed.
  [[nodiscard]] static StatusOr<SetHead> Decode(std::optional<std::string_view> record);
  [[nodiscard]] std::string Encode() const;

  [[nodiscard]] bool MayHave(PartNumber number) const {
    return size.count > 0 && number <= highest;
  }
};

}  // namespace kvd::partition
