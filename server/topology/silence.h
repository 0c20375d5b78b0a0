// Decides whether a silent node is to be removed, and whether a node that announces itself is a
// known member, a replacement or new. Ownership of partitions is not decided here: it moves by
// election, at once.
//
// Pure: the durations of silence are passed in. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "common/clock.h"
#include "common/refusal.h"
#include "server/topology/command.h"
#include "server/topology/reconciler.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// For each silent node, how long a majority of the system group's voters has not heard it.
using Silences = std::map<NodeId, Duration>;

// A node that is silent for this long counts as down. It may then be replaced by a wiped node of
// the same name, loses its vote in the system group, and blocks the automatic removal of others.
inline constexpr Duration kDownAfter = std::chrono::seconds(30);

[[nodiscard]] std::set<NodeId> DownNodes(const Silences& silences);

struct Disk {
  uint64_t used_bytes = 0;
  uint64_t capacity_bytes = 0;

  friend bool operator==(const Disk&, const Disk&) = default;
};

struct RemovalRules {
  Duration remove_after = std::chrono::minutes(5);  // Silence until removal; zero means never.
  uint64_t fullest_percent = 80;  // How full (in %) a disk may get by taking over replicas.
};

// A node has been down long enough to be removed automatically, but a safety rule prevents that.
struct RemovalHalted {
  enum class Why : uint8_t {
    kOthersDown,   // `other` is down too, so the cause may be a network partition.
    kZoneDown,     // All nodes in the zone of `node` are down: they may come back together.
    kNoTarget,     // There would be fewer nodes than replicas.
    kDiskFull,     // The disk of `other` would be too full.
    kDiskUnknown,  // The disk usage of `other` is unknown.
  };
  Why why = Why::kNoTarget;
  NodeId node;
  std::optional<NodeId> other = std::nullopt;

  friend bool operator==(const RemovalHalted&, const RemovalHalted&) = default;
};

// A message for the operator, such as "n3 is not removed by itself: its whole zone is down".
[[nodiscard]] std::string Describe(const RemovalHalted& halted, const Topology& topology);

struct NoRemoval {
  friend bool operator==(const NoRemoval&, const NoRemoval&) = default;
};

using RemovalDecision = std::variant<NoRemoval, StartRemove, RemovalHalted>;

// Decides whether to remove the node that has been silent longest. Nodes in a job or in
// maintenance are skipped. `sizes` has the bytes of each partition.
[[nodiscard]] RemovalDecision DecideRemoval(const Topology& topology, const Silences& silences,
                                            const std::map<NodeId, Disk>& disks,
                                            const std::map<PartitionId, uint64_t>& sizes,
                                            const RemovalRules& rules);

// A result of DecideReturn(): the node is a member, and the topology has its current NodeCard.
struct Known {
  NodeId node;

  friend bool operator==(const Known&, const Known&) = default;
};

// A result of DecideReturn(): the node was never a member and its name is free, so it may join.
struct Stranger {
  friend bool operator==(const Stranger&, const Stranger&) = default;
};

using ReturnDecision = std::variant<Known, NoteCard, ReplaceWiped, Stranger, Refusal>;

// Classifies a node that introduces itself with `card`. A member whose card has changed yields a
// NoteCard command. A wiped node (known name, new UUID) yields ReplaceWiped if the member of that
// name is down and no other replacement is in progress; if not, it is refused with NAME_IN_USE or
// JOB_CONFLICT. A removed node is refused with NODE_REMOVED, and an old release with NODE_TOO_OLD.
// A member for which a group waits in `pass` does not wait for other replacements. A member in
// maintenance is replaced only from its own peer address.
[[nodiscard]] ReturnDecision DecideReturn(const Topology& topology, const NodeCard& card,
                                          const Silences& silences,
                                          const Reconciliation& pass = {});

}  // namespace kvd::topology
