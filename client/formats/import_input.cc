#include "client/formats/import_input.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/formats/env_records.h"
#include "client/formats/gzip.h"
#include "client/formats/json.h"
#include "client/formats/json_records.h"

namespace kvd::formats {
namespace {

using namespace std::string_view_literals;

constexpr auto kFileFormats = std::to_array<std::pair<std::string_view, FileFormat>>({
    {"jsonl", FileFormat::kJsonLines},
    {"ndjson", FileFormat::kJsonLines},
    {"json", FileFormat::kJson},
    {"object", FileFormat::kObject},
    {"csv", FileFormat::kCsv},
    {"tsv", FileFormat::kTsv},
    {"env", FileFormat::kEnv},
    {"etcd", FileFormat::kEtcd},
    {"consul", FileFormat::kConsul},
});

// Formats that import refuses. They resemble .env files or tables, but comments and escapes differ.
constexpr auto kUnreadFormats =
    std::to_array<std::string_view>({"ini", "properties", "toml", "xml", "yaml", "yml"});

// Magic bytes of files that users import by mistake, with the advice for each.
constexpr auto kOtherFiles = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"KVDBACK\n", "this is a backup of kvd; kvctl restore reads it"},
    {"KVDPIPE\n", "this is a backup of kvd; kvctl restore reads it"},
    {"PK\3\4", "this is a zip archive or a workbook; unpack it, or save the sheet as CSV"},
    {"\xD0\xCF\x11\xE0", "this is a workbook; save the sheet as CSV"},
    {"\x28\xB5\x2F\xFD",
     "this is packed with zstd; unpack it, as in zstdcat FILE | kvctl import -"},
    {"\xFD\x37zXZ", "this is packed with xz; unpack it, as in xzcat FILE | kvctl import -"},
    {"BZh91AY", "this is packed with bzip2; unpack it, as in bzcat FILE | kvctl import -"},
    {"REDIS00", "this is a dump of Redis; manual/moving.md says how to move its keys"},
});

std::optional<std::string_view> WhyNoText(Cursor& in) {
  for (const auto& [magic, why] : kOtherFiles) {
    if (in.StartsWith(magic)) return why;
  }
  if (in.Buffered().substr(0, 16).find('\0') == std::string_view::npos) return std::nullopt;
  return "has a NUL character, as in a packed file, in UTF-32, or in UTF-16 without a byte order "
         "mark; unpack the file, or save it as UTF-8";
}

enum class JsonLook : uint8_t { kBlank, kSure, kBracket, kNone };

JsonLook LookForJson(Cursor& in) {
  Cursor ahead = in.Lookahead(size_t{64} << 10U);
  JsonReader json(ahead);
  const int first = json.Peek();
  if (first == Cursor::kEnd) return JsonLook::kBlank;
  if (first != '{' && first != '[') return JsonLook::kNone;
  ahead.Skip();
  const int second = json.Peek();
  const bool is_sure =
      first == '{' ? second == '"' || second == '}' : second == '{' || second == ']';
  return is_sure ? JsonLook::kSure : JsonLook::kBracket;
}

JsonShape ShapeOf(FileFormat format, Cursor& in) {
  if (format == FileFormat::kObject) return JsonShape::kObject;
  if (format == FileFormat::kEtcd) return JsonShape::kEtcd;
  if (format == FileFormat::kConsul) return JsonShape::kConsul;
  const JsonShape shape = GuessJsonShape(in);
  return format == FileFormat::kJsonLines && shape == JsonShape::kObject ? JsonShape::kRecords
                                                                         : shape;
}

}  // namespace

std::optional<FileFormat> FileFormatNamed(std::string_view name) {
  for (const auto& [known, format] : kFileFormats) {
    if (known == name) return format;
  }
  return std::nullopt;
}

NameOfFile ReadNameOfFile(std::string_view path) {
  std::string name = absl::AsciiStrToLower(std::string(path.substr(path.rfind('/') + 1)));
  const bool is_gzip = name.ends_with(".gz");
  if (is_gzip) name.resize(name.size() - ".gz"sv.size());
  const size_t dot = name.rfind('.');
  return {.extension = dot == std::string::npos ? "" : name.substr(dot + 1), .is_gzip = is_gzip};
}

ImportInput::ImportInput(Source source, Options options)
    : options_(std::move(options)), in_(SavedText(std::move(source))) {}

StatusOr<Item> ImportInput::Next() {
  while (!has_ended_) {
    Item item = Read();
    const auto* flaw = std::get_if<Flaw>(&item);
    const auto* record = std::get_if<Record>(&item);
    has_ended_ = !in_.status().ok() || (flaw != nullptr ? flaw->is_final : record == nullptr);
    // Check the source first: after a read error the item may be truncated.
    if (in_.status().code() == StatusCode::kDataLoss) {
      return Flaw{{.line = in_.place().line}, Message(in_.status()), /*is_final=*/true};
    }
    KVD_RETURN_IF_ERROR(in_.status());
    if (has_ended_ || (flaw != nullptr ? flaw->place.line : record->line) >= options_.first_line) {
      return parts_.Check(std::move(item));
    }
  }
  return End{};
}

std::string ImportInput::description() const {
  return reader_ ? reader_->description() : "";
}

std::vector<std::string> ImportInput::caveats() const {
  return reader_ ? reader_->caveats() : std::vector<std::string>();
}

uint64_t ImportInput::lines() const {
  return in_.place().line - (in_.place().column == 1 ? 1 : 0);
}

Item ImportInput::Read() {
  if (reader_ == nullptr) {
    if (auto flaw = Open()) return *std::move(flaw);
  }
  Item item = reader_->Next();
  if (!std::holds_alternative<End>(item) || options_.format) return item;
  const auto doubt = reader_->doubt();
  return doubt ? Flaw{{}, *doubt, /*is_final=*/true} : item;
}

std::optional<Flaw> ImportInput::Open() {
  in_.SkipMarks();
  if (const auto why = WhyNoText(in_)) return Flaw{{}, std::string(*why), /*is_final=*/true};
  const auto told = options_.format ? *options_.format : GuessFormat();
  if (const auto* why = std::get_if<std::string>(&told)) {
    return Flaw{{}, *why, /*is_final=*/true};
  }
  return OpenAs(std::get<FileFormat>(told));
}

std::optional<Flaw> ImportInput::OpenAs(FileFormat format) {
  if (format == FileFormat::kEnv) {
    reader_ = ReadEnvRecords(in_);
  } else if (format == FileFormat::kCsv || format == FileFormat::kTsv) {
    TableOptions table = options_.table;
    if (format == FileFormat::kTsv) table.delimiter = table.delimiter.value_or('\t');
    auto opened = ReadTableRecords(in_, table, options_.now);
    if (auto* flaw = std::get_if<Flaw>(&opened)) return std::move(*flaw);
    reader_ = std::get<0>(std::move(opened));
  } else {
    const JsonShape shape = ShapeOf(format, in_);
    if (shape == JsonShape::kRecords && !options_.format && MayBeCutFromEtcd(in_)) {
      return Flaw{{},
                  "key and value look like base64; to decode them add --format etcd, and to store "
                  "them as they are --format jsonl",
                  /*is_final=*/true};
    }
    reader_ = ReadJsonRecords(in_, shape, options_.now);
  }
  return std::nullopt;
}

// JSON content overrides the file extension, because earlier releases exported JSON under any name.
std::variant<FileFormat, std::string> ImportInput::GuessFormat() {
  if (options_.table.delimiter || options_.table.has_header) return FileFormat::kCsv;
  const std::string extension = ReadNameOfFile(options_.name).extension;
  const auto named = FileFormatNamed(extension);
  const JsonLook look = LookForJson(in_);
  if (look == JsonLook::kSure) return named == FileFormat::kJsonLines ? *named : FileFormat::kJson;
  // A .tsv file is read as kCsv, because that format detects the delimiter, including tabs.
  if (named) return named == FileFormat::kTsv ? FileFormat::kCsv : *named;
  if (look != JsonLook::kBlank && std::ranges::count(kUnreadFormats, extension) > 0) {
    return "import reads no ." + extension +
           " files; convert it to JSON, or name one of its formats with --format";
  }
  if (look != JsonLook::kNone) return FileFormat::kJsonLines;

  const bool is_table =
      !("/" + options_.name).ends_with("/.env." + extension) && LooksLikeTable(in_);
  if (LooksLikeEnv(in_)) {
    if (is_table) return "this may be a table or a .env file; add --format csv or --format env";
    return FileFormat::kEnv;
  }
  if (is_table) return FileFormat::kCsv;
  // The user asked to skip the first lines, so they may be garbage that hides the format.
  if (options_.first_line > 1) return FileFormat::kJsonLines;
  return "this is neither JSON, nor a table of keys and values (CSV, TSV), nor a .env file; if it "
         "is, "
         "say which with --format";
}

}  // namespace kvd::formats
