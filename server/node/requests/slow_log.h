// Logs the operations that were slow at this node, one line each, with the time per stage. The
// lines are rate-limited, so that a stalled disk does not flood the log. A forwarded operation may
// be logged by both the forwarding node and the owner, with the same key and request id.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/log.h"
#include "server/node/core/counts.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

class SlowLog {
 public:
  // At most kLines lines are logged per period of kPause.
  static constexpr uint32_t kLines = 10;
  static constexpr Duration kPause = std::chrono::seconds(10);

  struct Answered {
    const Request& request;
    std::optional<Proposals::One> entry = {};  // Timings of a write that was proposed here.
    std::string_view outcome;                  // "OK", or why the request was refused.
    std::string owner = {};                    // The node that served the request; empty if none.
    std::string asked_by = {};                 // The forwarding node; empty if a client asked.
  };

  // Returns the line to log. nullopt: the rate limit is reached, and the operation is only counted.
  [[nodiscard]] std::optional<LogLine> Tell(const Answered& answered, Instant now);

  // At the end of a period, returns a line with the number of suppressed lines, if there are any.
  [[nodiscard]] std::optional<LogLine> TellRest(Instant now);

 private:
  Instant until_ = Instant::min();  // The end of the current period.
  uint32_t told_ = 0;
  uint64_t counted_ = 0;
  Duration slowest_{};
};

}  // namespace kvd::node
