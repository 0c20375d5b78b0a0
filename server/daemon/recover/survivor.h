// The data directory of a node that survived the loss of a majority. `kvd recover` reads it and
// makes it part of the cluster that continues.
//
// Opening it does the same repairs as a start of kvd: a torn write is cut off, and the data of a
// removed replica is deleted. Nothing else changes before Rewrite().
//
// Threading: confined to its opener.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "server/daemon/process/failure.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/state_machines.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"
#include "server/storage/store.h"
#include "server/topology/incarnation_table.h"
#include "server/topology/salvage.h"

namespace kvd::daemon {

class Survivor {
 public:
  // Takes the directory for itself alone and reads it. Fails as a kvd on it would, and if it is of
  // no member of a cluster, or of another user's. A directory that is not there is not created.
  [[nodiscard]] static OrFailure<std::unique_ptr<Survivor>> Open(const std::string& path);

  // Leaves the directory as cleanly stopped if it was, or if it was rewritten.
  ~Survivor();
  Survivor(const Survivor&) = delete;
  Survivor& operator=(const Survivor&) = delete;

  [[nodiscard]] const std::string& path() const { return dir_->path(); }
  [[nodiscard]] const storage::NodeIdentity& identity() const { return *dir_->identity(); }
  [[nodiscard]] const topology::Topology& topology() const { return *recovery_.topology; }

  // Whether kvd would refuse `other` beside this one: the node of `other` was heard by this one's
  // in a later run than the one that `other` is of.
  [[nodiscard]] bool HeardLater(const Survivor& other) const;

  // Whether the record of other nodes' incarnations is damaged. HeardLater() is then always false.
  [[nodiscard]] bool has_damaged_incarnations() const { return has_damaged_incarnations_; }

  // Whether kvd was refused on it already, as older than what its node has said.
  [[nodiscard]] bool is_condemned() const { return dir_->is_condemned(); }

  // What a recovery that was not finished had begun to make of this node; nullopt: there is none.
  [[nodiscard]] std::optional<Uuid> successor() const;

  // The replicas here. `self`: this node.
  [[nodiscard]] std::vector<topology::FoundReplica> Replicas(NodeId self) const;

  // Binds the node to the cluster it is to be of. From here on kvd refuses to start on the
  // directory until Finish(). Durable on return, like the other two; each may be repeated by
  // another process.
  [[nodiscard]] Status BindTo(const Uuid& cluster_id);

  // Makes the replicas here what `salvage` says of them, and ends all others. REQUIRES: `salvage`
  // was planned with Replicas().
  [[nodiscard]] Status Rewrite(const topology::Salvage& salvage, NodeId self);

  // Puts the topology in force, and lets go of log and data.
  [[nodiscard]] Status Finish(const topology::Topology& topology);

 private:
  Survivor() = default;
  [[nodiscard]] Status Read();
  [[nodiscard]] const node::RecoveredReplica* Find(GroupId group) const;
  [[nodiscard]] Status Apply(const topology::GroupSalvage& group, const std::string& record);
  void Close();

  std::unique_ptr<storage::DataDir> dir_;
  std::unique_ptr<storage::Log> log_;
  std::unique_ptr<storage::Store> store_;
  std::unique_ptr<partition::StateMachines> machines_;
  node::Recovery recovery_;
  std::optional<topology::IncarnationTable> heard_;
  bool has_damaged_incarnations_ = false;
  bool clean_ = false;  // Once it is closed nothing is torn.
};

}  // namespace kvd::daemon
