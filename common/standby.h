// A standby is a prefix that only one copy from another cluster may write, until it is promoted.
// The copy names its id with each write. That guards against accidents: the id is no secret.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/clock.h"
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

// How far the copy of a standby is, by its last report. The copy writes the changes of its source
// in updates, and each update ends at a state that the source has had.
struct StandbyState {
  // The source's time up to which the standby has all changes. 0: it is not complete.
  UnixMillis complete_at = 0;

  // The number of the report. It is 0 if the copy or the cluster is too old to note updates.
  uint64_t sequence = 0;

  bool is_mid_update = false;  // The standby may have a part of the changes after `complete_at`.
  bool is_paused = false;      // The copy may not begin an update, for a promotion or a backup.

  friend bool operator==(const StandbyState&, const StandbyState&) = default;
};

// The gRPC metadata in which a copy's calls have its id, in decimal.
inline constexpr const char* kCopyIdHeader = "kvd-copy-id";

// Metadata keys of PERMISSION_DENIED, which the clients of all releases report and do not retry.
inline constexpr const char* kStandbyOf = "standby_of";    // The key is read-only. The source's id.
inline constexpr const char* kBarredCopy = "barred_copy";  // The copy may write no more. Its id.

}  // namespace kvd
