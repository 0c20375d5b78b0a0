// The operations that read and trim an event log, and their results. An append is a write, see
// server/partition/append.h. event_log/README.md explains how all of them are served.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace kvd::node {

// As kvd.v1.ReadEventsRequest.
struct EventLogRead {
  std::string log;
  std::optional<uint64_t> after = {};
  uint32_t limit = 0;
  uint32_t max_bytes = 0;

  friend bool operator==(const EventLogRead&, const EventLogRead&) = default;
};

// As kvd.v1.ReadEventsResponse.
struct EventLogPage {
  std::vector<std::string> values = {};
  uint64_t first = 0;
  uint64_t last = 0;

  // The approximate size in memory.
  [[nodiscard]] uint64_t bytes() const {
    uint64_t sum = 0;
    for (const std::string& value : values) sum += sizeof(std::string) + value.size();
    return sum;
  }

  friend bool operator==(const EventLogPage&, const EventLogPage&) = default;
};

// As kvd.v1.TrimEventsRequest.
struct EventLogTrim {
  std::string log;
  uint64_t through = 0;
  uint64_t from = 0;
  uint32_t access_revision = 0;  // As in Command.

  friend bool operator==(const EventLogTrim&, const EventLogTrim&) = default;
};

// As kvd.v1.TrimEventsResponse.
struct EventLogTrimmed {
  uint64_t deleted = 0;
  uint64_t next = 0;

  friend bool operator==(const EventLogTrimmed&, const EventLogTrimmed&) = default;
};

}  // namespace kvd::node
