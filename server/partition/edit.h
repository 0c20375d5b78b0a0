// An edit changes a key's value together with its parts (common/parts.h), or fills a draft.
// Encoded, it is the `value` of a KeyWrite with Action::kEdit or kDraft:
//
//   base u8 | flags u8 | draft u64 | value | for each part: number u64 | kind u8 | bytes
//
// The value and the bytes have a u32 length.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/parts.h"
#include "common/types.h"

namespace kvd::partition {

struct PartChange {
  static constexpr uint64_t kOverheadBytes = 13;  // In an encoded edit.

  // Log entries store the numeric values of this enum and of Edit::Base.
  enum class Kind : uint8_t {
    kPut = 0,
    kPatch = 1,   // `bytes` is a patch (patch.h). Only with Base::kKey.
    kRemove = 2,  // The part need not exist.
    kStaged = 3,  // A put of the part of that number in Edit::draft. Only with Base::kKey.
  };

  PartNumber number = 0;
  Kind kind = Kind::kPut;
  std::string_view bytes = {};

  // The part afterwards; nullopt: it is absent. A patch that does not fit changes nothing.
  // REQUIRES: it is not staged.
  [[nodiscard]] std::optional<std::string> AppliedTo(
      const std::optional<std::string>& before) const;

  friend bool operator==(const PartChange&, const PartChange&) = default;
};

// Owns none of its bytes.
struct Edit {
  // The parts that `parts` changes. The key loses any others.
  enum class Base : uint8_t {
    kNone = 0,
    kKey = 1,    // Those of the key, which must have some, and the version `if_version`.
    kDraft = 2,  // Those of `draft`, which must have been begun for the same key.
  };

  Base base = Base::kNone;
  Index draft = 0;              // The log entry that began it. It ends with an Action::kEdit.
  std::string_view value = {};  // Of the key. Empty for Action::kDraft.
  bool is_patch = false;        // `value` is a patch of the version `if_version`.
  bool shrinks = false;         // Its maker knows that it adds no data, so a full disk takes it.
  std::vector<PartChange> parts = {};  // In ascending order, each number once.

  // Whether the key keeps its parts, and takes some from `draft`.
  [[nodiscard]] bool is_staged() const { return base == Base::kKey && draft != 0; }

  // The key's value afterwards; nullopt if it is a patch that does not fit.
  [[nodiscard]] std::optional<std::string> ValueAfter(std::string_view before) const;

  // Its size.
  [[nodiscard]] uint64_t value_bytes() const;

  // The size of that value and of the parts that are put or patched, without the staged ones.
  [[nodiscard]] uint64_t stored_bytes() const;

  friend bool operator==(const Edit&, const Edit&) = default;
};

[[nodiscard]] std::string EncodeEdit(const Edit& edit);

// The result points into `encoded`. nullopt if the edit or one of its patches is malformed.
[[nodiscard]] std::optional<Edit> DecodeEdit(std::string_view encoded);

}  // namespace kvd::partition
