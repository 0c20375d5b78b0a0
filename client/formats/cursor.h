// Reads text from a stream of bytes in bounded memory, and knows its line and column. Every parser
// of this room stands on it. It asks its source only for bytes that are looked at, so a line of a
// pipe is handled before the next one is written.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"

namespace kvd::formats {

// The next bytes; empty at the end. Damaged content is kDataLoss.
using Source = std::function<StatusOr<std::string>()>;

[[nodiscard]] Source SourceOf(std::string bytes);

// Room for the largest value, if each of its bytes takes six characters.
inline constexpr size_t kMaxLineBytes = size_t{25} << 20U;

// Both count from 1. A column is a character.
struct Place {
  uint64_t line = 1;
  uint64_t column = 1;
};

// What is wrong with a text, and where.
struct Flaw {
  Place place{};
  std::string why{};
  bool is_final = false;  // The rest of the text cannot be read.

  // "line 7, column 3: ..."
  [[nodiscard]] std::string ToString() const;
};

class Cursor {
 public:
  static constexpr int kEnd = -1;

  explicit Cursor(Source source) : source_(std::move(source)) {}

  // The byte `ahead` bytes from here, or kEnd. An error of the source is an end, too: see status().
  [[nodiscard]] int Peek(size_t ahead = 0) {
    if (at_ + ahead >= buffer_.size() && !Fill(ahead)) return kEnd;
    return static_cast<unsigned char>(buffer_[at_ + ahead]);
  }
  [[nodiscard]] bool StartsWith(std::string_view text);

  // The bytes that are at hand, until the next call; empty only at the end.
  [[nodiscard]] std::string_view Buffered();

  // REQUIRES: the bytes have been looked at.
  void Skip(size_t bytes = 1);

  int Take();
  bool TakeIf(std::string_view text);

  // Takes LF, CRLF or CR.
  bool TakeLineEnd();

  // Skips spaces and tabs.
  void SkipBlanks();

  // Skips to the end of the line. False: none comes within kMaxLineBytes.
  [[nodiscard]] bool SkipRestOfLine();

  // Skips byte order marks, which take no column.
  void SkipMarks();

  // A cursor over the next `limit` bytes, which leaves them in this one. REQUIRES: this one does
  // not move while it is used.
  [[nodiscard]] Cursor Lookahead(size_t limit);

  [[nodiscard]] Place place() const { return place_; }
  [[nodiscard]] uint64_t offset() const { return offset_; }
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  [[nodiscard]] bool Fill(size_t ahead);

  Source source_;
  std::string buffer_;
  size_t at_ = 0;  // In the buffer.
  uint64_t offset_ = 0;
  Place place_;
  bool has_ended_ = false;
  Status status_;
};

}  // namespace kvd::formats
