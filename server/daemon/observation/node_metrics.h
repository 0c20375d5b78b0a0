// Writes the metrics of the node, and of rooms that do not know observability, under the names by
// which operators know them.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "server/daemon/observation/node_probe.h"
#include "server/observability/metrics.h"
#include "server/observability/metrics_page.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/write_back.h"

namespace kvd::daemon {

// Threading: thread-safe, without a lock.
class StorageMetrics {
 public:
  // A batch of the log is durable.
  void NoteSynced(uint64_t bytes, Duration took);

  // How long it took each time.
  [[nodiscard]] Durations syncs() const { return fsync_.value(); }

  // A batch of committed entries is applied.
  void NoteApplied(Duration took) { apply_.Observe(took); }

  // What the sessions of all partitions take.
  void NoteSessions(uint64_t bytes) { session_bytes_.Set(bytes); }

  // How the disk was found.
  struct Disk {
    uint64_t log_bytes = 0;
    uint64_t data_bytes = 0;
    uint64_t free_bytes = 0;  // For kvd, reserves of others taken off.
    uint64_t capacity_bytes = 0;
    bool full = false;     // See node::Room.
    bool renewed = false;  // See Renewal.
  };
  void NoteDisk(const Disk& disk);

  // `put_bytes`: as WriteBackStore has it. The disk is left out until it was looked at.
  void AddTo(observability::MetricsPage& page, const storage::RocksFigures& rocks,
             const storage::CacheFigures& cache, uint64_t put_bytes) const;

 private:
  observability::Histogram fsync_;
  observability::Histogram apply_;
  observability::Counter written_bytes_;
  observability::Gauge session_bytes_;
  observability::Gauge log_bytes_;
  observability::Gauge data_bytes_;
  observability::Gauge free_bytes_;
  observability::Gauge capacity_bytes_;
  observability::Gauge full_;
  observability::Gauge renewed_;
  std::atomic<bool> disk_known_ = false;
};

// `shards`: what each said. If one does not answer, that is all that is said of the node.
void AddNodeMetrics(observability::MetricsPage& page,
                    const std::vector<std::optional<NodeFacts>>& shards);

}  // namespace kvd::daemon
