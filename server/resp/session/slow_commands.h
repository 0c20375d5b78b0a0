// Times commands for a histogram, and reports those that take log.slow in the log and in SLOWLOG.
// It keeps no values, and shows keys only to the identity that has sent them.
//
// Pure. Threading: confined to the port's thread, but for AddTo().
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "server/observability/metrics.h"
#include "server/resp/session/client.h"
#include "server/resp/tasks/task.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::resp {

class SlowCommands {
 public:
  static constexpr size_t kMaxEntries = 128;

  explicit SlowCommands(Backend& backend) : backend_(backend) {}

  // Call it once for each request that has its reply.
  void Note(const Task& task, const Client& client, Instant began, Instant now);

  // Runs SLOWLOG.
  [[nodiscard]] Reply Answer(const Words& words, const ServerContext& context);

  void AddTo(observability::MetricsPage& page) const;

 private:
  struct Entry {
    [[nodiscard]] Reply DescribeTo(const gateway::Caller& reader) const;

    uint64_t id;
    UnixMillis time;
    Instant ended_at;
    Duration took;
    const Command* command;
    Words arguments;
    gateway::Caller caller;
    uint64_t client_id;
    std::string client_address;
    std::string client_name;
  };

  [[nodiscard]] bool RepeatsInPipeline(const Task& task, const Client& client) const;
  void Report(const Task& task, const Client& client, Duration took, Instant now);

  Backend& backend_;
  observability::Histogram times_;
  std::deque<Entry> entries_;  // The newest first.
  uint64_t next_id_ = 0;
};

}  // namespace kvd::resp
