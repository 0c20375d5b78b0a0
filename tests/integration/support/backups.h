// What the tests of backups share: they fill clusters, run kvctl, and read everything back.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/support/cluster.h"

namespace kvd::testing {

using KeyValues = std::map<std::string, std::string>;

// For a client of all nodes, with time enough for a loaded machine.
[[nodiscard]] client::Options AccessTo(const Cluster& cluster);

void PutContents(const Cluster& cluster, const KeyValues& contents);
[[nodiscard]] KeyValues ContentsOf(const Cluster& cluster);

// What kvctl prints with -o json. A test failure, and an empty object, if it does not succeed.
nlohmann::json KvctlJson(const Cluster& cluster, std::vector<std::string> words);

}  // namespace kvd::testing
