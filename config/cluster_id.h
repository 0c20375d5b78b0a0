// Writes `cluster.id` into a hand-written cluster file, preserving its comments and order.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/uuid.h"

namespace kvd::config {

// Returns `text` with cluster.id added or replaced; nullopt if `text` has errors.
[[nodiscard]] std::optional<std::string> WithClusterId(std::string_view text, const Uuid& id);

}  // namespace kvd::config
