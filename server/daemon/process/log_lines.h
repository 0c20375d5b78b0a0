// The daemon's own lines of the operator's log.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/log.h"

namespace kvd::daemon {

[[nodiscard]] inline LogLine InfoLine(std::string message, std::vector<LogField> fields = {}) {
  return {LogLevel::kInfo, "daemon", std::move(message), std::move(fields)};
}

[[nodiscard]] inline LogLine WarningLine(std::string message, std::vector<LogField> fields = {}) {
  return {LogLevel::kWarn, "daemon", std::move(message), std::move(fields)};
}

[[nodiscard]] inline LogLine ErrorLine(std::string message, std::vector<LogField> fields = {}) {
  return {LogLevel::kError, "daemon", std::move(message), std::move(fields)};
}

}  // namespace kvd::daemon
