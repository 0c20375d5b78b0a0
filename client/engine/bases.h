// Chooses RequestId::base for a new write. The base is a timestamp or log index from before the
// write's first attempt. Nodes forget old request ids, and the base tells a node whether a write
// with an unknown id is certainly new, or may be the retry of a forgotten write.
//
// Normally the base is a timestamp that the client fetches from a node periodically, and that is
// valid for every key. If the client has none, or after a timestamp was refused, a write uses the
// highest log index of its partition seen in the ring or in responses.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "client/answers.h"
#include "client/error.h"
#include "common/clock.h"
#include "common/key_placement.h"
#include "common/types.h"

namespace kvd::client {

// Returns the base that a BASE_TOO_OLD refusal suggests for the retry; 0 if there is none.
[[nodiscard]] Index BaseNamedBy(const Error& refusal);

class Bases {
 public:
  static constexpr Duration kGoodFor = std::chrono::seconds(10);

  // Records the base that a node has issued.
  void LearnIssued(uint64_t base, Instant now);
  void ForgetIssued();

  // The time since the last LearnIssued(); Duration::max() if there was none.
  [[nodiscard]] Duration AgeAt(Instant now) const;

  // Records that the log of `partition` has reached `index`. The highest index is kept.
  void Learn(PartitionId partition, Index index);

  // Records the log indexes of all partitions, and how keys map to partitions.
  void Learn(const Ring& ring);

  // The base for a write of `key`; 0 if none is known.
  [[nodiscard]] Index Of(std::string_view key) const;

 private:
  uint64_t issued_ = 0;
  std::optional<Instant> issued_at_;
  std::optional<KeyPlacement> placement_;
  absl::flat_hash_map<PartitionId, Index> known_;
};

}  // namespace kvd::client
