#include "server/daemon/data/disk_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"

namespace kvd::daemon {
namespace {

// Returns the free space below which the node refuses puts. It is at least 25% above `needed`,
// because puts that are in flight, or replicated from other nodes, still arrive after that.
uint64_t KeptBytes(uint64_t needed, uint64_t min_free) {
  return std::max(needed + needed / 4, min_free);
}

// The memory and the time of a start grow with the log, so a share of a very large disk is capped.
uint64_t MaxLogBytes(const config::DiskShare& setting, uint64_t capacity) {
  constexpr uint64_t kLargestShare = uint64_t{16} << 30U;
  return setting.percent == 0 ? setting.bytes : std::min(setting.Of(capacity), kLargestShare);
}

}  // namespace

DiskMonitor::DiskMonitor(std::string folder, const storage::Volume& volume,
                         const config::ClusterFile& file, Logger& logger)
    : folder_(std::move(folder)),
      volume_(volume),
      sizing_(storage::SizeFor(volume.capacity_bytes, file.storage.write_buffer,
                               file.limits.max_value_bytes)),
      kept_bytes_(
          KeptBytes(sizing_.needed_bytes(), file.storage.min_free.Of(volume.capacity_bytes))),
      max_log_bytes_(MaxLogBytes(file.storage.log_retention, volume.capacity_bytes)),
      reserve_(folder_, sizing_.flush_bytes()),
      logger_(&logger) {}

StatusOr<DiskMonitor> DiskMonitor::Begin(std::string folder, const config::ClusterFile& file,
                                         Logger& logger) {
  KVD_ASSIGN_OR_RETURN(const storage::Volume volume, storage::VolumeOf(folder));
  DiskMonitor monitor(std::move(folder), volume, file, logger);
  logger.Write({LogLevel::kInfo,
                "storage",
                "of the disk so much is kept free: puts are refused below that",
                {{"kept_free_bytes", monitor.kept_bytes_},
                 {"min_free_bytes", file.storage.min_free.Of(volume.capacity_bytes)},
                 {"needed_to_work_bytes", monitor.sizing_.needed_bytes()},
                 {"free_bytes", volume.free_bytes},
                 {"capacity_bytes", volume.capacity_bytes}}});
  monitor.Measure(0, 0);
  return monitor;
}

void DiskMonitor::Measure(uint64_t passing_bytes, uint64_t log_bytes) {
  const auto volume = storage::VolumeOf(folder_);
  if (!volume.ok()) return;
  volume_ = *volume;
  free_bytes_ = volume->free_bytes + passing_bytes;
  log_bytes_ = log_bytes;
  // Hysteresis keeps the state from flapping with every file that is created or deleted.
  const uint64_t needed = sizing_.needed_bytes();
  is_cramped_ = free_bytes_ < needed + (is_cramped_ ? needed / 8 : 0);
  is_full_ =
      is_cramped_ || free_bytes_ + RetainedBytes() < kept_bytes_ + (is_full_ ? needed / 8 : 0);
  KeepReserve();
}

// What the log takes beyond its usual size. LogBudget() frees that, so no put is refused for it.
uint64_t DiskMonitor::RetainedBytes() const {
  const uint64_t usual = 2 * sizing_.flush_bytes();
  return std::min(log_bytes_ - std::min(log_bytes_, usual), max_log_bytes_);
}

// The budget shrinks so that the disk stays clear of being full. Segments take up to twice the
// bytes of their entries. A little remains, so that replicas can be moved away from a full disk.
uint64_t DiskMonitor::LogBudget() const {
  constexpr uint64_t kLeast = uint64_t{2} << 20U;
  const uint64_t without_log = free_bytes_ + RetainedBytes();
  const uint64_t left_free = kept_bytes_ + sizing_.needed_bytes() / 4;
  if (is_full_ || without_log < left_free) return kLeast;
  return std::max(std::min(max_log_bytes_, without_log - left_free) / 2, kLeast);
}

bool DiskMonitor::HasSpaceFor(uint64_t bytes) const {
  return free_bytes_ >= kept_bytes_ + bytes;
}

node::Headroom DiskMonitor::HeadroomFor(uint64_t partition_bytes,
                                        const storage::StoreOnDisk& store) const {
  node::Headroom headroom{
      .full = is_full_, .log_budget = LogBudget(), .lacks_inodes = volume_.lacks_inodes};
  if (is_cramped_) {
    headroom.takes_up_to = sizing_.TakesUpTo(partition_bytes, free_bytes_, store.unmerged_bytes());
  }
  return headroom;
}

// Releases the reserved disk space if the disk is full, so that Raft votes and deletions can still
// be written. Reserves it again once there is room.
void DiskMonitor::KeepReserve() {
  if (reserve_.held_bytes() > 0 && volume_.free_bytes < reserve_.bytes() / 2) {
    const Status released = reserve_.Release();
    logger_->Write({LogLevel::kError,
                    "storage",
                    released.ok() ? "the disk is full, its reserve is given up: make room"
                                  : "the disk is full: " + Message(released),
                    {}});
    if (const auto now = storage::VolumeOf(folder_); now.ok()) volume_ = *now;
  } else if (!reserve_.held() && volume_.free_bytes > kept_bytes_ + reserve_.bytes()) {
    const Status taken = reserve_.Take(kept_bytes_);
    if (!taken.ok()) logger_->Write({LogLevel::kWarn, "storage", Message(taken), {}});
  }
}

Status DiskMonitor::Explain(const Status& status) const {
  if (status.code() != StatusCode::kResourceExhausted) return status;
  return MakeStatus(status.code(),
                    fmt::format("{}; free {} on the disk of {}, and start kvd again",
                                Message(status), FormatBytes(sizing_.flush_bytes()), folder_));
}

}  // namespace kvd::daemon
