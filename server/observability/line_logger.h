// The operator's log: one line per event, as text for people, JSON for machines, or for the
// journal.
//
//   2026-11-22T08:31:02.114Z warn  n1 heartbeat  peer suspected, silent  peer=n3 silent_ms=312
//   {"ts":"2026-11-22T08:31:02.114Z","level":"warn","node":"n1","room":"heartbeat","msg":"...",...}
//
// Clients' keys are logged as hashes by default. `kvctl ring KEY` shows the same hash, unless the
// key contains a {tag}, the part in braces that selects its partition.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "common/log.h"
#include "common/status.h"
#include "server/observability/line_writer.h"

namespace kvd::observability {

// The lines of this room are written at every log level.
inline constexpr std::string_view kAuditRoom = "audit";

enum class LineFormat : uint8_t { kText, kJson, kJournal };
enum class StoredKeys : uint8_t { kHashed, kPlain };

// Returns the line without a newline. `when` is its timestamp: "2026-11-22T08:31:02.114Z".
[[nodiscard]] std::string FormatLine(const LogLine& line, LineFormat format,
                                     const std::string& node, const std::string& when,
                                     StoredKeys keys = StoredKeys::kHashed);

class LineLogger final : public Logger {
 public:
  struct Options {
    std::string node;
    LineFormat format = LineFormat::kText;
    LogLevel level = LogLevel::kInfo;
    std::string file;  // The path of the log file; empty: log to stderr.
    StoredKeys keys = StoredKeys::kHashed;
  };

  // Creates a logger. Fails if the file cannot be opened for appending. If opening blocks for 5 s
  // (a pipe without a reader, a hung disk), succeeds and goes on opening in the background.
  [[nodiscard]] static StatusOr<std::unique_ptr<LineLogger>> Open(const Options& options);

  // Queues `line` for the writer thread (line_writer.h), and so never blocks on I/O.
  void Write(const LogLine& line) override;

  LogLevel SetLevel(LogLevel level) { return level_.exchange(level); }

  // Reopens the file after log rotation. On failure, keeps the old file and logs the error there.
  void Reopen() { writer_.Reopen(); }

  [[nodiscard]] uint64_t dropped() const { return writer_.dropped(); }

 private:
  explicit LineLogger(const Options& options);

  const Options options_;
  std::atomic<LogLevel> level_;
  LineWriter writer_;
};

}  // namespace kvd::observability
