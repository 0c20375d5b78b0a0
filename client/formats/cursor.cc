#include "client/formats/cursor.h"

#include <fmt/format.h>

namespace kvd::formats {

Source SourceOf(std::string bytes) {
  return [rest = std::move(bytes)]() mutable { return std::exchange(rest, {}); };
}

std::string Flaw::ToString() const {
  if (place.column == 1) return fmt::format("line {}: {}", place.line, why);
  return fmt::format("line {}, column {}: {}", place.line, place.column, why);
}

bool Cursor::StartsWith(std::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (Peek(i) != static_cast<unsigned char>(text[i])) return false;
  }
  return true;
}

std::string_view Cursor::Buffered() {
  return Peek() == kEnd ? std::string_view() : std::string_view(buffer_).substr(at_);
}

void Cursor::Skip(size_t bytes) {
  for (const char c : std::string_view(buffer_).substr(at_, bytes)) {
    if (c == '\n') {
      place_ = {.line = place_.line + 1};
    } else if ((static_cast<unsigned char>(c) & 0xC0U) != 0x80U) {
      ++place_.column;
    }
  }
  at_ += bytes;
  offset_ += bytes;
}

int Cursor::Take() {
  const int byte = Peek();
  if (byte != kEnd) Skip();
  return byte;
}

bool Cursor::TakeIf(std::string_view text) {
  if (!StartsWith(text)) return false;
  Skip(text.size());
  return true;
}

bool Cursor::TakeLineEnd() {
  if (TakeIf("\n") || TakeIf("\r\n") || TakeIf("\r\r\n")) return true;
  if (!TakeIf("\r")) return false;
  place_ = {.line = place_.line + 1};
  return true;
}

void Cursor::SkipBlanks() {
  const uint64_t limit = offset_ + kMaxLineBytes;
  while ((Peek() == ' ' || Peek() == '\t') && offset_ < limit) Skip();
}

bool Cursor::SkipRestOfLine() {
  for (const uint64_t limit = offset_ + kMaxLineBytes; offset_ < limit; Skip()) {
    if (Peek() == kEnd || Peek() == '\n' || Peek() == '\r') return true;
  }
  return false;
}

void Cursor::SkipMarks() {
  while (TakeIf(kByteOrderMark)) --place_.column;
}

Cursor Cursor::Lookahead(size_t limit) {
  Cursor ahead([this, limit, seen = size_t{0}]() mutable {
    if (seen == limit || Peek(seen) == kEnd) return std::string();
    std::string bytes = buffer_.substr(at_ + seen, limit - seen);
    seen += bytes.size();
    return bytes;
  });
  ahead.place_ = place_;
  return ahead;
}

bool Cursor::Fill(size_t ahead) {
  buffer_.erase(0, std::exchange(at_, 0));
  while (ahead >= buffer_.size() && !has_ended_) {
    const auto bytes = source_();
    status_ = bytes.status();
    has_ended_ = !bytes.ok() || bytes->empty();
    if (!has_ended_) buffer_ += *bytes;
  }
  return ahead < buffer_.size();
}

}  // namespace kvd::formats
