// Exports the metrics of the node, and of modules that do not depend on observability, under their
// Prometheus names.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "server/daemon/observation/node_probe.h"
#include "server/observability/metrics.h"
#include "server/observability/metrics_page.h"
#include "server/partition/parts/ledger.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/write_back.h"

namespace kvd::daemon {

// Threading: thread-safe, without a lock.
class StorageMetrics {
 public:
  void NoteSynced(uint64_t bytes, Duration took);

  [[nodiscard]] Durations syncs() const { return fsync_.value(); }

  void NoteApplied(Duration took) { apply_.Observe(took); }

  // Records the memory used by the client sessions of all partitions.
  void NoteSessions(uint64_t bytes) { session_bytes_.Set(bytes); }

  void NoteParts(const partition::PartCounts& counts);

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
  observability::Gauge session_bytes_;
  observability::Gauge keys_with_parts_;
  observability::Gauge parts_;
  observability::Gauge part_bytes_;
  observability::Gauge drafts_;
  observability::Gauge trash_parts_;
  observability::Gauge log_bytes_;
  observability::Gauge data_bytes_;
  observability::Gauge free_bytes_;
  observability::Gauge capacity_bytes_;
  observability::Gauge full_;
  observability::Gauge renewed_;
  std::atomic<bool> disk_known_ = false;
};

// Exports the node's metrics. If any shard did not respond (nullopt), exports only which ones did.
void AddNodeMetrics(observability::MetricsPage& page,
                    const std::vector<std::optional<NodeFacts>>& shards);

}  // namespace kvd::daemon
