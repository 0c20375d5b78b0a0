#include "server/resp/codec/words.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/bytes.h"

namespace kvd::resp {

bool Is(std::string_view word, std::string_view keyword) {
  return absl::EqualsIgnoreCase({word.data(), word.size()}, {keyword.data(), keyword.size()});
}

std::optional<int64_t> ToInteger(std::string_view word) {
  int64_t number = 0;
  const char* const end = word.data() + word.size();
  const auto [stopped, error] = std::from_chars(word.data(), end, number);
  if (error != std::errc() || stopped != end) return std::nullopt;
  return number;
}

std::optional<long double> ToFloat(std::string_view word) {
  constexpr size_t kLongest = 5120;  // The largest number has 4933 digits.
  if (word.empty() || word.size() > kLongest || absl::ascii_isspace(word.front())) return {};
  const std::string text(word);
  char* stopped = nullptr;
  errno = 0;
  const long double number = std::strtold(text.c_str(), &stopped);
  if (stopped != text.c_str() + text.size() || errno != 0 || std::isnan(number)) return {};
  return number;
}

std::optional<double> ToDouble(std::string_view word) {
  if (word.empty() || absl::ascii_isspace(word.front())) return std::nullopt;
  errno = 0;
  const auto number = ToLenientDouble(word);
  if (number && errno == ERANGE && (*number == 0 || std::isinf(*number))) return std::nullopt;
  return number;
}

std::optional<double> ToLenientDouble(std::string_view word) {
  const std::string text(word);
  char* stopped = nullptr;
  const double number = std::strtod(text.c_str(), &stopped);
  if (stopped != text.c_str() + text.size() || std::isnan(number)) return std::nullopt;
  return number;
}

std::string FormatFloat(long double number) {
  std::string text = fmt::format("{:.17f}", number);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::pair<size_t, size_t> Slice(int64_t start, int64_t end, int64_t size) {
  if (start < 0 && end < 0 && start > end) return {0, 0};
  const int64_t first = std::max<int64_t>(start < 0 ? start + size : start, 0);
  const int64_t last = std::min(std::max<int64_t>(end < 0 ? end + size : end, 0), size - 1);
  if (first > last) return {0, 0};
  return {first, last - first + 1};
}

std::string Cited(std::string_view word) {
  std::string text = Quoted(word);
  text.front() = '\'';
  text[text.rfind('"')] = '\'';
  return text;
}

}  // namespace kvd::resp
