#include "client/formats/table.h"

#include <fmt/format.h>

#include <utility>

#include "absl/strings/str_replace.h"
#include "client/formats/cell_guard.h"
#include "client/formats/cursor.h"
#include "client/formats/encoding.h"
#include "common/bytes.h"

namespace kvd::formats {
namespace {

constexpr size_t kMaxCells = 16'384;  // The column limit of a spreadsheet.

constexpr std::string_view kGuardedEncoding = "utf-8-guarded";
constexpr std::string_view kRawEncoding = "utf-8-raw";

class RowReader {
 public:
  RowReader(Cursor& in, Dialect dialect) : in_(in), dialect_(dialect) {}

  Row Read() {
    do {
      if (row_.cells.size() == kMaxCells) GiveUp(in_.place(), "has too many cells");
      ReadCell();
    } while (!row_.flaw && in_.TakeIf({&dialect_.delimiter, 1}));
    if (!row_.flaw) in_.TakeLineEnd();
    return std::move(row_);
  }

 private:
  void ReadCell() {
    while (dialect_.skips_spaces && !row_.cells.empty() && in_.TakeIf(" ") && Count()) continue;
    row_.cells.push_back({.place = in_.place()});
    if (in_.TakeIf("\"")) return ReadQuoted();
    while (!EndsCell() && Count()) row_.cells.back().text += static_cast<char>(in_.Take());
  }

  void ReadQuoted() {
    Cell& cell = row_.cells.back();
    while (Count()) {
      const int byte = in_.Take();
      if (byte == Cursor::kEnd) return GiveUp(cell.place, "a quote is open; close it");
      if (byte == '"' && !in_.TakeIf("\"")) break;
      cell.text += static_cast<char>(byte);
    }
    if (EndsCell()) return;
    GiveUp(in_.place(), fmt::format("text follows the end of the quote that begins in line {}; a "
                                    "quote within quotes is written twice",
                                    cell.place.line));
  }

  bool EndsCell() {
    const int byte = in_.Peek();
    return byte == dialect_.delimiter || byte == '\n' || byte == '\r' || byte == Cursor::kEnd;
  }

  bool Count() {
    if (++bytes_ > kMaxCellBytes) GiveUp(row_.cells.back().place, TooLarge("a row"));
    return !row_.flaw;
  }

  void GiveUp(Place place, std::string why) {
    if (!row_.flaw) row_.flaw = Flaw{place, std::move(why), /*is_final=*/true};
  }

  Cursor& in_;
  const Dialect dialect_;
  Row row_;
  size_t bytes_ = 0;
};

std::string CellText(std::string text) {
  if (text.find_first_of(",;\t\r\n\" ") == std::string::npos && !text.starts_with(kByteOrderMark))
    return text;
  return '"' + absl::StrReplaceAll(text, {{"\"", "\"\""}}) + '"';
}

}  // namespace

size_t Row::width() const {
  size_t width = cells.size();
  while (width > 0 && cells[width - 1].text.empty()) --width;
  return width;
}

std::optional<Row> ReadRow(Cursor& in, Dialect dialect) {
  // Concatenated files may have a byte order mark before any row.
  for (in.SkipMarks(); in.Peek() != Cursor::kEnd; in.SkipMarks()) {
    Row row = RowReader(in, dialect).Read();
    const std::string& first = row.cells.front().text;
    const bool is_blank = row.cells.size() == 1 && first.find_first_not_of(" \t") == first.npos;
    if (row.flaw || (row.width() > 0 && !is_blank)) return row;
  }
  return std::nullopt;
}

std::string ExportHeader(char delimiter) {
  return fmt::format("key{0}value{0}encoding{0}expires_at_ms\n", delimiter);
}

std::string ExportRow(std::string_view key, std::string_view value, UnixMillis expires_at,
                      char delimiter, CellStyle style) {
  const auto is_text = [](std::string_view bytes) {
    return IsUtf8(bytes) && bytes.find('\0') == std::string_view::npos;
  };
  const bool are_text = is_text(key) && is_text(value);
  const auto styled = [style](std::string text) {
    return style == CellStyle::kRaw ? std::move(text) : GuardCell(text);
  };
  const std::string key_cell = styled(are_text ? std::string(key) : ToBase64(key));
  const std::string value_cell = styled(are_text ? std::string(value) : ToBase64(value));
  std::string_view encoding = "utf-8";
  if (!are_text) {
    encoding = "base64";
  } else if (key_cell != key || value_cell != value) {
    encoding = kGuardedEncoding;
  } else if (HasFormulaGuard(key) || HasFormulaGuard(value)) {
    encoding = kRawEncoding;
  }
  return fmt::format("{1}{0}{2}{0}{3}{0}{4}\n", delimiter, CellText(key_cell), CellText(value_cell),
                     encoding, expires_at == 0 ? "" : styled(std::to_string(expires_at)));
}

void RemoveGuards(Fields& row) {
  const std::string encoding = row.encoding ? row.encoding->text : "";
  if (encoding == kGuardedEncoding || encoding == kRawEncoding) row.encoding.reset();
  if (row.expires_at_ms) row.expires_at_ms->text = UnguardCell(row.expires_at_ms->text);
  if (encoding == kRawEncoding) return;
  for (const Field field : {&Fields::key, &Fields::value}) {
    std::optional<Cell>& cell = row.*field;
    if (!cell) continue;
    if (encoding == kGuardedEncoding || encoding == "base64") {
      cell->text = UnguardCell(cell->text);
    } else if (HasFormulaGuard(cell->text)) {
      cell->text.erase(0, 1);
    }
  }
}

}  // namespace kvd::formats
