// The records of CSV and TSV. The first rows tell the delimiter, and whether there is a header.
// Where they allow two readings, the table is refused.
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

// What the user has said; nullopt: nothing.
struct TableOptions {
  std::optional<char> delimiter{};
  std::optional<bool> has_header{};
};

// Whether the text is surely a table of keys and values. Takes nothing from `in`.
[[nodiscard]] bool LooksLikeTable(Cursor& in);

[[nodiscard]] std::variant<std::unique_ptr<RecordReader>, Flaw> ReadTableRecords(
    Cursor& in, TableOptions options, UnixMillis now);

}  // namespace kvd::formats
