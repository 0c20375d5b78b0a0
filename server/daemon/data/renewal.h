// Gives a node with damaged data an empty data directory. The process sets its data aside and
// starts itself anew. It then joins its cluster as a node whose disk was replaced. What was set
// aside is deleted when the cluster has made all replicas anew, and not before.
//
// Threading: Open() first, Tend() on one thread, Try() in rounds of the first shard.

#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <optional>

#include "common/log.h"
#include "common/status.h"
#include "common/uuid.h"
#include "server/storage/data_dir.h"
#include "server/topology/topology.h"

namespace kvd::daemon {

class Renewal {
 public:
  // Both must outlive the result.
  [[nodiscard]] static StatusOr<std::unique_ptr<Renewal>> Open(const storage::DataDir& dir,
                                                               Logger& logger);

  // The cluster as it was when the data was set aside; nullopt: nothing was.
  [[nodiscard]] const std::optional<topology::Topology>& before() const { return before_; }

  // Whether something is set aside, and its deletion has not begun.
  [[nodiscard]] bool is_underway() const { return is_underway_; }

  // Returns only if the node cannot be renewed, and logs the reason once. `has_room`: for a second
  // copy of the data.
  void Try(bool has_room);

  // Deletes what was set aside, in the background, if `self` has arrived in `now`.
  // REQUIRES: is_underway().
  void Tend(const topology::Topology& now, const Uuid& self);

 private:
  Renewal(const storage::DataDir& dir, Logger& logger) : dir_(dir), logger_(logger) {}

  [[nodiscard]] Status SetAsideAndRestart(bool has_room) const;

  const storage::DataDir& dir_;
  Logger& logger_;
  std::optional<topology::Topology> before_;
  std::atomic<bool> is_underway_ = false;
  bool has_told_ = false;
  std::future<void> deleting_;
};

}  // namespace kvd::daemon
