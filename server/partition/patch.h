// A patch replaces byte ranges of a value, so that a small change of a large value is a small log
// entry. It is the `value` of a KeyWrite with Action::kPatch:
//
//   size before u32 | for each range: bytes kept before it u32 | bytes erased u32 | new bytes
//
// The new bytes have a u32 length. What follows the last range is kept.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/partition/operation.h"

namespace kvd::partition {

// The sizes of the value that a patch fits, and of the value that it makes.
struct PatchSizes {
  uint64_t before = 0;
  uint64_t after = 0;

  friend bool operator==(const PatchSizes&, const PatchSizes&) = default;
};

// A patch that turns `before` into `after`. It takes linear time, and is small if they differ in
// few places. It is at most 16 bytes larger than `after`.
[[nodiscard]] std::string MakePatch(std::string_view before, std::string_view after);

// nullopt if the patch is malformed.
[[nodiscard]] std::optional<PatchSizes> SizesOfPatch(std::string_view patch);

[[nodiscard]] inline bool PatchFits(std::string_view patch, uint64_t value_bytes) {
  const auto sizes = SizesOfPatch(patch);
  return sizes && sizes->before == value_bytes;
}

// nullopt if the patch is malformed, or is for a value of another size.
[[nodiscard]] std::optional<std::string> ApplyPatch(std::string_view patch,
                                                    std::string_view before);

// The size of the value that a put or a patch stores; 0 for other writes.
[[nodiscard]] inline uint64_t StoredBytesOf(const KeyWrite& write) {
  if (!write.is_patch()) return write.value.size();
  return SizesOfPatch(write.value).value_or(PatchSizes()).after;
}

}  // namespace kvd::partition
