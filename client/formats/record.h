// A key of an import with its value and its end, whatever format it came in. An unknown field of
// JSON is a flaw, because a misspelt expiry would make a key that never expires.
//
// Pure. Threading: values.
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

namespace kvd::formats {

struct Record {
  std::string key{};
  std::string value{};
  client::Expiry expiry{};

  uint64_t line = 0;       // Where it begins; 0: the input has no lines.
  uint64_t next_line = 0;  // No later record begins before this one.
};

// No cluster takes a longer key.
inline constexpr size_t kMaxKeyBytes = 4096;

// More than the largest value takes as base64.
inline constexpr size_t kMaxCellBytes = size_t{6} << 20U;

// The content of one field.
struct Cell {
  std::string text{};
  Place place{};
  bool is_number = false;  // Of JSON.
};

struct Fields {
  Place place{};
  std::optional<Cell> key{}, value{}, encoding{}, expires_at_ms{}, ttl_ms{}, expires_in_ms{};
  std::optional<Cell> ignored{};  // What reads print beside those.
  bool has_plain_key = false;     // The encoding is that of the value alone.
};
using Field = std::optional<Cell> Fields::*;

// Null if there is none of that name.
[[nodiscard]] Field FieldNamed(std::string_view name);

// "... is not one of key, value, ..."
[[nodiscard]] std::string NoSuchField(std::string_view name);

// Why a cell or a line is given up.
[[nodiscard]] std::string TooLarge(std::string_view what);

// A flaw unless the cell is UTF-8 without NUL.
[[nodiscard]] std::optional<Flaw> CheckIsText(const Cell& cell);

struct End {};
using Item = std::variant<End, Record, Flaw>;

// The record has a line of its own.
[[nodiscard]] Item MakeRecord(Fields fields, UnixMillis now);

// One format.
class RecordReader {
 public:
  virtual ~RecordReader() = default;

  // REQUIRES: neither the end nor a final flaw has come.
  [[nodiscard]] virtual Item Next() = 0;

  // "CSV with semicolons and a header"
  [[nodiscard]] virtual std::string description() const = 0;

  // What the records so far had that is not kept, or may be meant otherwise; a sentence each.
  [[nodiscard]] virtual std::vector<std::string> caveats() const { return {}; }

  // At the end: why the file is probably not the one that was meant.
  [[nodiscard]] virtual std::optional<std::string> doubt() const { return std::nullopt; }
};

}  // namespace kvd::formats
