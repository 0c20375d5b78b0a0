// Reads text from a byte stream in bounded memory, and tracks the line and column. Every parser of
// this module uses it. It reads from its source only on demand, so a line from a pipe is handled
// before the next line is written.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"
#include "common/unicode/utf16.h"

namespace kvd::formats {

// A source fails with kDataLoss for damaged content.
using Source = ByteSource;

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

[[nodiscard]] Source SourceOf(std::string bytes);

// The longest input line: fits the largest value even if each byte is escaped as six characters.
inline constexpr size_t kMaxLineBytes = size_t{25} << 20U;

// A position in the text. Lines and columns count from 1; columns count characters, not bytes.
struct Place {
  uint64_t line = 1;
  uint64_t column = 1;
};

// A parse error and its position.
struct Flaw {
  Place place{};
  std::string why{};
  bool is_final = false;  // The rest of the text cannot be read.

  [[nodiscard]] std::string ToString() const;
};

class Cursor {
 public:
  static constexpr int kEnd = -1;

  explicit Cursor(Source source) : source_(std::move(source)) {}

  // Returns the byte `ahead` bytes from here, or kEnd. A read error also gives kEnd: see status().
  [[nodiscard]] int Peek(size_t ahead = 0) {
    if (at_ + ahead >= buffer_.size() && !Fill(ahead)) return kEnd;
    return static_cast<unsigned char>(buffer_[at_ + ahead]);
  }
  [[nodiscard]] bool StartsWith(std::string_view text);

  // Returns the buffered bytes, valid until the next call. Empty only at the end of the input.
  [[nodiscard]] std::string_view Buffered();

  // Advances by `bytes`. REQUIRES: that many bytes are buffered, for example by Peek().
  void Skip(size_t bytes = 1);

  int Take();
  bool TakeIf(std::string_view text);

  // Consumes a line end (LF, CRLF or CR). Returns false if none follows.
  bool TakeLineEnd();

  void SkipBlanks();

  // Skips to the end of the line. Returns false if the line does not end within kMaxLineBytes.
  [[nodiscard]] bool SkipRestOfLine();

  // Skips byte order marks, without advancing the column number.
  void SkipMarks();

  // Returns a cursor over the next `limit` bytes that does not consume them from this cursor.
  // REQUIRES: this cursor does not move while the result is in use.
  [[nodiscard]] Cursor Lookahead(size_t limit);

  [[nodiscard]] Place place() const { return place_; }
  [[nodiscard]] uint64_t offset() const { return offset_; }
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  [[nodiscard]] bool Fill(size_t ahead);

  Source source_;
  std::string buffer_;
  size_t at_ = 0;  // The index in `buffer_` of the next unread byte.
  uint64_t offset_ = 0;
  Place place_;
  bool has_ended_ = false;
  Status status_;
};

}  // namespace kvd::formats
