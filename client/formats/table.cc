#include "client/formats/table.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "client/formats/encoding.h"
#include "client/formats/unicode.h"
#include "common/bytes.h"

namespace kvd::formats {
namespace {

constexpr size_t kMaxCells = 16'384;  // The column limit of a spreadsheet.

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

// Returns whether a spreadsheet may run `text` as a formula, which export prevents by prepending an
// apostrophe. Leading apostrophes are ignored here, so that text such as '=1 gets one too, and
// import can always remove exactly one.
bool NeedsFormulaGuard(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of("' \n"), text.size()));
  if (text.empty() || std::string_view("=+-@\t\r").find(text[0]) == std::string_view::npos) {
    return false;
  }
  const bool is_negative_number =
      text[0] == '-' && text.find_first_not_of("0123456789.", 1) == std::string_view::npos;
  return !is_negative_number;
}

std::string CellText(std::string text) {
  if (NeedsFormulaGuard(text)) text.insert(0, "'");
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
                      char delimiter) {
  const auto is_text = [](std::string_view bytes) {
    return IsUtf8(bytes) && bytes.find('\0') == std::string_view::npos;
  };
  const bool are_text = is_text(key) && is_text(value);
  const auto cell = [&](std::string_view bytes) {
    return CellText(are_text ? std::string(bytes) : ToBase64(bytes));
  };
  return fmt::format("{1}{0}{2}{0}{3}{0}{4}\n", delimiter, cell(key), cell(value),
                     are_text ? "utf-8" : "base64",
                     expires_at == 0 ? "" : std::to_string(expires_at));
}

bool MayBeRetyped(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  constexpr size_t kMostDigitsShown = 11;
  if (text == "true" || text == "false" || text == "True" || text == "False") return true;
  if (text.find_first_not_of("0123456789.,-/:%$eET ") != text.npos) return false;
  if (NeedsFormulaGuard(text) || text.find_first_of(kDigits) == text.npos) return false;
  if (absl::ascii_isalpha(text.front()) || absl::ascii_isalpha(text.back())) return false;
  if (std::ranges::count(text, '.') > 2) return false;  // Such as an IP address.

  // Only a short number in its shortest spelling is saved as it was.
  if (text.starts_with('-')) text.remove_prefix(1);
  const std::string_view whole = text.substr(0, text.find('.'));
  const std::string_view fraction = text.substr(std::min(whole.size() + 1, text.size()));
  const auto is_digits = [&](std::string_view part) {
    return !part.empty() && part.find_first_not_of(kDigits) == part.npos;
  };
  if (!is_digits(whole) || (whole.size() > 1 && whole.front() == '0')) return true;
  if (whole != text && (!is_digits(fraction) || fraction.back() == '0')) return true;
  return whole.size() + fraction.size() > kMostDigitsShown;
}

void RemoveFormulaGuard(std::string& cell) {
  if (cell.starts_with('\'') && NeedsFormulaGuard(cell)) cell.erase(0, 1);
}

}  // namespace kvd::formats
