// The commands by which a topology is changed. decision.h says what each one does. The system
// group's log holds the topologies that result, not the commands.
//
// Pure values.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "server/topology/topology.h"

namespace kvd::topology {

// Adds several new nodes to the cluster in one job.
struct AddMembers {
  std::vector<NodeCard> cards;
  std::string asked_by;

  friend bool operator==(const AddMembers&, const AddMembers&) = default;
};

// Starts a member's leave. `accept_fewer_copies` permits fewer remaining nodes than replicas.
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

// Replaces the member `old` by a new node.
struct StartReplace {
  NodeId old;
  NodeCard card;
  std::string asked_by;

  friend bool operator==(const StartReplace&, const StartReplace&) = default;
};

// A member came back with an empty disk, hence with a new UUID, and takes the place and name of its
// former entry. The caller has checked that the former entry is silent (silence.h).
struct ReplaceWiped {
  NodeId old;
  NodeCard card;

  friend bool operator==(const ReplaceWiped&, const ReplaceWiped&) = default;
};

// Makes the ring as even as the zones permit.
struct StartRebalance {
  std::string asked_by;

  friend bool operator==(const StartRebalance&, const StartRebalance&) = default;
};

// Records a member's changed addresses or zone. Moves no replicas.
struct NoteCard {
  NodeId node;
  NodeCard card;

  friend bool operator==(const NoteCard&, const NoteCard&) = default;
};

// Sets the voters of the system group.
struct SetVoters {
  std::vector<NodeId> voters;  // Ascending.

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

// Starts to undo a job.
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

using Command =
    std::variant<AddMembers, StartLeave, StartRemove, StartReplace, ReplaceWiped, StartRebalance,
                 NoteCard, SetVoters, FinishJoin, FinishRemoval, FinishJob, StartAbort, RaiseLevel>;

}  // namespace kvd::topology
