#include "client/formats/json.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/bytes.h"
#include "common/unicode/characters.h"

namespace kvd::formats {
namespace {

constexpr size_t kMaxJsonDepth = 64;

// Consumes an escape \uXXXX, and returns its UTF-16 code unit.
std::optional<uint32_t> TakeCodeUnit(Cursor& in) {
  constexpr size_t kEscapeBytes = 6;
  if (!in.StartsWith("\\u") || in.Peek(kEscapeBytes - 1) == Cursor::kEnd) return std::nullopt;
  const char* end = in.Buffered().data() + kEscapeBytes;
  uint32_t unit = 0;
  if (std::from_chars(end - 4, end, unit, 16).ptr != end) return std::nullopt;
  in.Skip(kEscapeBytes);
  return unit;
}

bool IsJsonNumber(std::string_view text) {
  const auto take = [&](std::string_view one_of) {
    if (text.empty() || one_of.find(text.front()) == std::string_view::npos) return false;
    text.remove_prefix(1);
    return true;
  };
  const auto take_digits = [&] {
    const size_t before = text.size();
    while (take("0123456789")) continue;
    return text.size() < before;
  };
  take("-");
  if (!take("0") && !take_digits()) return false;
  if (take(".") && !take_digits()) return false;
  if (!take("eE")) return text.empty();
  take("+-");
  return take_digits() && text.empty();
}

bool IsOfBareWord(int byte) {
  return byte > 0 && (absl::ascii_isalnum(static_cast<unsigned char>(byte)) || byte == '+' ||
                      byte == '-' || byte == '.');
}

bool EndsPlainText(char c) {
  return c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ';
}

}  // namespace

int JsonReader::Peek() {
  const uint64_t limit = in_.offset() + kMaxLineBytes;
  while (!flaw_) {
    const int byte = in_.Peek();
    if (byte == '\n' || byte == '\r') {
      in_.TakeLineEnd();
      in_.SkipMarks();  // Concatenated files may each have a byte order mark.
    } else if (byte == ' ' || byte == '\t') {
      in_.Skip();
    } else {
      return byte;
    }
    if (in_.offset() > limit) Fail(in_.place(), "has white space without end");
  }
  return Cursor::kEnd;
}

bool JsonReader::Enter(char bracket) {
  if (Peek() != bracket) return Expected(bracket == '{' ? "an object" : "an array");
  if (depth() == kMaxJsonDepth) return Fail(in_.place(), "nests too deep");
  in_.Skip();
  entered_.push_back({.closing = bracket == '{' ? '}' : ']'});
  return true;
}

bool JsonReader::HasNext() {
  if (flaw_) return false;
  Container& container = entered_.back();
  if (Peek() == container.closing) {
    in_.Skip();
    entered_.pop_back();
    return false;
  }
  if (std::exchange(container.is_empty, false)) return true;
  if (Peek() != ',') return Expected(fmt::format("a comma or {}", container.closing));
  const Place comma = in_.place();
  in_.Skip();
  return Peek() != container.closing || Fail(comma, "JSON has no comma here; remove it");
}

std::optional<Cell> JsonReader::ReadName() {
  if (Peek() != '"') Expected("a name in double quotes");
  auto name = ReadString();
  if (Peek() != ':') Expected("a colon");
  if (flaw_) return std::nullopt;
  in_.Skip();
  return name;
}

std::optional<Cell> JsonReader::ReadScalar() {
  const int first = Peek();
  if (first == '"') return ReadString();
  if (IsOfBareWord(first)) return ReadBareWord();
  if (first == '{' || first == '[') {
    Fail(in_.place(), "a field holds an object or an array; write it as a string");
  }
  Expected("a string in double quotes, or a number");
  return std::nullopt;
}

void JsonReader::SkipValue() {
  const size_t outside = depth();
  do {
    if (depth() > outside && !HasNext()) continue;
    if (depth() > outside && entered_.back().closing == '}') (void)ReadName();
    if (const int first = Peek(); first == '{' || first == '[') {
      Enter(static_cast<char>(first));
    } else {
      (void)ReadScalar();
    }
  } while (depth() > outside && !flaw_);
}

bool JsonReader::Fail(Place place, std::string why) {
  if (!flaw_) flaw_ = Flaw{place, std::move(why)};
  return false;
}

void JsonReader::Reset() {
  flaw_.reset();
  entered_.clear();
}

bool JsonReader::Expected(std::string_view what) {
  if (flaw_) return false;
  if (in_.Peek() == Cursor::kEnd) {
    return Fail(in_.place(),
                fmt::format("the JSON ends where it needs {}; is it cut short?", what));
  }
  const std::string_view rest = in_.Buffered().substr(0, 16);
  return Fail(in_.place(), fmt::format("JSON needs {} here, not {}", what,
                                       Quoted(rest.substr(0, rest.find_first_of("\r\n")))));
}

std::optional<Cell> JsonReader::ReadString() {
  if (flaw_) return std::nullopt;
  Cell cell{.place = in_.place()};
  in_.Skip();
  while (!flaw_ && !in_.TakeIf("\"")) {
    const std::string_view bytes = in_.Buffered();
    const auto plain =
        static_cast<size_t>(std::ranges::find_if(bytes, EndsPlainText) - bytes.begin());
    if (plain > 0) {
      cell.text += bytes.substr(0, plain);
      in_.Skip(plain);
    } else if (bytes.starts_with('\\')) {
      ReadEscape(cell.text);
    } else if (bytes.empty() || bytes[0] == '\n' || bytes[0] == '\r') {
      Fail(cell.place, "a string is not closed in its line; a line break in it is written \\n");
    } else {
      Fail(in_.place(), fmt::format("a string has a control character; write it as \\u{:04x}",
                                    static_cast<int>(bytes[0])));
    }
    if (cell.text.size() > kMaxCellBytes) Fail(cell.place, TooLarge("a string"));
  }
  if (!flaw_ && !IsUtf8(cell.text)) flaw_ = CheckIsText(cell);
  return flaw_ ? std::nullopt : std::optional(std::move(cell));
}

bool JsonReader::ReadEscape(std::string& out) {
  constexpr std::string_view kLetters = "\"\\/bfnrt";
  constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
  if (in_.Peek(1) == 'u') return ReadUnicodeEscapes(out);
  const size_t letter = kLetters.find(static_cast<char>(in_.Peek(1)));
  if (letter == std::string_view::npos) {
    return Fail(in_.place(), "JSON has no such escape; write a backslash as \\\\");
  }
  out += kMeanings[letter];
  in_.Skip(2);
  return true;
}

bool JsonReader::ReadUnicodeEscapes(std::string& out) {
  const Place place = in_.place();
  auto code = TakeCodeUnit(in_);
  if (code >= 0xD800U && code <= 0xDFFFU) {  // Surrogates are valid only as a high and a low one.
    const auto low = *code < 0xDC00U ? TakeCodeUnit(in_) : std::nullopt;
    const bool is_pair = low >= 0xDC00U && low <= 0xDFFFU;
    code = is_pair ? std::optional(0x10000U + ((*code - 0xD800U) << 10U) + (*low - 0xDC00U))
                   : std::nullopt;
  }
  if (!code) return Fail(place, "this \\u escape is no whole character; write a backslash as \\\\");
  AppendCharacter(*code, out);
  return true;
}

std::optional<Cell> JsonReader::ReadBareWord() {
  Cell cell{.place = in_.place()};
  while (IsOfBareWord(in_.Peek()) && cell.text.size() <= kMaxCellBytes) {
    cell.text += static_cast<char>(in_.Take());
  }
  cell.is_number = IsJsonNumber(cell.text);
  if (cell.is_number || cell.text == "true" || cell.text == "false") return cell;
  if (cell.text != "null") {
    Fail(cell.place, Quoted(cell.text) + " is no value of JSON; put it in double quotes");
  }
  return std::nullopt;
}

}  // namespace kvd::formats
