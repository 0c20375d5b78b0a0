// The format of an export, from --format or else from the extension of the file.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "client/answers.h"
#include "client/formats/table.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/parts.h"

namespace kvd::kvctl {

struct ExportFormat {
  std::optional<char> delimiter{};  // The field separator of CSV or TSV; nullopt: JSON lines.
  bool is_gzip = false;
  formats::CellStyle cells = formats::CellStyle::kGuarded;  // Only of CSV and TSV.

  // Encodes the next part of the file. The file is valid if it is truncated after any part. Leaves
  // out large collections.
  [[nodiscard]] std::string Encode(std::span<const client::ScanEntry> entries, bool is_first) const;

  // Encodes a page of a large collection. REQUIRES: the format is JSON lines.
  [[nodiscard]] std::string Encode(const std::string& key, const client::PartsPage& page) const;

  // The name of the format, such as "csv.gz"; empty for uncompressed JSON lines.
  [[nodiscard]] std::string name() const;
};

Result<ExportFormat> ExportFormatOf(const CommandLine& line, const std::string& file);

}  // namespace kvd::kvctl
