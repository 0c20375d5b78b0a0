// Chooses RequestId::base for a new write. The base is a timestamp or log index from before the
// write's first attempt. Nodes forget old request ids, and the base tells a node whether a write
// with an unknown id is certainly new, or may be the retry of a forgotten write.
//
// Normally the base is a timestamp that the client fetches from a node periodically, and that is
// valid for every key. If the client has none, or after a timestamp was refused, a write uses the
// highest log index of its partition seen in the ring or in responses.
//
// Threading: thread-safe, by one lock held for a few instructions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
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
  using Time = std::chrono::steady_clock::time_point;

  static constexpr Duration kGoodFor = std::chrono::seconds(10);

  // Records the base that a node has issued.
  void LearnIssued(uint64_t base, Time now) ABSL_LOCKS_EXCLUDED(mu_);
  void ForgetIssued() ABSL_LOCKS_EXCLUDED(mu_);

  // The time since the last LearnIssued(); Duration::max() if there was none.
  [[nodiscard]] Duration AgeAt(Time now) const ABSL_LOCKS_EXCLUDED(mu_);

  // Records that the log of `partition` has reached `index`. The highest index is kept.
  void Learn(PartitionId partition, Index index) ABSL_LOCKS_EXCLUDED(mu_);

  // Records the log indexes of all partitions, and how keys map to partitions.
  void Learn(const Ring& ring) ABSL_LOCKS_EXCLUDED(mu_);

  // The base for a write of `key`; 0 if none is known.
  [[nodiscard]] Index Of(std::string_view key) const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  mutable absl::Mutex mu_;
  uint64_t issued_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<Time> issued_at_ ABSL_GUARDED_BY(mu_);
  std::optional<KeyPlacement> placement_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<PartitionId, Index> known_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client
