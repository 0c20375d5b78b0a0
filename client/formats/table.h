// Rows of CSV (RFC 4180) and TSV, as spreadsheets read and save them. Debian's libcsv is not used
// because it reports no positions and cannot limit the size of a cell.
//
// Pure. Threading: no shared state.
#pragma once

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

// Format the rows of an export. Binary data is written as base64. A cell that a spreadsheet would
// run as a formula is prefixed with an apostrophe. `expires_at` 0: never.
[[nodiscard]] std::string ExportHeader(char delimiter);
[[nodiscard]] std::string ExportRow(std::string_view key, std::string_view value,
                                    UnixMillis expires_at, char delimiter);

// Whether a spreadsheet may read `text` as a number, a date or a truth value, and save it in
// another spelling: 007, 1.10, 1e5, 3-4, true, or a number of more than 11 digits.
[[nodiscard]] bool MayBeRetyped(std::string_view text);

// Removes the apostrophe that ExportRow() has added.
void RemoveFormulaGuard(std::string& cell);

}  // namespace kvd::formats
