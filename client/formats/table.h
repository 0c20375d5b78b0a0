// Rows of CSV (RFC 4180) and TSV, as spreadsheets read and save them. Debian's libcsv knows neither
// lines nor columns, and no limit for a cell.
//
// Pure. Threading: values.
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
  bool skips_spaces = false;  // After a delimiter.
};

struct Row {
  std::vector<Cell> cells{};   // One at least.
  std::optional<Flaw> flaw{};  // It is final.

  // Without the empty cells at the end.
  [[nodiscard]] size_t width() const;
};

// The next row with a cell that is not empty; nullopt at the end.
[[nodiscard]] std::optional<Row> ReadRow(Cursor& in, Dialect dialect);

// The rows of an export. Bytes that are no text are written as base64. A cell that a spreadsheet
// would run as a formula gets an apostrophe before it. `expires_at` 0: never.
[[nodiscard]] std::string ExportHeader(char delimiter);
[[nodiscard]] std::string ExportRow(std::string_view key, std::string_view value,
                                    UnixMillis expires_at, char delimiter);

// Removes the apostrophe that ExportRow() has added.
void RemoveFormulaGuard(std::string& cell);

}  // namespace kvd::formats
