// Exports the metrics of the node, and of modules that do not depend on observability, under their
// Prometheus names.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "server/daemon/observation/node_probe.h"
#include "server/observability/metrics.h"
#include "server/observability/metrics_page.h"
#include "server/partition/state_machines.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/write_back.h"

namespace kvd::daemon {

// Threading: thread-safe. NoteSynced() and NoteApplied() take no lock.
class StorageMetrics {
 public:
  void NoteSynced(uint64_t bytes, Duration took);

  [[nodiscard]] Durations syncs() const { return fsync_.value(); }

  void NoteApplied(Duration took) { apply_.Observe(took); }

  void NoteState(const partition::StateTotals& totals);

  struct Disk {
    uint64_t log_bytes = 0;
    uint64_t data_bytes = 0;
    uint64_t free_bytes = 0;  // Free disk space, without blocks that the file system reserves.
    uint64_t capacity_bytes = 0;
    bool full = false;     // The node refuses puts for lack of space; see node::Headroom.
    bool renewed = false;  // The process started afresh because of damaged data; see Renewal.
  };
  void NoteDisk(const Disk& disk);

  // Omits the disk metrics until NoteDisk() is called. `put_bytes` is WriteBackStore::put_bytes().
  void AddTo(observability::MetricsPage& page, const storage::RocksFigures& rocks,
             const storage::CacheFigures& cache, uint64_t put_bytes) const;

 private:
  observability::Histogram fsync_;
  observability::Histogram apply_;
  observability::Counter written_bytes_;
  mutable absl::Mutex mu_;
  uint64_t session_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  partition::PartCounts parts_ ABSL_GUARDED_BY(mu_);
  std::optional<Disk> disk_ ABSL_GUARDED_BY(mu_);
};

// Exports the node's metrics. If any shard did not respond (nullopt), exports only which ones did.
void AddNodeMetrics(observability::MetricsPage& page,
                    const std::vector<std::optional<NodeFacts>>& shards);

}  // namespace kvd::daemon
