// Keeps enough disk space free for the node to run, to restart, and to have its data removed.
// Decides when this node must refuse puts, and when other nodes must send it less. Also holds a
// reserve of disk space, which it releases if another program fills the disk.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <string>

#include "common/log.h"
#include "common/status.h"
#include "config/cluster_file.h"
#include "server/node/core/messages.h"
#include "server/storage/files.h"
#include "server/storage/reserve.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/sizing.h"

namespace kvd::daemon {

class DiskMonitor {
 public:
  // Measures the disk of the data directory `folder`, and releases the reserve if the disk is full.
  // Call it before anything else is written. `logger` must outlive the monitor.
  [[nodiscard]] static StatusOr<DiskMonitor> Begin(std::string folder,
                                                   const config::ClusterFile& file, Logger& logger);

  // The sizes of the store's files, chosen for this disk.
  [[nodiscard]] const storage::Sizing& sizing() const { return sizing_; }

  [[nodiscard]] const storage::Volume& volume() const { return volume_; }

  // Whether `bytes` more can be written before the disk counts as full.
  [[nodiscard]] bool HasSpaceFor(uint64_t bytes) const;

  // Returns which writes the node can still accept, given the average size of a partition.
  [[nodiscard]] node::Headroom HeadroomFor(uint64_t partition_bytes,
                                           const storage::StoreOnDisk& store) const;

  // Measures the disk again; a failure changes nothing. `passing_bytes` is used space that is about
  // to be freed, and `log_bytes` is the size of the log's files.
  void Measure(uint64_t passing_bytes, uint64_t log_bytes);

  // Adds advice to a disk-full error. Returns any other status unchanged.
  [[nodiscard]] Status Explain(const Status& status) const;

 private:
  DiskMonitor(std::string folder, const storage::Volume& volume, const config::ClusterFile& file,
              Logger& logger);

  [[nodiscard]] uint64_t RetainedBytes() const;
  [[nodiscard]] uint64_t LogBudget() const;
  void KeepReserve();

  std::string folder_;
  storage::Volume volume_;
  storage::Sizing sizing_;
  uint64_t kept_bytes_;     // Space kept free: storage.min_free, or more if the node needs it.
  uint64_t max_log_bytes_;  // storage.log_retention.
  uint64_t log_bytes_ = 0;
  bool is_full_ = false;     // Less than `kept_bytes_` is free.
  bool is_cramped_ = false;  // There is no room for a flush plus the largest compaction.
  uint64_t free_bytes_ = 0;  // Free disk space, including space that is about to be freed.
  storage::Reserve reserve_;
  Logger* logger_;
};

}  // namespace kvd::daemon
