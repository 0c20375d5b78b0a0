// The contents of a running node's data directory: the log, the store and the metadata records.
// They are opened and recovered at the start, measured while the node runs, and closed at the stop.
//
// After a disk failure the node must not send or acknowledge anything, so the process exits at
// once.
//
// Threading: Open() and Close() while no other thread uses this object, Measure() on one thread at
// a time, all else on any thread.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/log.h"
#include "common/status.h"
#include "server/daemon/data/cache_advisor.h"
#include "server/daemon/data/disk_monitor.h"
#include "server/daemon/data/renewal.h"
#include "server/daemon/observation/node_metrics.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/service_manager.h"
#include "server/daemon/setup/setup.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/state_machines.h"
#include "server/runtime/disk_meter.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/write_back.h"
#include "server/topology/incarnation_table.h"

namespace kvd::daemon {

class NodeData {
 public:
  // All arguments must outlive this object.
  NodeData(const Setup& setup, const Clock& clock, Logger& logger, const ServiceManager& manager)
      : setup_(setup), clock_(clock), logger_(logger), manager_(manager) {}

  struct Recovered {
    node::Recovery node;
    // The latest start (incarnation) that this node has seen of each other member.
    std::optional<topology::IncarnationTable> incarnations;
  };

  // Opens the directory, which must belong to this node, and recovers it. Call it once, and first.
  [[nodiscard]] OrFailure<Recovered> Open();

  [[nodiscard]] const storage::NodeIdentity& identity() const { return identity_; }
  [[nodiscard]] const storage::Sizing& sizing() const { return disk_->sizing(); }
  [[nodiscard]] storage::DataDir& dir() const { return *dir_; }
  [[nodiscard]] storage::Log& log() const { return *log_; }
  [[nodiscard]] const storage::WriteBackStore& store() const { return *store_; }
  [[nodiscard]] const storage::StoreOnDisk& on_disk() const { return *on_disk_; }
  [[nodiscard]] std::span<partition::StateMachines> machines() { return machines_; }
  [[nodiscard]] StorageMetrics& metrics() { return metrics_; }
  [[nodiscard]] rpc::CacheNeeds cache_needs() const { return cache_advisor_.needs(); }

  // Returns the topology stored on disk, or nullopt if it is missing or unreadable.
  [[nodiscard]] std::optional<topology::Topology> ReadTopology() const;

  // Updates the file CRASHES, and returns how long ago each crash in it was. Call it once.
  [[nodiscard]] std::vector<Duration> RecordStart() const;

  // Measures disk usage. Call it at least once a second.
  [[nodiscard]] runtime::DiskUsage Measure(const partition::StateTotals& totals);

  [[nodiscard]] const Renewal& renewal() const { return *renewal_; }
  void TryRenewal() const { renewal_->Try(); }

  // Why the process cannot restart empty, if it would read `next` from its cluster file; or empty.
  [[nodiscard]] std::string WhyNotRenew(const OrFailure<Setup>& next) const;

  [[noreturn]] void Fail(const Status& status) const;

  // Like Fail(), but first marks the directory so that kvd refuses to start on it again.
  [[noreturn]] void Condemn(const std::string& why) const;

  // Flushes in-memory data, and marks the directory as cleanly stopped. REQUIRES: the log, the
  // store and the state machines are no longer in use.
  [[nodiscard]] Status Close();

 private:
  [[nodiscard]] StatusOr<node::Recovery> OpenAll();
  [[nodiscard]] Status OpenDatabases(bool was_clean);
  [[nodiscard]] bool CanRunWithout(const Status& store) const;
  [[nodiscard]] StatusOr<node::Recovery> Recover();
  [[nodiscard]] Status CheckTopology(const topology::Topology& topology) const;
  [[nodiscard]] StatusOr<std::optional<topology::IncarnationTable>> ReadIncarnations(
      const topology::Topology& topology) const;
  [[nodiscard]] ExitError FailureOf(const Status& status) const;
  [[nodiscard]] Status Explain(const Status& status) const;
  void CheckDiskSpeedOnce();

  const Setup setup_;
  const Clock& clock_;
  Logger& logger_;
  const ServiceManager& manager_;
  StorageMetrics metrics_;
  CacheAdvisor cache_advisor_{setup_.file.storage.block_cache};

  // Members refer only to earlier members, so they are destroyed in a safe order.
  std::unique_ptr<storage::DataDir> dir_;
  storage::NodeIdentity identity_;
  std::unique_ptr<Renewal> renewal_;
  std::optional<DiskMonitor> disk_;
  std::unique_ptr<storage::Log> log_;
  std::unique_ptr<storage::StoreOnDisk> on_disk_;
  std::unique_ptr<storage::WriteBackStore> store_;  // Caches `on_disk_`.
  std::vector<partition::StateMachines> machines_;  // By shard.

  std::atomic<bool> has_space_for_copy_ = false;
  bool disk_checked_ = false;  // CheckDiskSpeed() has run. Only Measure() uses this flag.
};

}  // namespace kvd::daemon
