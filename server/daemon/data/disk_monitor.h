// Keeps as much of the node's disk free as the node needs to continue, to start again, and to be
// emptied. It says when this node must refuse puts, and when other nodes must send it less. It also
// holds a reserve in case another program fills the disk.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/log.h"
#include "common/status.h"
#include "config/cluster_file.h"
#include "server/node/core/messages.h"
#include "server/storage/files.h"
#include "server/storage/reserve.h"
#include "server/storage/sizing.h"

namespace kvd::daemon {

class DiskMonitor {
 public:
  // Measures the disk, and gives the reserve up if it is full: to be called before anything else is
  // written. `folder`: the data directory; `logger` must outlive this.
  [[nodiscard]] static StatusOr<DiskMonitor> Begin(std::string folder,
                                                   const config::ClusterFile& file, Logger& logger);

  // How large the data's files are here.
  [[nodiscard]] const storage::Sizing& sizing() const { return sizing_; }

  // As measured last.
  [[nodiscard]] const storage::Volume& volume() const { return volume_; }

  // Whether so much more can be written before the disk counts as full.
  [[nodiscard]] bool HasRoomFor(uint64_t bytes) const;

  // What there is room for, if partitions hold so many bytes on average.
  [[nodiscard]] node::Room RoomFor(uint64_t partition_bytes) const;

  // Measures again; nothing changes if that fails. `passing_bytes`: of what is in use, what is free
  // in a moment.
  void Measure(uint64_t passing_bytes);

  // If `status` is that there is no room: with what to do about it.
  [[nodiscard]] Status Explain(const Status& status) const;

 private:
  DiskMonitor(std::string folder, const storage::Volume& volume, const config::ClusterFile& file,
              Logger& logger);

  void KeepReserve();

  std::string folder_;
  storage::Volume volume_;
  storage::Sizing sizing_;
  uint64_t kept_bytes_;      // Free, always: by storage.min_free, or because the node needs more.
  bool is_full_ = false;     // Less is free than that.
  bool is_cramped_ = false;  // Less is free than the node needs.
  uint64_t free_bytes_ = 0;  // With what is free in a moment.
  storage::Reserve reserve_;
  Logger* logger_;
};

}  // namespace kvd::daemon
