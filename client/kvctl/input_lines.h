// The lines of a file or of standard input, in bounded memory. A byte order mark, carriage returns
// at the ends of lines, and blank lines are skipped.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/files/file.h"
#include "client/kvctl/console.h"
#include "common/status.h"

namespace kvd::kvctl {

class InputLines {
 public:
  // Room for the largest value, if JSON takes six characters for each of its bytes.
  static constexpr size_t kMaxLineBytes = size_t{25} << 20U;

  // `name` is a file, or - for standard input.
  InputLines(Console& console, std::string name);

  // The next line, valid until the next call; nullopt at the end. Errors name the file.
  [[nodiscard]] StatusOr<std::optional<std::string_view>> Next();

  // Of the line that Next() returned last: its number from 1, and "keys.jsonl, line 7".
  [[nodiscard]] uint64_t number() const { return number_; }
  [[nodiscard]] std::string place() const;

  [[nodiscard]] uint64_t bytes_read() const { return bytes_read_; }

 private:
  [[nodiscard]] StatusOr<std::string_view> TakeLine();
  [[nodiscard]] Status Fill();

  Console& console_;
  const std::string name_;
  files::File file_;
  std::string buffer_;
  size_t taken_ = 0;  // Of the buffer.
  bool at_end_ = false;
  uint64_t number_ = 0;
  uint64_t bytes_read_ = 0;
};

}  // namespace kvd::kvctl
