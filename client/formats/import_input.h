// Reads the records of a file in any import format. The format is detected from the first bytes and
// the file name. If detection fails, the first item is a Flaw with the reason.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/formats/cursor.h"
#include "client/formats/part_sequence.h"
#include "client/formats/record.h"
#include "client/formats/table_records.h"
#include "common/clock.h"
#include "common/status.h"

namespace kvd::formats {

enum class FileFormat : uint8_t { kJsonLines, kJson, kObject, kCsv, kTsv, kEnv, kEtcd, kConsul };

[[nodiscard]] std::optional<FileFormat> FileFormatNamed(std::string_view name);

struct NameOfFile {
  std::string extension;  // The lower-case extension before any .gz, such as "csv"; may be empty.
  bool is_gzip = false;
};
[[nodiscard]] NameOfFile ReadNameOfFile(std::string_view path);

class ImportInput {
 public:
  struct Options {
    std::string name{};
    std::optional<FileFormat> format{};
    TableOptions table{};
    uint64_t first_line = 1;  // Records and flaws before this line are skipped.
    UnixMillis now = 0;
  };

  ImportInput(Source source, Options options);
  ImportInput(const ImportInput&) = delete;
  ImportInput& operator=(const ImportInput&) = delete;

  // Returns the next record or parse error; End after a final error. Fails only if reading fails.
  [[nodiscard]] StatusOr<Item> Next();

  // The format's description and warnings, as in RecordReader. Empty until the format is known.
  [[nodiscard]] std::string description() const;
  [[nodiscard]] std::vector<std::string> caveats() const;

  // As in RecordReader. False until the format is known.
  [[nodiscard]] bool may_have_leases() const { return reader_ && reader_->may_have_leases(); }

  [[nodiscard]] uint64_t lines() const;

 private:
  [[nodiscard]] Item Read();
  [[nodiscard]] std::optional<Flaw> Open();
  [[nodiscard]] std::optional<Flaw> OpenAs(FileFormat format);

  // Returns the format, or the reason why it cannot be detected.
  [[nodiscard]] std::variant<FileFormat, std::string> GuessFormat();

  const Options options_;
  Cursor in_;
  std::unique_ptr<RecordReader> reader_;
  PartSequence parts_;
  bool has_ended_ = false;
};

}  // namespace kvd::formats
