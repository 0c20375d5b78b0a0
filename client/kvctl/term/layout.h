// Text for people: colours, columns, and figures short enough to read at a glance.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/term/escape.h"
#include "common/clock.h"
#include "common/text.h"
#include "common/unicode/width.h"

namespace kvd::kvctl {

enum class Tint : uint8_t { kNone, kBold, kGreen, kYellow, kRed };

// `text` in that tint; unchanged unless `colour`.
[[nodiscard]] std::string Paint(std::string_view text, Tint tint, bool colour);

// `text` in the `n`th of a cycle of colours, none of which is red.
[[nodiscard]] std::string PaintNth(std::string_view text, size_t n, bool colour);

// "812", "12.3K", "1.20M".
[[nodiscard]] std::string FormatCount(uint64_t count);

// "0.8s", "42s", "4m12s", "3h 4m", "3d 4h".
[[nodiscard]] std::string FormatAge(Duration age);

// "0.42 ms", "12.3 ms", "1.52 s".
[[nodiscard]] std::string FormatLatency(Duration took);

// A line of title, progress bar and figures, at most `columns` wide. The bar shrinks first.
// REQUIRES: UTF-8.
[[nodiscard]] std::string BarLine(const std::string& title, uint64_t percent,
                                  const std::string& figures, size_t columns);

// A text table. Columns are as wide as their widest cell, two spaces apart; numbers align right.
class Table {
 public:
  enum class Align : uint8_t { kLeft, kRight };

  void AddColumns(std::initializer_list<std::string_view> names, Align align = Align::kLeft);

  struct Cell {
    std::string text;
    Tint tint = Tint::kNone;
  };
  // Adds a row; empty cells show as "-". REQUIRES: `row` has one cell per column.
  void AddRow(std::vector<Cell> row);

  // Drops columns until the table is at most `columns` wide: first empty ones, then those named in
  // `dispensable`, in that order. Call it after the last AddRow().
  void Fit(size_t columns, std::initializer_list<std::string_view> dispensable);

  // The heading and the rows, each ending in a newline and in no spaces.
  [[nodiscard]] std::string Render(bool colour) const;

 private:
  struct Column {
    std::string name;
    Align align = Align::kLeft;
    size_t width = 0;
  };

  [[nodiscard]] std::string Line(const std::vector<Cell>& cells, bool colour) const;
  [[nodiscard]] size_t Width() const;
  [[nodiscard]] bool SaysNothing(size_t column) const;
  void Drop(size_t column);

  std::vector<Column> columns_;
  std::vector<std::vector<Cell>> rows_;
};

}  // namespace kvd::kvctl
