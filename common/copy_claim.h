// A claim says that a copy from another cluster, such as `kvctl replicate`, writes a prefix of this
// cluster. Claims let copies notice that they form a loop. They hinder no write.
//
// Pure values.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/uuid.h"

namespace kvd {

// A claim replaces an earlier one with the same `prefix`, `source` and `copier`.
struct CopyClaim {
  // A claim lapses this long after its last renewal, by the time of the cluster that has it.
  static constexpr Duration kLifetime = std::chrono::seconds(30);

  static constexpr size_t kMaxPrefixBytes = size_t{16} << 10U;
  static constexpr size_t kMaxCopierBytes = 256;
  static constexpr size_t kMaxUpstreamBytes = size_t{16} << 10U;  // Of all entries together.

  // A cluster from which other copies bring keys to the source, directly or not.
  struct Upstream {
    Uuid cluster{};
    std::string prefix{};  // The keys that come from there. Begins with the claim's prefix.

    [[nodiscard]] size_t bytes() const { return cluster.bytes.size() + prefix.size(); }

    friend auto operator<=>(const Upstream&, const Upstream&) = default;
  };

  std::string prefix{};
  Uuid source{};         // The cluster that the copy reads.
  std::string copier{};  // Names the copy for people.
  std::vector<Upstream> upstream{};
  Duration lapses_in{};  // Set only in a list of claims.

  friend bool operator==(const CopyClaim&, const CopyClaim&) = default;
};

}  // namespace kvd
