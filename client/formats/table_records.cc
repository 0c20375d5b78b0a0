#include "client/formats/table_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "client/formats/table.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::formats {
namespace {

constexpr size_t kSampleBytes = size_t{256} << 10U;
constexpr size_t kSampleRows = 20;

std::string ColumnName(const Cell& cell) {
  constexpr size_t kLongest = 64;
  std::string name = cell.text.substr(0, kLongest);
  absl::StripAsciiWhitespace(&name);
  if (name.size() > 2 && name.front() == '"') name = name.substr(1, name.size() - 2);
  return absl::AsciiStrToLower(name);
}

bool IsHeader(const Row& row) {
  const auto has = [&](std::string_view name) {
    return std::ranges::any_of(row.cells, [&](const Cell& one) { return ColumnName(one) == name; });
  };
  return has("key") && has("value");
}

// The first rows of the input, split at one candidate delimiter.
struct Sample {
  char delimiter = 0;
  std::vector<Row> rows{};

  // Returns the index of the header row. Rows above it are a title, and must have only one cell.
  [[nodiscard]] std::optional<size_t> FindHeader() const {
    for (size_t i = 0; i < rows.size(); ++i) {
      if (IsHeader(rows[i])) return i;
      if (rows[i].width() > 1) break;
    }
    return std::nullopt;
  }

  [[nodiscard]] size_t CountPairs() const {
    return static_cast<size_t>(std::ranges::count_if(rows, [](const Row& row) {
      return !row.flaw && row.cells.size() > 1 && row.width() <= 2;
    }));
  }
  [[nodiscard]] bool HasOnlyPairs() const { return CountPairs() == rows.size(); }
};

Sample TakeSample(Cursor& in, char delimiter) {
  Cursor ahead = in.Lookahead(kSampleBytes);
  Sample sample{.delimiter = delimiter};
  while (sample.rows.size() < kSampleRows) {
    auto row = ReadRow(ahead, {delimiter});
    const bool is_cut = ahead.offset() == kSampleBytes;
    if (!row || (is_cut && !sample.rows.empty())) break;
    if (is_cut) row->flaw.reset();
    sample.rows.push_back(*std::move(row));
    if (sample.rows.back().flaw) break;
  }
  return sample;
}

// Prefers a delimiter that yields a header, and otherwise the one with the most two-column rows.
std::variant<Sample, Flaw> ChooseDelimiter(Cursor& in) {
  std::vector<Sample> samples;
  for (const char delimiter : {'\t', ',', ';'}) {
    samples.push_back(TakeSample(in, delimiter));
    if (samples.back().FindHeader()) return std::move(samples.back());
  }
  Sample& best = *std::ranges::max_element(samples, {}, [](const Sample& sample) {
    return std::pair(sample.CountPairs(), !sample.rows.empty() && sample.rows[0].cells.size() > 1);
  });
  if (best.delimiter == '\t' || best.CountPairs() == 0 ||
      samples[1].CountPairs() != samples[2].CountPairs()) {
    return std::move(best);
  }
  return Flaw{in.place(),
              "both commas and semicolons could separate the cells; say which with --delimiter",
              /*is_final=*/true};
}

bool IsTextAboveNumbers(const std::vector<Row>& rows, size_t column) {
  const auto has_number = [column](const Row& row) {
    double number = 0;
    return column < row.cells.size() && absl::SimpleAtod(row.cells[column].text, &number);
  };
  return rows.size() > 2 && !has_number(rows[0]) &&
         std::all_of(rows.begin() + 1, rows.end(), has_number);
}

// Whether the first row looks like a header: it has typical column names such as "name,value", or
// has text above a column of numbers, or is a single cell (a title) above wider rows.
bool MayBeHeader(const std::vector<Row>& rows) {
  constexpr auto kKeyTitles = std::to_array<std::string_view>(
      {"key", "keys", "name", "id", "setting", "parameter", "property", "variable", "value"});
  constexpr auto kValueTitles = std::to_array<std::string_view>(
      {"key", "value", "values", "val", "content", "wert", "valeur", "valor", "valore", "waarde"});
  if (rows.empty() || rows[0].cells.size() < 2) return false;
  if (std::ranges::count(kKeyTitles, ColumnName(rows[0].cells[0])) > 0) return true;
  if (std::ranges::count(kValueTitles, ColumnName(rows[0].cells[1])) > 0) return true;
  if (rows[0].width() == 1 && rows.back().width() > 1) return true;
  return IsTextAboveNumbers(rows, 0) || IsTextAboveNumbers(rows, 1);
}

// Whether an unknown column name may be a misspelling of the expiry or encoding column. Ignoring
// such a column would drop the TTLs, or leave the values undecoded.
bool MayBeMisspelt(const std::string& column) {
  constexpr auto kParts =
      std::to_array<std::string_view>({"ttl", "expir", "encod", "_ms", "base64"});
  return std::ranges::any_of(kParts, [&](auto part) { return column.find(part) != column.npos; });
}

class TableRecords final : public RecordReader {
 public:
  TableRecords(Cursor& in, char delimiter, UnixMillis now)
      : in_(in), dialect_{delimiter}, now_(now) {}

  // Consumes the title rows and the header. REQUIRES: these rows exist.
  std::optional<Flaw> ReadHeader(size_t title_rows) {
    title_rows_ = title_rows;
    for (size_t i = 0; i < title_rows; ++i) (void)ReadRow(in_, dialect_);
    const Row row = ReadRow(in_, dialect_).value_or(Row{});
    if (row.flaw) return row.flaw;
    has_header_ = true;
    dialect_.skips_spaces = row.cells.size() > 1 && row.cells[1].text.starts_with(' ');
    if (!IsHeader(row)) return std::nullopt;
    columns_.clear();
    for (size_t i = 0; i < row.width(); ++i) {
      if (auto why = AddColumn(ColumnName(row.cells[i]))) {
        return Flaw{row.cells[i].place, *std::move(why), /*is_final=*/true};
      }
    }
    return std::nullopt;
  }

  Item Next() override {
    auto row = ReadRow(in_, dialect_);
    if (!row) return End{};
    if (row->flaw) return *std::move(row->flaw);
    if (auto flaw = Check(*row)) return *std::move(flaw);
    Fields fields{.place = row->cells[0].place};
    for (size_t i = 0; i < std::min(columns_.size(), row->cells.size()); ++i) {
      Cell& cell = row->cells[i];
      const bool may_be_empty = columns_[i] == &Fields::key || columns_[i] == &Fields::value;
      if (may_be_empty || !cell.text.empty()) fields.*columns_[i] = std::move(cell);
    }
    const bool is_export = Has(&Fields::encoding);
    if (is_export) RemoveGuards(fields);
    const std::string_view key = fields.key ? std::string_view(fields.key->text) : "";
    if (!is_export && (key.starts_with(' ') || key.ends_with(' '))) ++spaced_keys_;
    return MakeRecord(std::move(fields), now_);
  }

  [[nodiscard]] std::string description() const override {
    const char delimiter = dialect_.delimiter;
    std::string text = delimiter == '\t' ? "TSV" : "CSV";
    if (delimiter == ';') text += " with semicolons,";
    text += has_header_ ? " with a header" : " without a header";
    if (title_rows_ > 0) text += " below a title of " + Plural(title_rows_, "row");
    return text;
  }

  [[nodiscard]] std::vector<std::string> caveats() const override {
    std::vector<std::string> caveats;
    if (!other_columns_.empty()) {
      caveats.push_back(fmt::format("left out {}: {}", Plural(other_columns_.size(), "column"),
                                    fmt::join(other_columns_, ", ")));
    }
    if (spaced_keys_ > 0) {
      caveats.push_back("spaces at the beginning or the end are kept in " +
                        Plural(spaced_keys_, "key"));
    }
    return caveats;
  }

 private:
  [[nodiscard]] bool Has(Field field) const {
    return std::ranges::find(columns_, field) != columns_.end();
  }

  std::optional<std::string> AddColumn(const std::string& name) {
    // Data-frame libraries such as pandas save row numbers in a first column without a name.
    Field field = name.empty() && columns_.empty() ? &Fields::ignored : FieldNamed(name);
    if (field == nullptr && !name.empty() && !MayBeMisspelt(name)) {
      field = &Fields::ignored;
      other_columns_.push_back(Quoted(name));
    }
    if (field == nullptr) return "column " + NoSuchField(name) + "; rename or remove it";
    if (field != &Fields::ignored && Has(field))
      return "column " + Quoted(name) + " is there twice";
    columns_.push_back(field);
    return std::nullopt;
  }

  [[nodiscard]] std::optional<Flaw> Check(const Row& row) const {
    for (const Cell& cell : row.cells) {
      if (auto flaw = CheckIsText(cell)) return flaw;
    }
    if (row.width() > columns_.size()) {
      return Flaw{row.cells[columns_.size()].place,
                  fmt::format("the row has more than {} cells; put a value with a delimiter in "
                              "quotes, and remove other columns",
                              columns_.size())};
    }
    if (row.cells.size() == 1) {
      return Flaw{row.cells[0].place, "the row has only one cell; it needs a key and a value"};
    }
    if (!has_header_ || !IsHeaderAgain(row)) return std::nullopt;
    return Flaw{row.cells[0].place, "the header is there again; import each table by itself"};
  }

  [[nodiscard]] bool IsHeaderAgain(const Row& row) const {
    const auto is_its_name = [](const Cell& cell, Field column) {
      return column == &Fields::ignored || FieldNamed(ColumnName(cell)) == column;
    };
    return row.cells.size() >= columns_.size() &&
           std::equal(row.cells.begin(), row.cells.begin() + std::ssize(columns_), columns_.begin(),
                      is_its_name);
  }

  Cursor& in_;
  Dialect dialect_;
  const UnixMillis now_;
  std::vector<Field> columns_ = {&Fields::key, &Fields::value};
  bool has_header_ = false;
  size_t title_rows_ = 0;
  std::vector<std::string> other_columns_;
  uint64_t spaced_keys_ = 0;
};

// Excel takes the delimiter from a first line such as sep=;
std::optional<char> TakeSeparatorLine(Cursor& in) {
  if (!in.StartsWith("sep=") || (in.Peek(5) != '\n' && in.Peek(5) != '\r')) return std::nullopt;
  in.Skip(4);
  const auto delimiter = static_cast<char>(in.Take());
  in.TakeLineEnd();
  return delimiter;
}

}  // namespace

bool LooksLikeTable(Cursor& in) {
  Cursor ahead = in.Lookahead(kSampleBytes);
  if (const auto delimiter = TakeSeparatorLine(ahead)) {
    return TakeSample(ahead, *delimiter).CountPairs() > 0;
  }
  const auto chosen = ChooseDelimiter(in);
  const auto* sample = std::get_if<Sample>(&chosen);
  if (sample == nullptr) return TakeSample(in, ',').HasOnlyPairs();
  if (sample->FindHeader()) return true;
  const auto is_prose = [](const Row& row) {
    return row.cells[0].text.find(": ") != std::string::npos || row.cells[1].text.starts_with(' ');
  };
  return sample->rows.size() > 1 && sample->HasOnlyPairs() &&
         std::ranges::none_of(sample->rows, is_prose);
}

std::variant<std::unique_ptr<RecordReader>, Flaw> ReadTableRecords(Cursor& in, TableOptions options,
                                                                   UnixMillis now) {
  if (const auto stated = TakeSeparatorLine(in); !options.delimiter) options.delimiter = stated;
  const auto chosen = options.delimiter ? TakeSample(in, *options.delimiter) : ChooseDelimiter(in);
  if (const auto* flaw = std::get_if<Flaw>(&chosen)) return *flaw;
  const auto& sample = std::get<Sample>(chosen);

  const std::optional<size_t> header = sample.FindHeader();
  if (!header && !options.has_header && MayBeHeader(sample.rows)) {
    return Flaw{sample.rows[0].cells[0].place,
                "this row may be a header or a key; add --header or --no-header, or name the "
                "columns key and value",
                /*is_final=*/true};
  }
  auto records = std::make_unique<TableRecords>(in, sample.delimiter, now);
  if (options.has_header.value_or(header.has_value())) {
    if (auto flaw = records->ReadHeader(header.value_or(0))) return *std::move(flaw);
  }
  return records;
}

}  // namespace kvd::formats
