// Builds appends to event logs for tests.
#pragma once

#include <string>
#include <vector>

#include "server/partition/append.h"

namespace kvd::node {

[[nodiscard]] inline partition::KeyWrite AppendOf(const std::string& log,
                                                  const std::vector<std::string>& values) {
  partition::KeyWrite append{.key = log, .action = partition::KeyWrite::Action::kAppend};
  for (const std::string& value : values) partition::AddEvent(value, append);
  return append;
}

}  // namespace kvd::node
