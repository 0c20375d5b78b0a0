// The commands by which a topology is changed. decision.h says what each one does. The system
// group's log holds the topologies that result, not the commands.
//
// Pure values.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "common/large_variant.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// Adds several new nodes to the cluster in one job.
struct AddMembers {
  std::vector<NodeCard> cards;
  std::string asked_by;

  friend bool operator==(const AddMembers&, const AddMembers&) = default;
};

// Starts to move the replicas off a live member, which is then removed. `accept_fewer_copies`
// allows this even if fewer nodes would remain than each partition has replicas.
struct StartLeave {
  NodeId node;
  bool accept_fewer_copies = false;
  std::string asked_by;

  friend bool operator==(const StartLeave&, const StartLeave&) = default;
};

// Like StartLeave, but for a lost member, which does not take part.
struct StartRemove {
  NodeId node;
  bool accept_fewer_copies = false;
  std::string asked_by;

  friend bool operator==(const StartRemove&, const StartRemove&) = default;
};

struct StartReplace {
  NodeId old;
  NodeCard card;
  std::string asked_by;

  friend bool operator==(const StartReplace&, const StartReplace&) = default;
};

// Replaces the member `old` by the same node, which came back with an empty disk and hence a new
// UUID. The name stays. The caller has checked that `old` is no longer heard, or that it
// was its turn to start empty (silence.h).
struct ReplaceWiped {
  NodeId old;
  NodeCard card;
  bool is_awaited = false;  // Some group waits to fill a new replica on `old`.

  friend bool operator==(const ReplaceWiped&, const ReplaceWiped&) = default;
};

// Gives a damaged member its turn to start empty, or ends that turn unused. The turn is a job of
// the kind kReplace that has no successor yet. It begins only while no other job runs, and
// ReplaceWiped continues it. Both are refused unless the topology is still that of `epoch`, by
// which the member has judged that the cluster can do without it.
struct StartRenewal {
  NodeId node;
  Epoch epoch;

  friend bool operator==(const StartRenewal&, const StartRenewal&) = default;
};
struct CancelRenewal {
  NodeId node;
  Epoch epoch;

  friend bool operator==(const CancelRenewal&, const CancelRenewal&) = default;
};

// Starts a job that spreads the replicas over the members as evenly as their zones permit.
struct StartRebalance {
  std::string asked_by;

  friend bool operator==(const StartRebalance&, const StartRebalance&) = default;
};

// Starts a job that gives each partition `replicas` replicas. Lowering the number needs
// `accept_fewer_copies`. It begins only while no other job runs, because that job may count on the
// present number: a damaged node, for one, discards its data.
struct StartReplication {
  uint32_t replicas = 0;
  bool accept_fewer_copies = false;
  std::string asked_by;

  friend bool operator==(const StartReplication&, const StartReplication&) = default;
};

// Records a member's changed addresses or zone. Moves no replicas.
struct NoteCard {
  NodeId node;
  NodeCard card;

  friend bool operator==(const NoteCard&, const NoteCard&) = default;
};

struct SetVoters {
  std::vector<NodeId> voters;  // The system group's new voters, in ascending order.

  friend bool operator==(const SetVoters&, const SetVoters&) = default;
};

// Marks a joining member as active, once it holds all of its replicas.
struct FinishJoin {
  NodeId node;

  friend bool operator==(const FinishJoin&, const FinishJoin&) = default;
};

// Removes a leaving member, once all leaders have reported committed configurations without it.
struct FinishRemoval {
  NodeId node;

  friend bool operator==(const FinishRemoval&, const FinishRemoval&) = default;
};

// Marks a job as done, or as aborted once its changes are undone.
struct FinishJob {
  JobId job;

  friend bool operator==(const FinishJob&, const FinishJob&) = default;
};

struct StartAbort {
  JobId job;

  friend bool operator==(const StartAbort&, const StartAbort&) = default;
};

// Raises the cluster's feature level, once every member supports `level`. From then on the level's
// formats are written, and nodes with a lower level are refused.
struct RaiseLevel {
  uint32_t level = 0;

  friend bool operator==(const RaiseLevel&, const RaiseLevel&) = default;
};

// Makes `policy` the next revision of the access.
struct ChangeAccess {
  std::string policy;

  friend bool operator==(const ChangeAccess&, const ChangeAccess&) = default;
};

// Replaces the standbys by a result of WithStandby().
struct ChangeStandbys {
  Standbys standbys;

  friend bool operator==(const ChangeStandbys&, const ChangeStandbys&) = default;
};

// Sets Member::maintenance_until. Moves no replicas.
struct ChangeMaintenance {
  NodeId node;
  UnixMillis until = 0;

  friend bool operator==(const ChangeMaintenance&, const ChangeMaintenance&) = default;
};

// Sets Topology::preference. Moves no replicas.
struct ChangePreference {
  OwnerPreference preference;

  friend bool operator==(const ChangePreference&, const ChangePreference&) = default;
};

using Command =
    LargeVariant<AddMembers, StartLeave, StartRemove, StartReplace, ReplaceWiped, StartRebalance,
                 StartReplication, NoteCard, SetVoters, FinishJoin, FinishRemoval, FinishJob,
                 StartAbort, RaiseLevel, StartRenewal, CancelRenewal, ChangeAccess,
                 ChangeMaintenance, ChangeStandbys, ChangePreference>;

}  // namespace kvd::topology
