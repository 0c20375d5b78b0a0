// One line of the operator's log, as a value. Pure (I/O-free) modules return lines to their caller,
// and other modules write them to a Logger. server/observability formats and outputs the lines.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvd {

enum class LogLevel : uint8_t { kTrace, kDebug, kInfo, kWarn, kError };

// A name=value pair of a log line. Numbers stay numbers in JSON output.
struct LogField {
  enum class Kind : uint8_t { kText, kNumber, kStoredKey };

  LogField(std::string field_name, std::string text)
      : name(std::move(field_name)), value(std::move(text)) {}
  LogField(std::string field_name, std::integral auto number)
      : name(std::move(field_name)), value(std::to_string(number)), kind(Kind::kNumber) {}

  // A field that holds a client's key. The setting log.keys decides whether the key is hashed.
  [[nodiscard]] static LogField StoredKey(std::string name, std::string key) {
    LogField field(std::move(name), std::move(key));
    field.kind = Kind::kStoredKey;
    return field;
  }

  std::string name;
  std::string value;
  Kind kind = Kind::kText;

  friend bool operator==(const LogField&, const LogField&) = default;
};

// `message` is an event and its reason, in lower case: "peer suspected, silent for three average
// gaps". Never log stored values, and log stored keys only with LogField::StoredKey().
struct LogLine {
  LogLevel level = LogLevel::kInfo;
  std::string_view room;  // The module that logs the line. Must be a string literal.
  std::string message;
  std::vector<LogField> fields;
};

// Threading: thread-safe.
class Logger {
 public:
  virtual ~Logger() = default;
  virtual void Write(const LogLine& line) = 0;
};

}  // namespace kvd
