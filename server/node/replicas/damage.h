// Records which of a node's data is damaged. Damage marks its replica, if that is known, and the
// whole node, because all partitions share the files of RocksDB. Heartbeats report both.
// repair/README.md explains what follows.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "common/status.h"
#include "server/node/core/effects.h"
#include "server/node/core/outvoted.h"
#include "server/node/core/shard.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class Damage {
 public:
  Damage(const Shard& shard, Effects& effects, PeerOutbox& outbox,
         std::optional<Replicas>& replicas)
      : stores_marks_(shard.is_first()), effects_(effects), outbox_(outbox), replicas_(replicas) {}

  // These record damage if `status`, the result of reading the store, is DATA_LOSS.
  void Note(const Status& status);
  void Note(PartitionId partition, const Status& status, Soundness soundness = Soundness::kDamaged);

  // The replica can be read, but differs from a majority. Has its mark stored.
  void OnOutvoted(const LocalReplica& replica);

  // A snapshot has durably replaced the partition's data. Ends its mark.
  void OnInstalled(PartitionId partition);

  void OnMarksStored();
  [[nodiscard]] bool HasStoredMark(PartitionId partition) const;

  // Takes the marks that the start of the node has found.
  void Restore(OutvotedMarks marks);

  void OnNote(DamageFound /*note*/) { is_found_ = true; }
  void OnNote(const MarkChanged& note);
  void OnNote(const MarksStored& note) { stored_marks_ = note.all; }

  // Whether an earlier process has found damage that the store has yet to rule out.
  void SetRemembered(bool is_remembered) { is_remembered_ = is_remembered; }
  [[nodiscard]] bool is_only_remembered() const { return is_remembered_ && !is_found_; }

  // Of any shard. Damage that this process has found counts until the process ends.
  [[nodiscard]] bool is_found() const { return is_found_ || is_remembered_; }
  [[nodiscard]] bool is_outvoted() const { return !marks_.empty(); }

  void SetRenewalObstacle(std::string why) { renewal_obstacle_ = std::move(why); }
  [[nodiscard]] DamageReport Report() const;

 private:
  void SetMark(PartitionId partition, const OutvotedMark& mark);

  const bool stores_marks_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  bool is_found_ = false;
  bool is_remembered_ = false;
  OutvotedMarks marks_;  // Of all shards.
  OutvotedMarks stored_marks_;
  int writes_in_flight_ = 0;  // Of the marks.
  std::string renewal_obstacle_;
};

}  // namespace kvd::node
