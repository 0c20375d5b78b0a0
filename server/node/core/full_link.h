// The refusal that takes the place of a reply with values if the link to the node that has asked
// cannot queue them. The reader can avoid it by asking for fewer values at a time.
//
// Pure values.
#pragma once

#include <chrono>

#include "common/refusal.h"

namespace kvd::node {

inline constexpr const char* kFullLink = "full_link";

[[nodiscard]] inline Refusal FullLink() {
  return {.reason = Reason::kOverloaded,
          .message =
              "too many large values are on their way to the node that was asked; not "
              "read; try again in 50 ms",
          .metadata = {{kFullLink, "true"}},
          .retry_after = std::chrono::milliseconds(50)};
}

[[nodiscard]] inline bool IsFullLink(const Refusal& refusal) {
  return refusal.metadata.contains(kFullLink);
}

}  // namespace kvd::node
