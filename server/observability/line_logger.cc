#include "server/observability/line_logger.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <nlohmann/json.hpp>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::observability {
namespace {

std::string_view LevelName(LogLevel level) {
  constexpr std::array<std::string_view, 5> kNames = {"trace", "debug", "info", "warn", "error"};
  return kNames[static_cast<size_t>(level)];
}

// Returns the syslog priority, by which the journal filters.
int PriorityOf(LogLevel level) {
  constexpr std::array kPriorities = {7, 7, 6, 4, 3};
  return kPriorities[static_cast<size_t>(level)];
}

std::string ValueOf(const LogField& field, StoredKeys keys) {
  const bool is_hidden = field.kind == LogField::Kind::kStoredKey && keys == StoredKeys::kHashed;
  return is_hidden ? fmt::format("0x{:016x}", Hash64(field.value)) : field.value;
}

// Returns "name=value". Quotes a value that would make the pair ambiguous.
std::string Pair(const LogField& field, StoredKeys keys) {
  const auto needs_quotes = [](char c) { return c <= ' ' || c == '"' || c == '=' || c > '~'; };
  const std::string value = ValueOf(field, keys);
  const bool plain = !value.empty() && std::ranges::none_of(value, needs_quotes);
  return field.name + "=" + (plain ? value : Quoted(value, 1024));
}

// Escapes control characters: text from a peer must not split the line or control the terminal.
std::string OneLine(std::string_view message) {
  std::string text;
  for (const char c : message) {
    const bool is_control = static_cast<unsigned char>(c) < ' ' || c == '\x7f';
    text += is_control ? fmt::format("\\x{:02x}", c) : std::string(1, c);
  }
  return text;
}

std::string Sentence(const LogLine& line, StoredKeys keys) {
  std::string text = OneLine(line.message);
  std::string_view gap = "  ";
  for (const LogField& field : line.fields) {
    text += gap;
    text += Pair(field, keys);
    gap = " ";
  }
  return text;
}

std::string Timestamp() {
  const auto now =
      std::chrono::time_point_cast<std::chrono::milliseconds>(std::chrono::system_clock::now());
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(now),
                     now.time_since_epoch().count() % 1000);
}

std::string LineOf(const LineLogger::Options& options, const LogLine& line) {
  return FormatLine(line, options.format, options.node, Timestamp(), options.keys);
}

LineWriter::Options WriterOf(const LineLogger::Options& options) {
  return {.file = options.file,
          .say_dropped =
              [options](uint64_t lines) {
                return LineOf(options, {LogLevel::kWarn,
                                        "observability",
                                        "lines were dropped here: the log was not read, or could "
                                        "not be written",
                                        {{"lines", lines}}});
              },
          .say_not_opened =
              [options](const std::string& why) {
                return LineOf(options, {LogLevel::kError, "observability", why, {}});
              }};
}

}  // namespace

std::string FormatLine(const LogLine& line, LineFormat format, const std::string& node,
                       const std::string& when, StoredKeys keys) {
  if (format == LineFormat::kText) {
    return fmt::format("{} {:<5} {} {}  {}", when, LevelName(line.level), node, line.room,
                       Sentence(line, keys));
  }
  if (format == LineFormat::kJournal) {
    return fmt::format("<{}>{} {}  {}", PriorityOf(line.level), node, line.room,
                       Sentence(line, keys));
  }
  nlohmann::ordered_json json = {{"ts", when},
                                 {"level", LevelName(line.level)},
                                 {"node", node},
                                 {"room", line.room},
                                 {"msg", line.message}};
  for (const LogField& field : line.fields) {
    if (field.kind != LogField::Kind::kNumber) {
      json[field.name] = ValueOf(field, keys);
    } else if (field.value.starts_with('-')) {
      json[field.name] = std::stoll(field.value);
    } else {
      json[field.name] = std::stoull(field.value);
    }
  }
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

StatusOr<std::unique_ptr<LineLogger>> LineLogger::Open(const Options& options) {
  constexpr Duration kTimeout = std::chrono::seconds(5);
  std::unique_ptr<LineLogger> logger(new LineLogger(options));
  if (!options.file.empty()) KVD_RETURN_IF_ERROR(logger->writer_.AwaitOpen(kTimeout));
  return logger;
}

LineLogger::LineLogger(const Options& options)
    : options_(options), level_(options.level), writer_(WriterOf(options)) {}

void LineLogger::Write(const LogLine& line) {
  if (line.level < level_.load(std::memory_order_relaxed) && line.room != kAuditRoom) return;
  writer_.Write(LineOf(options_, line));
}

}  // namespace kvd::observability
