// Gives a node with damaged data an empty data directory. The process sets its data aside,
// re-executes itself, and rejoins its cluster like a node whose disk was replaced. The old data is
// deleted only after the cluster has rebuilt all the node's replicas.
//
// Threading: Open() first, Tend() on one thread, Try() only while handling events of shard 0.

#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "common/log.h"
#include "common/status.h"
#include "common/uuid.h"
#include "server/storage/data_dir.h"
#include "server/topology/topology.h"

namespace kvd::daemon {

class Renewal {
 public:
  // Both arguments must outlive the result.
  [[nodiscard]] static StatusOr<std::unique_ptr<Renewal>> Open(const storage::DataDir& dir,
                                                               Logger& logger);

  // The topology at the time when the data was set aside; nullopt if no data was set aside.
  [[nodiscard]] const std::optional<topology::Topology>& before() const { return before_; }

  // Whether data is set aside and its deletion has not begun.
  [[nodiscard]] bool is_in_progress() const { return is_in_progress_; }

  // Why the process cannot restart empty now; empty if it can. `has_space`: the disk has space for
  // a second copy of the data.
  [[nodiscard]] std::string WhyNot(bool has_space) const;

  // Sets the data aside and restarts the process. Returns only on failure, and logs the reason
  // once. REQUIRES: WhyNot() is empty.
  void Try();

  // Starts to delete the old data in the background once it is no longer needed: when topology
  // `now` lists `self` as an active member that no job concerns. REQUIRES: is_in_progress().
  void Tend(const topology::Topology& now, const Uuid& self);

 private:
  Renewal(const storage::DataDir& dir, Logger& logger) : dir_(dir), logger_(logger) {}

  [[nodiscard]] Status SetAsideAndRestart() const;

  const storage::DataDir& dir_;
  Logger& logger_;
  std::optional<topology::Topology> before_;
  std::atomic<bool> is_in_progress_ = false;
  bool has_logged_ = false;
  std::future<void> deleting_;
};

}  // namespace kvd::daemon
