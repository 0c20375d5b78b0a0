// A standby is a prefix that only one copy from another cluster may write, until it is promoted.
// The copy names its id with each write. That guards against accidents: the id is no secret.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/uuid.h"

namespace kvd {

struct Standby {
  static constexpr size_t kMaxPrefixBytes = 1024;
  static constexpr size_t kMaxNameBytes = 256;

  std::string prefix{};
  uint64_t copy_id = 0;  // Drawn by the copy. Never 0.
  Uuid source{};         // The cluster that the copy reads.
  std::string source_name{};
  bool is_promoted = false;  // Everybody but the copy may write.

  [[nodiscard]] bool Overlaps(std::string_view other) const {
    return prefix.starts_with(other) || other.starts_with(prefix);
  }

  friend bool operator==(const Standby&, const Standby&) = default;
};

// The gRPC metadata in which a copy's calls have its id, in decimal.
inline constexpr const char* kCopyIdHeader = "kvd-copy-id";

// Metadata keys of PERMISSION_DENIED, which the clients of all releases report and do not retry.
inline constexpr const char* kStandbyOf = "standby_of";    // The key is read-only. The source's id.
inline constexpr const char* kBarredCopy = "barred_copy";  // The copy may write no more. Its id.

}  // namespace kvd
