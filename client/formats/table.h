// Rows of CSV (RFC 4180) and TSV, as spreadsheets read and save them. Debian's libcsv is not used
// because it reports no positions and cannot limit the size of a cell.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/formats/cursor.h"
#include "client/formats/record.h"
#include "common/clock.h"

namespace kvd::formats {

struct Dialect {
  char delimiter = ',';
  bool skips_spaces = false;  // Skip spaces after a delimiter.
};

struct Row {
  std::vector<Cell> cells{};   // Never empty.
  std::optional<Flaw> flaw{};  // A parse error, after which the input cannot be read further.

  // The number of cells, excluding trailing empty ones.
  [[nodiscard]] size_t width() const;
};

// Returns the next row that has a non-empty cell, or nullopt at the end.
[[nodiscard]] std::optional<Row> ReadRow(Cursor& in, Dialect dialect);

enum class CellStyle : uint8_t {
  kGuarded,  // For spreadsheets; see cell_guard.h.
  kRaw,      // For programs.
};

// Format the rows of an export. `expires_at` 0: never. The column "encoding" says how to read the
// key and the value of its row, because that survives when a spreadsheet sorts and saves the rows:
//
//   utf-8           as they are, except for the formula guard of earlier releases
//   utf-8-guarded   after GuardCell()
//   utf-8-raw       as they are, although one begins like such a formula guard
//   base64          binary data, perhaps after an apostrophe
[[nodiscard]] std::string ExportHeader(char delimiter);
[[nodiscard]] std::string ExportRow(std::string_view key, std::string_view value,
                                    UnixMillis expires_at, char delimiter,
                                    CellStyle style = CellStyle::kGuarded);

// Removes the apostrophes that an export has added to a row, and the encodings that only tables
// have. Call it only for a table with the column "encoding", because other tables are no exports.
void RemoveGuards(Fields& row);

}  // namespace kvd::formats
