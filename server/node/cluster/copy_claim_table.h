// The claims of the copies that write to this cluster (common/copy_claim.h). The system group
// stores them as one value beside the topology, where no operation on keys reaches. Only its leader
// evaluates requests; followers store the result. The value also has the progress of each standby,
// which changes too often for the topology, and does not lapse.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/bytes.h"
#include "common/clock.h"
#include "common/copy_claim.h"
#include "common/refusal.h"
#include "common/standby.h"
#include "server/node/core/admin.h"

namespace kvd::node {

inline constexpr std::string_view kCopyClaimsKey = "copy-claims";

// Returns why the claim is malformed or too large, or nullopt.
[[nodiscard]] std::optional<Refusal> RefuseCopyClaim(const CopyClaim& claim);

class CopyClaimTable {
 public:
  static constexpr size_t kMaxClaims = 256;
  static constexpr size_t kMaxBytes = size_t{256} << 10U;

  // The claims of `record` that have not lapsed at the cluster's time `now`. An empty record has
  // none. REQUIRES: any other record comes from Encode().
  CopyClaimTable(std::string_view record, UnixMillis now);

  // Changes nothing if it refuses. REQUIRES: RefuseCopyClaim() accepts the claim.
  [[nodiscard]] std::optional<Refusal> Apply(const ClaimCopy& asked);

  // Applies a report or a pause, by the rules in admin.proto. Also forgets the progress of copies
  // that `held` lacks. REQUIRES: `asked` has exactly one of the two.
  [[nodiscard]] std::optional<Refusal> Record(const StandbyProgress& asked,
                                              const topology::Standbys& held);

  [[nodiscard]] StandbyState StateOf(uint64_t copy_id) const;

  [[nodiscard]] CopyClaims Overlapping(std::string_view prefix) const;
  [[nodiscard]] std::string Encode() const;

 private:
  struct Entry {
    CopyClaim claim;
    UnixMillis renewed_at = 0;
  };

  // The last accepted report of a copy, as in StandbyState, and the end of its pause.
  struct Progress {
    UnixMillis complete_at = 0;
    uint64_t sequence = 0;
    bool is_mid_update = false;
    UnixMillis paused_until = 0;  // 0: the copy is not paused.
  };

  void ReadProgress(ByteReader& in, bool has_updates);
  static void ApplyReport(const StandbyProgress& report, Progress& progress);
  [[nodiscard]] Duration AgeOf(const Entry& entry) const;

  UnixMillis now_;
  std::vector<Entry> entries_;
  std::map<uint64_t, Progress> progress_;  // By the id of the copy.
};

}  // namespace kvd::node
