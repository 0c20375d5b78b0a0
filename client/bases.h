// The highest known index of each partition, from the ring and from answers. A write tells it to
// the node when it is first sent (RequestId::base).
//
// Threading: thread-safe, by one lock held for a few instructions.
#pragma once

#include <optional>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/answers.h"
#include "common/key_placement.h"
#include "common/types.h"

namespace kvd::client {

class Bases {
 public:
  // An index of `partition` that exists. Lower ones than known are ignored.
  void Learn(PartitionId partition, Index index) ABSL_LOCKS_EXCLUDED(mu_);

  // All partitions, and how keys are placed.
  void Learn(const Ring& ring) ABSL_LOCKS_EXCLUDED(mu_);

  // The base for a write of `key`; 0 if none is known, or no ring was learnt yet.
  [[nodiscard]] Index Of(std::string_view key) const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  mutable absl::Mutex mu_;
  std::optional<KeyPlacement> placement_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<PartitionId, Index> known_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client
