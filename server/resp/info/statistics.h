// Counts commands and their errors for INFO and the metrics, and logs errors. Libraries for caches
// hide errors from their programs, so the operator may be the only one who can notice them.
//
// Pure. Threading: confined to the port's thread, but for AddTo().
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "common/durations.h"
#include "server/observability/metrics.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::resp {

class Statistics {
 public:
  struct OfCommand {
    uint64_t calls = 0;     // Without the rejected ones.
    uint64_t rejected = 0;  // Refused at their arrival.
    uint64_t failed = 0;
    DurationSum time = {};  // From arrival to reply, unless the command can block.
  };

  // What INFO shows, and CONFIG RESETSTAT resets.
  struct Totals {
    uint64_t commands = 0;
    uint64_t errors = 0;
    absl::flat_hash_map<const Command*, OfCommand> by_command = {};
    std::map<std::string, uint64_t> errors_by_code = {};
  };

  explicit Statistics(Backend& backend) : backend_(backend) {}

  void NoteRequest();
  void NoteReply(const Task& task, const Reply& reply, const std::string& host, Instant now);
  void Reset() { totals_ = {}; }

  [[nodiscard]] const Totals& totals() const { return totals_; }
  void AddTo(observability::MetricsPage& page) const;

 private:
  // Scripts can make up codes, so the metric counts all further ones under the last.
  static constexpr std::array<std::string_view, 11> kCodes = {
      "CLUSTERDOWN", "ERR",     "EXECABORT", "NOAUTH",    "NOPERM", "NOSCRIPT",
      "TRYAGAIN",    "UNKNOWN", "WRONGPASS", "WRONGTYPE", "other"};

  // `script` is the call of the script that may have made the error, or nullptr.
  void NoteError(const Command* command, const Call* script, std::string_view reply,
                 const std::string& host);
  void LogError(std::string_view command, const Call* script, std::string_view error,
                const std::string& host);

  Backend& backend_;
  Totals totals_;
  std::set<std::string> logged_;  // Since `logged_since_`.
  Instant logged_since_;
  observability::Counter commands_;
  std::array<observability::Counter, kCodes.size()> errors_;
};

}  // namespace kvd::resp
