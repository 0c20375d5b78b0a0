// What a running node keeps in its data directory: the log, the store, and the records beside them.
// It is opened and recovered when the node starts, measured while it runs, and closed when it
// stops.
//
// Once the disk has failed, nothing may be said or promised any more. The process then ends at
// once.
//
// Threading: Open() and Close() while no other thread uses this object, Measure() on the applier's
// thread only, all else on any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/log.h"
#include "common/status.h"
#include "server/daemon/data/disk_monitor.h"
#include "server/daemon/data/renewal.h"
#include "server/daemon/observation/node_metrics.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/service_manager.h"
#include "server/daemon/setup/setup.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/state_machines.h"
#include "server/runtime/applier_thread.h"
#include "server/runtime/own_thread.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/write_back.h"
#include "server/topology/incarnation_table.h"

namespace kvd::daemon {

class NodeData {
 public:
  // Everything referred to must outlive this object.
  NodeData(const Setup& setup, const Clock& clock, Logger& logger, const ServiceManager& manager)
      : setup_(setup), clock_(clock), logger_(logger), manager_(manager) {}

  // What the node starts from.
  struct Recovered {
    node::Recovery node;
    std::optional<topology::IncarnationTable> incarnations;  // Of the other members.
  };

  // Opens the directory, which must be this node's, and everything in it. To be called once, first.
  [[nodiscard]] OrFailure<Recovered> Open();

  [[nodiscard]] const storage::NodeIdentity& identity() const { return identity_; }
  [[nodiscard]] const storage::Sizing& sizing() const { return disk_->sizing(); }
  [[nodiscard]] storage::DataDir& dir() const { return *dir_; }
  [[nodiscard]] storage::Log& log() const { return *log_; }
  [[nodiscard]] const storage::WriteBackStore& store() const { return *store_; }
  [[nodiscard]] const storage::StoreOnDisk& on_disk() const { return *on_disk_; }
  [[nodiscard]] partition::StateMachines& machines() const { return *machines_; }
  [[nodiscard]] StorageMetrics& metrics() { return metrics_; }

  // The topology as it is kept on disk; nullopt if there is none that can be read.
  [[nodiscard]] std::optional<topology::Topology> ReadTopology() const;

  // Looks how full the disk is, every second or more often.
  [[nodiscard]] runtime::DiskUsage Measure();

  // See Renewal.
  [[nodiscard]] const Renewal& renewal() const { return *renewal_; }
  void TryRenewal() const { renewal_->Try(has_room_for_copy_); }

  // Ends the process, with the reason in the log and the exit code that belongs to it.
  [[noreturn]] void Fail(const Status& status) const;

  // Likewise, and kvd will refuse to start on this directory again.
  [[noreturn]] void Condemn(const std::string& why) const;

  // Flushes what is in memory only, and marks the directory as cleanly stopped. REQUIRES: nothing
  // uses the log, the store or the machines any more.
  [[nodiscard]] Status Close();

 private:
  [[nodiscard]] StatusOr<node::Recovery> OpenAll();
  [[nodiscard]] Status OpenDatabases(bool was_clean);
  [[nodiscard]] StatusOr<node::Recovery> Recover();
  [[nodiscard]] Status CheckTopology(const topology::Topology& topology) const;
  [[nodiscard]] StatusOr<std::optional<topology::IncarnationTable>> ReadIncarnations(
      const topology::Topology& topology) const;
  [[nodiscard]] ExitError FailureOf(const Status& status) const;
  [[nodiscard]] Status Explain(const Status& status) const;
  void JudgeDiskOnce();

  const Setup setup_;
  const Clock& clock_;
  Logger& logger_;
  const ServiceManager& manager_;
  StorageMetrics metrics_;

  // In order of dependence: what is below refers to what is above, and goes first.
  std::unique_ptr<storage::DataDir> dir_;
  storage::NodeIdentity identity_;
  std::unique_ptr<Renewal> renewal_;
  std::optional<DiskMonitor> disk_;
  std::unique_ptr<storage::Log> log_;
  std::unique_ptr<storage::StoreOnDisk> on_disk_;
  std::unique_ptr<storage::WriteBackStore> store_;  // In front of it.
  std::unique_ptr<partition::StateMachines> machines_;

  std::atomic<bool> has_room_for_copy_ = false;
  runtime::OwnThread measuring_;
  bool disk_judged_ = false;  // Only Measure() uses it.
};

}  // namespace kvd::daemon
