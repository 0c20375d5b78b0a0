// Tells the operator which operations took long at this node, and where their time went: one line
// for each, but only so many of them at a time, so that a disk that hangs does not fill another
// one. One that was forwarded may be told twice, by the node that was asked and by the owner, with
// the same key, and the same request id if it has one.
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
  // How many lines there are in a row, and how long it takes until there may be as many again.
  static constexpr uint32_t kLines = 10;
  static constexpr Duration kPause = std::chrono::seconds(10);

  // What is known of an operation that is answered now.
  struct Answered {
    const Request& request;
    std::optional<Proposals::One> entry = {};  // Of a write that was proposed here.
    std::string_view outcome;                  // "OK", or why it was refused.
    std::string owner = {};                    // Who works on it, or did; empty: nobody yet.
    std::string asked_by = {};                 // The node that forwarded it; empty: a client.
  };

  // nullopt: enough was said lately, it is only counted.
  [[nodiscard]] std::optional<LogLine> Tell(const Answered& answered, Instant now);

  // Says how many were only counted, once the pause is over; nullopt: none, or not yet.
  [[nodiscard]] std::optional<LogLine> TellRest(Instant now);

 private:
  Instant until_ = Instant::min();  // Of the pause.
  uint32_t told_ = 0;
  uint64_t counted_ = 0;
  Duration slowest_{};
};

}  // namespace kvd::node
