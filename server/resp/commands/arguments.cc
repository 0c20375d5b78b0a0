#include "server/resp/commands/arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <limits>

#include "server/resp/commands/errors.h"

namespace kvd::resp {
namespace {

constexpr int64_t kLargestInteger = std::numeric_limits<int64_t>::max();

Duration CheckTimeout(long double ms, Workspace& keys) {
  constexpr long double kLongestMs = 1e12;  // 31 years, which no clock overflows at.
  if (ms < 0) keys.Fail("ERR timeout is negative");
  if (ms > static_cast<long double>(kLargestInteger - keys.around().now)) {
    keys.Fail("ERR timeout is out of range");
  }
  return std::chrono::milliseconds(static_cast<int64_t>(std::clamp(ms, 0.0L, kLongestMs)));
}

}  // namespace

int64_t ReadInteger(std::string_view word, Workspace& keys) {
  const auto number = ToInteger(word);
  if (!number) keys.Fail(NotAnInteger().text);
  return number.value_or(0);
}

int64_t ReadSignedCount(std::string_view word, Workspace& keys) {
  const int64_t count = ReadInteger(word, keys);
  if (count >= -kLargestInteger) return count;
  keys.Fail(
      fmt::format("ERR value is out of range, value must between -{0} and {0}", kLargestInteger));
  return 0;
}

size_t ReadCount(std::string_view word, Workspace& keys, const char* error, int64_t least) {
  const auto count = ToInteger(word);
  if (count && *count >= least) return *count;
  keys.Fail(error);
  return 0;
}

size_t ReadKeyCount(std::string_view word, Workspace& keys) {
  return ReadCount(word, keys, "ERR numkeys should be greater than 0", 1);
}

bool ReadChoice(std::string_view word, std::string_view yes, std::string_view no, Workspace& keys) {
  if (Is(word, yes)) return true;
  if (!Is(word, no)) keys.Fail(SyntaxError().text);
  return false;
}

Duration ReadSeconds(std::string_view word, Workspace& keys) {
  const auto seconds = ToFloat(word);
  if (!seconds) keys.Fail("ERR timeout is not a float or out of range");
  return CheckTimeout(std::ceil(seconds.value_or(0) * 1000), keys);
}

Duration ReadMilliseconds(std::string_view word, Workspace& keys) {
  const auto ms = ToInteger(word);
  if (!ms) keys.Fail("ERR timeout is not an integer or out of range");
  return CheckTimeout(static_cast<long double>(ms.value_or(0)), keys);
}

bool OptionReader::Take(std::string_view keyword, size_t arguments) {
  if (rest_.size() <= arguments || !Is(rest_.front(), keyword)) return false;
  rest_ = rest_.subspan(1);
  return true;
}

const std::string& OptionReader::Next() {
  const std::string& word = rest_.front();
  rest_ = rest_.subspan(1);
  return word;
}

void OptionReader::Finish(Workspace& keys) {
  if (has_more()) keys.Fail(SyntaxError().text);
  rest_ = {};
}

}  // namespace kvd::resp
