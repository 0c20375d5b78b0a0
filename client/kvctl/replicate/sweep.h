// A sweep removes the keys from the target that the source lacks. It compares both in key order,
// a page at a time, so its memory does not grow with the number of keys.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace kvd::kvctl {

// The first keys of a cluster behind some key, in order.
struct SweepPage {
  std::vector<std::string> keys{};
  bool is_last = true;  // No key follows. REQUIRES: a page that is not the last has keys.
};

struct SweepStep {
  std::vector<std::string> surplus{};   // The keys to delete in the target.
  std::optional<std::string> behind{};  // The next pages begin behind this key; nullopt: done.
};

// Compares two pages that begin behind the same key, as far as both reach.
[[nodiscard]] SweepStep ComparePages(const SweepPage& source, const SweepPage& target);

}  // namespace kvd::kvctl
