// How the keys of a cluster differ from those of a backup, and how a dry run prints that.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace kvd::kvctl {

// A number of keys, and the lowest of them.
struct KeySample {
  static constexpr size_t kMostNamed = 10;

  void Add(std::string_view key);

  uint64_t count = 0;
  std::set<std::string> named{};
};

struct RestoreDifference {
  KeySample missing{};
  KeySample different{};
  KeySample added{};  // Only the cluster has them.
  uint64_t equal = 0;
};

struct DryRunView {
  std::string backup_name{};
  RestoreDifference difference{};
  uint64_t writes = 0;
  uint64_t deletions = 0;
  std::vector<std::string> access_changes{};
};

[[nodiscard]] std::string DryRunText(const DryRunView& view);
[[nodiscard]] nlohmann::ordered_json DryRunObject(const DryRunView& view);

}  // namespace kvd::kvctl
