// Reads records from CSV and TSV. The delimiter and the presence of a header are detected from the
// first rows. An ambiguous table is rejected.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <memory>
#include <optional>
#include <variant>

#include "client/formats/cursor.h"
#include "client/formats/record.h"
#include "common/clock.h"

namespace kvd::formats {

// The user's explicit choices; nullopt: detect.
struct TableOptions {
  std::optional<char> delimiter{};
  std::optional<bool> has_header{};
};

// Whether the text is certainly a table of keys and values. Does not advance `in`.
[[nodiscard]] bool LooksLikeTable(Cursor& in);

[[nodiscard]] std::variant<std::unique_ptr<RecordReader>, Flaw> ReadTableRecords(
    Cursor& in, TableOptions options, UnixMillis now);

}  // namespace kvd::formats
