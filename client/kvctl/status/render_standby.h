// How `status` and `promote` show a standby.
//
// Pure. Threading: no shared state.
#pragma once

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/escape.h"
#include "common/standby.h"

namespace kvd::kvctl {

[[nodiscard]] inline std::string StandbyText(const Standby& standby) {
  return fmt::format("standby: {} a read-only copy of the cluster {} ({})",
                     standby.prefix.empty() ? "all keys are" : ShowKey(standby.prefix) + " is",
                     Visible(standby.source_name), standby.source.ToString());
}

[[nodiscard]] inline nlohmann::ordered_json StandbyObject(const Standby& standby) {
  const nlohmann::ordered_json key = KeyObject(standby.prefix);
  return {{"prefix", key.at("key")},
          {"encoding", key.at("encoding")},
          {"source", Visible(standby.source_name)},
          {"source_id", standby.source.ToString()}};
}

}  // namespace kvd::kvctl
