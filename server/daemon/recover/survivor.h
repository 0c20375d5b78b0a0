// The data directory of a node that survived the loss of a majority. `kvd recover` reads it and
// makes it part of the cluster that continues.
//
// Opening it does the same repairs as a start of kvd: a torn write is truncated, and the data of a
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
#include "server/daemon/recover/readable_copy.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/state_machines.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"
#include "server/topology/incarnation_table.h"
#include "server/topology/salvage.h"

namespace kvd::daemon {

class Survivor {
 public:
  // Locks and reads the directory, and never creates it. Fails as a start of kvd would, and also if
  // the directory belongs to another user or to a node that is not a cluster member. Damaged
  // data is copied as far as it can be read if `rescues` is set, and refused otherwise.
  [[nodiscard]] static OrFailure<std::unique_ptr<Survivor>> Open(const std::string& path,
                                                                 bool rescues);

  // Marks the directory as cleanly stopped if it was before, or if Finish() succeeded.
  ~Survivor();
  Survivor(const Survivor&) = delete;
  Survivor& operator=(const Survivor&) = delete;

  [[nodiscard]] const std::string& path() const { return dir_->path(); }
  [[nodiscard]] const storage::NodeIdentity& identity() const { return *dir_->identity(); }
  [[nodiscard]] const topology::Topology& topology() const { return *recovery_.topology; }

  // Whether this node saw the node of `other` start more recently than that directory records. If
  // so, `other` is an old copy, which kvd would refuse.
  [[nodiscard]] bool HeardLater(const Survivor& other) const;

  // Whether the record of other nodes' incarnations is damaged. HeardLater() is then always false.
  [[nodiscard]] bool has_damaged_incarnations() const { return has_damaged_incarnations_; }

  // Whether an earlier start of kvd has already marked this directory as an old copy.
  [[nodiscard]] bool is_condemned() const { return dir_->is_condemned(); }

  // The new cluster id that an interrupted recovery has bound this node to; nullopt if none.
  [[nodiscard]] std::optional<Uuid> successor() const;

  // Whether the database is damaged, and what its replicas lose when a readable copy replaces it.
  [[nodiscard]] bool is_damaged() const { return copy_.has_value(); }
  [[nodiscard]] const ReadableCopy::Losses& losses() const { return losses_; }

  // Whether `kvctl verify` has found that this node's replica differs from a majority.
  // If the file with these marks is damaged, every replica may be the one.
  [[nodiscard]] bool has_damaged_marks() const { return has_damaged_marks_; }
  [[nodiscard]] bool IsOutvoted(PartitionId partition) const {
    return has_damaged_marks_ || recovery_.outvoted.contains(partition);
  }

  // Returns where the damaged database is kept. REQUIRES: is_damaged(), and BindTo() came first.
  [[nodiscard]] StatusOr<std::string> ReplaceDatabase(const topology::Salvage& salvage, NodeId self,
                                                      const std::string& report);

  // `self` is this node's id.
  [[nodiscard]] std::vector<topology::FoundReplica> Replicas(NodeId self) const;

  // Binds the node to the new cluster. kvd then refuses to start on the directory until Finish().
  // BindTo(), Rewrite() and Finish() are durable on return, and a later run may repeat them.
  [[nodiscard]] Status BindTo(const Uuid& cluster_id);

  // Rewrites the replicas that `salvage` keeps on this node, and deletes all others. REQUIRES:
  // `salvage` was planned with Replicas().
  [[nodiscard]] Status Rewrite(const topology::Salvage& salvage, NodeId self);

  // The partition's open transactions; null if it has no replica here, or never had any.
  [[nodiscard]] partition::SharedTransactions transactions(PartitionId partition) const {
    return machines_->transactions(partition);
  }

  // Closes the log and the store, and writes the new topology.
  [[nodiscard]] Status Finish(const topology::Topology& topology);

 private:
  Survivor() = default;
  [[nodiscard]] Status Read(bool rescues);
  [[nodiscard]] Status OpenStore(bool for_salvage);
  [[nodiscard]] Status FindDamage() const;
  [[nodiscard]] Status CopyIfDamaged(bool rescues);
  [[nodiscard]] const node::RecoveredReplica* Find(GroupId group) const;
  [[nodiscard]] Status Apply(const topology::GroupSalvage& group, const std::string& record);
  [[nodiscard]] std::vector<storage::GroupWrite> Removals(const topology::Salvage& salvage,
                                                          NodeId self) const;
  void Close();

  std::unique_ptr<storage::DataDir> dir_;
  std::unique_ptr<storage::Log> log_;
  std::unique_ptr<storage::StoreOnDisk> store_;
  std::unique_ptr<partition::StateMachines> machines_;
  node::Recovery recovery_;
  std::optional<ReadableCopy> copy_;
  ReadableCopy::Losses losses_;
  std::optional<topology::IncarnationTable> heard_;
  bool has_damaged_incarnations_ = false;
  bool has_damaged_marks_ = false;
  bool clean_ = false;  // Whether the destructor marks the directory as cleanly stopped.
};

}  // namespace kvd::daemon
