// An imported key with its value and expiry, independent of the file format. An unknown JSON field
// is an error, because a misspelt expiry field would create a key that never expires.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/expiry.h"
#include "client/formats/cursor.h"
#include "common/clock.h"
#include "common/parts.h"

namespace kvd::formats {

struct Record {
  std::string key{};
  std::string value{};
  client::Expiry expiry{};

  uint64_t line = 0;       // The record's first line; 0: the input has no lines.
  uint64_t next_line = 0;  // The line at which an import can resume after this record.

  // A large collection is several records: its root with the number of its parts, and each part.
  std::optional<PartNumber> part{};
  uint64_t parts = 0;

  // The old store would have removed or released the key when its owner went away: it has an etcd
  // lease, or is a lock or a semaphore of Consul. The file does not say when.
  bool is_leased = false;

  [[nodiscard]] bool is_whole_key() const { return !part && parts == 0; }
};

// No cluster accepts a longer key.
inline constexpr size_t kMaxKeyBytes = 4096;

// The size limit of one field of a record: enough for the largest value in base64.
inline constexpr size_t kMaxCellBytes = size_t{6} << 20U;

// The content of one field of a record: a table cell, a JSON value, or a .env name or value.
struct Cell {
  std::string text{};
  Place place{};
  bool is_number = false;  // The cell is a JSON number.
};

struct Fields {
  Place place{};
  std::optional<Cell> key{}, value{}, encoding{}, expires_at_ms{}, ttl_ms{}, expires_in_ms{};
  std::optional<Cell> ignored{};  // Receives fields that import ignores, such as "version".
  bool has_plain_key = false;     // `encoding` applies only to the value.
  std::optional<Cell> root{}, parts{}, part{}, data{};  // Of a large collection.
};
using Field = std::optional<Cell> Fields::*;

// Returns the member of Fields for a column or JSON field name; nullptr for an unknown name.
[[nodiscard]] Field FieldNamed(std::string_view name);

// Like FieldNamed(), but also knows the fields of large collections, which only JSON has.
[[nodiscard]] Field JsonFieldNamed(std::string_view name);

[[nodiscard]] std::string NoSuchField(std::string_view name);

[[nodiscard]] std::string TooLarge(std::string_view what);

// Returns a flaw unless the cell is UTF-8 without NUL.
[[nodiscard]] std::optional<Flaw> CheckIsText(const Cell& cell);

struct End {};
using Item = std::variant<End, Record, Flaw>;

// Validates and decodes the fields. Sets Record::next_line to the line after the record's first.
[[nodiscard]] Item MakeRecord(Fields fields, UnixMillis now);

class RecordReader {
 public:
  virtual ~RecordReader() = default;

  // Reads the next record. REQUIRES: no earlier call returned End or a Flaw with `is_final`.
  [[nodiscard]] virtual Item Next() = 0;

  // Describes the detected format for the user, such as "CSV with semicolons and a header".
  [[nodiscard]] virtual std::string description() const = 0;

  // Whether the format can have records with `is_leased`.
  [[nodiscard]] virtual bool may_have_leases() const { return false; }

  // Warnings about the records so far, a sentence each: data that was dropped or is ambiguous.
  [[nodiscard]] virtual std::vector<std::string> caveats() const { return {}; }

  // After the last record: a reason to suspect that the user chose the wrong file, if any.
  [[nodiscard]] virtual std::optional<std::string> doubt() const { return std::nullopt; }
};

}  // namespace kvd::formats
