// The base that a write tells the node when it is first sent (RequestId::base).
//
// A cluster issues one that is good for every key, and that is renewed from time to time. Below
// feature level 5 it does not, and neither does a base help that it has refused. A write then takes
// the highest known index of its partition, from the ring and from answers.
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

// The base that BASE_TOO_OLD gives for the refused write; 0: none.
[[nodiscard]] Index BaseNamedBy(const Error& refusal);

class Bases {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr Duration kGoodFor = std::chrono::seconds(10);

  // What a node has said when it was asked for a base; 0: it has none.
  void LearnIssued(uint64_t base, Time now) ABSL_LOCKS_EXCLUDED(mu_);
  void ForgetIssued() ABSL_LOCKS_EXCLUDED(mu_);

  // The time since LearnIssued(); Duration::max() before.
  [[nodiscard]] Duration AgeAt(Time now) const ABSL_LOCKS_EXCLUDED(mu_);

  // An index of `partition` that exists. Lower ones than known are ignored.
  void Learn(PartitionId partition, Index index) ABSL_LOCKS_EXCLUDED(mu_);

  // All partitions, and how keys are placed.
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
