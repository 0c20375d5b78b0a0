// Decides whether restored keys are a correct backup of what clients wrote.
//
// Each partition has one writer, which waits for every answer, so the order of its writes is known.
// A backup is correct if each partition is exactly as it was after some number of these writes: at
// least those acknowledged before the backup began, and at most those sent before it ended. A lost
// write, a value that nobody sent, half a batch and a mixture of two moments all break this rule.
//
// Threading: thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/key_placement.h"
#include "tests/integration/support/backups.h"

namespace kvd::testing {

class BackupChecker {
 public:
  // Puts and deletions in one partition, applied together.
  using Write = std::vector<client::BatchItem>;

  // Numbers of writes, by partition.
  struct Moment {
    std::vector<size_t> sent;
    std::vector<size_t> acknowledged;
  };

  // `placement` and `initial` are those of the cluster that is backed up.
  BackupChecker(KeyPlacement placement, const KeyValues& initial);

  void Sending(const Write& write) ABSL_LOCKS_EXCLUDED(mu_);
  void Acknowledged(const Write& write) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Moment Now() const ABSL_LOCKS_EXCLUDED(mu_);

  // One sentence for each partition that is wrong.
  [[nodiscard]] std::vector<std::string> Check(const KeyValues& restored, const Moment& began,
                                               const Moment& ended) const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  [[nodiscard]] std::vector<KeyValues> ByPartition(const KeyValues& contents) const;
  [[nodiscard]] bool WasEver(size_t partition, const KeyValues& contents, size_t first,
                             size_t last) const ABSL_LOCKS_EXCLUDED(mu_);

  const KeyPlacement placement_;
  const std::vector<KeyValues> initial_;
  mutable absl::Mutex mu_;
  std::vector<std::vector<Write>> writes_ ABSL_GUARDED_BY(mu_);
  std::vector<size_t> acknowledged_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::testing
