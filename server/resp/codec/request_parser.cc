#include "server/resp/codec/request_parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/bytes.h"

namespace kvd::resp {
namespace {

using Parsed = RequestParser::Parsed;

RequestParser::Malformed TooLarge(std::string_view what, size_t max_bytes) {
  return {fmt::format("{}: a request may have {}", what, FormatBytes(max_bytes))};
}

// A string that has grown piece by piece may take twice the memory that is counted for it.
void DropSpareCapacity(std::string& text) {
  constexpr size_t kMaxSpareBytes = 4096;
  if (text.capacity() - text.size() > kMaxSpareBytes) text.shrink_to_fit();
}

bool IsBlank(char c) {
  return c == ' ' || c == '\t' || c == '\r';
}

// Takes what follows a backslash between double quotes. REQUIRES: `rest` is not empty.
char TakeEscaped(std::string_view& rest) {
  constexpr std::string_view kLetters = "nrtba";
  constexpr std::string_view kMeanings = "\n\r\t\b\a";
  uint8_t byte = 0;
  if (rest.size() >= 3 && rest.front() == 'x' &&
      std::from_chars(rest.data() + 1, rest.data() + 3, byte, 16).ptr == rest.data() + 3) {
    rest.remove_prefix(3);
    return static_cast<char>(byte);
  }
  const char letter = rest.front();
  rest.remove_prefix(1);
  const size_t known = kLetters.find(letter);
  return known == std::string_view::npos ? letter : kMeanings[known];
}

// Takes a word from `rest`. nullopt if a quote is not closed, or not at the word's end.
std::optional<std::string> TakeInlineWord(std::string_view& rest) {
  std::string word;
  char quote = 0;
  while (!rest.empty() && (quote != 0 || !IsBlank(rest.front()))) {
    const char c = rest.front();
    rest.remove_prefix(1);
    if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (quote != 0 && c == quote) {
      return rest.empty() || IsBlank(rest.front()) ? std::optional(word) : std::nullopt;
    } else if (c == '\\' && !rest.empty() && (quote == '"' || (quote != 0 && rest[0] == quote))) {
      word += TakeEscaped(rest);
    } else {
      word += c;
    }
  }
  return quote == 0 ? std::optional(word) : std::nullopt;
}

bool IsHttp(std::string_view line) {
  const std::string_view last_word = line.substr(line.rfind(' ') + 1);
  return last_word.starts_with("HTTP/") || Is(line.substr(0, 5), "host:");
}

Parsed ParseInline(std::string_view line) {
  if (IsHttp(line)) return RequestParser::Http{};
  Words words;
  while (!line.empty()) {
    if (IsBlank(line.front())) {
      line.remove_prefix(1);
      continue;
    }
    auto word = TakeInlineWord(line);
    if (!word) return RequestParser::Malformed{"unbalanced quotes in request"};
    words.push_back(*std::move(word));
  }
  if (words.empty()) return RequestParser::NeedsMore{};
  return words;
}

}  // namespace

Parsed RequestParser::Next(std::string_view& input, size_t max_bytes) {
  Parsed parsed;
  while (!input.empty() && std::holds_alternative<NeedsMore>(parsed)) {
    if (bulk_left_ > 0) {
      parsed = ReadBulk(input);
      continue;
    }
    const size_t end = std::min(input.find('\n'), input.size());
    const size_t longest = std::min(kMaxLineBytes, max_bytes);
    if (line_.size() + end > longest) return TooLarge("too big inline request", longest);
    std::string_view line = input.substr(0, end);
    const bool is_whole = end < input.size();
    input.remove_prefix(end + (is_whole ? 1 : 0));
    if (!is_whole || !line_.empty()) line = line_.append(line);
    if (!is_whole) break;
    if (line.ends_with('\r')) line.remove_suffix(1);
    parsed = OnLine(line, max_bytes);
    line_.clear();
    DropSpareCapacity(line_);
  }
  return parsed;
}

Parsed RequestParser::OnLine(std::string_view line, size_t max_bytes) {
  if (words_left_ > 0) return OnBulkHead(line, max_bytes);
  return line.starts_with('*') ? OnArrayHead(line.substr(1), max_bytes) : ParseInline(line);
}

Parsed RequestParser::OnArrayHead(std::string_view count, size_t max_bytes) {
  constexpr int64_t kUsualWords = 8;
  const auto words = ToInteger(count);
  if (!words) return Malformed{"invalid multibulk length"};
  if (*words <= 0) return NeedsMore{};
  if (std::cmp_greater(*words, max_bytes / kBytesPerWord)) {
    return TooLarge("invalid multibulk length", max_bytes);
  }
  words_left_ = *words;
  words_.reserve(static_cast<size_t>(std::min(*words, kUsualWords)));
  return NeedsMore{};
}

Parsed RequestParser::OnBulkHead(std::string_view line, size_t max_bytes) {
  if (!line.starts_with('$')) {
    return Malformed{fmt::format("expected '$', got {}", Cited(line.substr(0, 1)))};
  }
  const auto length = ToInteger(line.substr(1));
  if (!length || *length < 0) return Malformed{"invalid bulk length"};
  constexpr int64_t kLongestInRedis = int64_t{512} << 20U;
  if (*length > kLongestInRedis) return TooLarge("invalid bulk length", max_bytes);
  bulk_left_ = static_cast<size_t>(*length) + 2;
  if (is_skipping_) return NeedsMore{};
  announced_ += static_cast<size_t>(*length) + kBytesPerWord;
  words_.emplace_back();
  if (announced_ <= max_bytes) return NeedsMore{};
  is_skipping_ = true;
  announced_ = 0;
  words_ = Words();
  return Malformed{TooLarge("invalid bulk length", max_bytes).why, /*is_skipped=*/true};
}

Parsed RequestParser::ReadBulk(std::string_view& input) {
  const std::string_view piece = input.substr(0, bulk_left_);
  input.remove_prefix(piece.size());
  bulk_left_ -= piece.size();
  if (is_skipping_) {
    if (bulk_left_ == 0) is_skipping_ = --words_left_ > 0;
    return NeedsMore{};
  }
  std::string& word = words_.back().append(piece);
  constexpr size_t kPartBytes = size_t{16} << 10U;
  if (bulk_left_ > 0) {
    if (word.size() >= kPartBytes) DropSpareCapacity(parts_.emplace_back(std::exchange(word, {})));
    return NeedsMore{};
  }
  if (!parts_.empty()) {
    parts_.push_back(std::exchange(word, {}));
    word = absl::StrJoin(std::exchange(parts_, {}), "");
  }
  if (!word.ends_with("\r\n")) return Malformed{"a bulk string is longer than its length says"};
  word.resize(word.size() - 2);
  DropSpareCapacity(word);
  if (--words_left_ > 0) return NeedsMore{};
  announced_ = 0;
  return std::exchange(words_, {});
}

size_t RequestParser::bytes() const {
  return line_.size() + announced_ - std::min(announced_, bulk_left_);
}

}  // namespace kvd::resp
