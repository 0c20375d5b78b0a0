#include "client/kvctl/transfer/export_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "client/formats/encoding.h"
#include "client/formats/gzip.h"
#include "client/formats/import_input.h"
#include "client/formats/table.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr auto kUnwrittenFormats = std::to_array<std::string_view>(
    {"7z",   "bz2", "env",    "gzip", "html", "lz4", "ods",  "parquet",
     "rdb",  "sql", "sqlite", "tab",  "tar",  "tgz", "toml", "xls",
     "xlsx", "xml", "xz",     "yaml", "yml",  "zip", "zst",  "zstd"});

// Formats one JSON line. It omits the version and remaining TTL, so equal data gives equal lines.
std::string ExportLine(const client::ScanEntry& entry) {
  nlohmann::ordered_json object = KeyObject(entry.key, entry.value);
  if (entry.expires) object["expires_at_ms"] = entry.expires->at;
  return object.dump() + "\n";
}

}  // namespace

std::string ExportFormat::Encode(std::span<const client::ScanEntry> entries, bool is_first) const {
  std::string text = delimiter && is_first ? formats::ExportHeader(*delimiter) : "";
  for (const client::ScanEntry& entry : entries) {
    if (entry.has_parts) continue;
    const UnixMillis expires_at = entry.expires ? entry.expires->at : 0;
    text += delimiter ? formats::ExportRow(entry.key, entry.value, expires_at, *delimiter, cells)
                      : ExportLine(entry);
  }
  return is_gzip && (is_first || !text.empty()) ? formats::Gzip(text) : text;
}

// No line has a "value", so a program that knows only values finds none to mistake for the key's.
std::string ExportFormat::Encode(const std::string& key, const client::PartsPage& page) const {
  std::string start = KeyObject(key).dump();
  start.back() = ',';
  std::string text;
  if (page.is_first) {
    const client::KeyRoot& root = page.root;
    text = fmt::format(R"({}"root":"{}","parts":{})", start, formats::ToBase64(root.value),
                       root.parts);
    if (root.expires_at != 0) text += fmt::format(R"(,"expires_at_ms":{})", root.expires_at);
    text += "}\n";
  }
  for (const Part& part : page.parts) {
    text += fmt::format(R"({}"part":{},"data":"{}")", start, part.number,
                        formats::ToBase64(*part.value));
    text += "}\n";
  }
  return is_gzip ? formats::Gzip(text) : text;
}

std::string ExportFormat::name() const {
  if (!delimiter) return is_gzip ? "jsonl.gz" : "";
  return fmt::format("{}{}{}", delimiter == '\t' ? "tsv" : "csv",
                     cells == formats::CellStyle::kRaw ? "-raw" : "", is_gzip ? ".gz" : "");
}

Result<ExportFormat> ExportFormatOf(const CommandLine& line, const std::string& file) {
  const auto [extension, is_gzip] = formats::ReadNameOfFile(file);
  const std::string* given = line.Value("format");
  const std::string& name = given != nullptr ? *given : extension;
  if (name == "csv" || name == "tsv") {
    return ExportFormat{
        name == "csv" ? ',' : '\t', is_gzip,
        line.Has("raw-cells") ? formats::CellStyle::kRaw : formats::CellStyle::kGuarded};
  }
  if (given != nullptr && name != "jsonl") {
    return UsageFailure(
        fmt::format("--format: {} is not one of jsonl, csv, tsv", config::InQuotes(name)));
  }
  if (std::ranges::find(kUnwrittenFormats, name) == kUnwrittenFormats.end()) {
    return ExportFormat{.is_gzip = is_gzip};
  }
  return UsageFailure(fmt::format(
      "export writes no .{} files; name the file .jsonl, .csv or .tsv, with .gz to compress it, or "
      "keep the name and add --format jsonl",
      name));
}

}  // namespace kvd::kvctl
