// Keeps the commands that copy keys from writing a value that the cluster's feature level cannot
// read. Nodes of an earlier release would take it, because they do not look into values.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/error.h"
#include "client/kvctl/cli/session.h"
#include "common/clock.h"

namespace kvd::kvctl {

// For one cluster.
class LevelCheck {
 public:
  // `value` may be a root. Asks the cluster only if the value needs a higher level than it has
  // told. Returns NODE_TOO_OLD, or the error of that call.
  [[nodiscard]] std::optional<client::Error> Refuse(std::string_view value, const Session& session,
                                                    std::optional<Duration> timeout);

 private:
  uint32_t level_ = 0;
};

}  // namespace kvd::kvctl
