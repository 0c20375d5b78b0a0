// What members say to one another on their link. rpc turns these into protocol buffers and back.
//
// Pure values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/membership.h"
#include "server/node/core/operation.h"
#include "server/raft/messages.h"
#include "server/raft/replica.h"
#include "server/topology/messages.h"

namespace kvd::node {

// An operation on its way to the owner; the receiver never forwards it again, unless it
// is to relay it.
struct Forward {
  uint64_t id = 0;  // The sender's.
  Duration remaining{};
  PartitionId partition;
  ReplicaId replica;
  Operation operation;

  // The sender does not hear the owner: the receiver is to find it, and to forward this as though a
  // client had asked it.
  bool relay = false;

  // Some members read it only in the form of earlier releases, see Feature::kForwardedRequests.
  bool as_released = false;
};

// Who owns a partition, as far as whoever says so knows; terms tell old hints from new ones.
struct OwnerHint {
  Term term = 0;
  NodeId node;
  ReplicaId replica;  // 0: not known.

  friend bool operator==(const OwnerHint&, const OwnerHint&) = default;
};

struct ForwardReply {
  uint64_t id = 0;
  Result result;
  std::optional<OwnerHint> owner = {};    // Beside NOT_OWNER.
  std::optional<Duration> stale_by = {};  // As in Answer.
};

// What the disk of a node has room for.
struct Room {
  bool full = false;  // Less is free than the node keeps free: nothing is put here any more.

  // Less is free than it needs to work: of what others put it takes only partitions that hold no
  // more bytes than this. nullopt: it takes everything.
  std::optional<uint64_t> takes_up_to = {};
};

// The keys of one partition. The partition with more keys compares greater.
struct PartitionKeys {
  uint64_t keys = 0;
  PartitionId partition = {};

  friend auto operator<=>(const PartitionKeys&, const PartitionKeys&) = default;
};

// What a node tells of itself.
struct Load {
  uint64_t keys = 0;
  uint64_t disk_bytes = 0;
  raft::Lag lag = {};         // Of its replicas, as their owners see it.
  bool disk_stalled = false;  // Writes to the log take too long, one after the other.
  Duration uptime{};
  std::string version;

  // Of the whole disk, by whomever: 0 before it was measured.
  uint64_t disk_free_bytes = 0;
  uint64_t disk_capacity_bytes = 0;
  bool disk_full = false;  // See Room.

  PartitionKeys largest = {};  // Of the partitions that it has a replica of.

  bool damaged = false;                             // See Damage.
  std::chrono::milliseconds wall_clock_ahead = {};  // See Clocks::WallClockLead().
};

// A node may be divided into shards, see shard.h: this is one of `count`. REQUIRES: index < count.
struct Shard {
  uint32_t index = 0;  // 0: the first.
  uint32_t count = 1;

  [[nodiscard]] bool is_first() const { return index == 0; }
  [[nodiscard]] bool Holds(PartitionId partition) const;

  // The lowest number above `number` that comes back to this shard; counting on by `count` gives
  // the next ones.
  [[nodiscard]] uint64_t NumberAbove(uint64_t number) const;

  friend bool operator==(const Shard&, const Shard&) = default;
};

// Entries that a replica may lack and still count as caught up: what is underway to it all the time
// where there is load.
inline constexpr uint64_t kUnderway = 1000;

[[nodiscard]] inline bool IsCaughtUp(const raft::Lag& lag) {
  return lag.entries <= kUnderway && lag.snapshots == 0;
}

// Groups that have fewer voters than they should, or one that has yet to catch up: one more failure
// may stop them.
struct Weakened {
  uint32_t partitions = 0;
  bool system_group = false;

  friend bool operator==(const Weakened&, const Weakened&) = default;
};

struct Heartbeat {
  Shard shard = {};                   // Of the sender. Only its groups are spoken of beside it.
  std::optional<Duration> heard_ago;  // When the sender last heard the addressee; nullopt: never.
  Load load;                          // Keys: of the shard.

  // Of the addressee, in the groups that the sender leads.
  raft::Lag lag = {};

  // Stamps, by clocks that only their owners can read; 0: none. The sender's; the addressee's
  // newest that arrived; and its newest that arrived while the sender surely led whatever it leads
  // now: what the beats beside it say is at least as young.
  uint64_t sent = 0;
  uint64_t seen = 0;
  uint64_t settled = 0;

  // For how long the sender had held `seen`; nullopt: not told.
  std::optional<Duration> seen_ago = {};

  // Do not give it leadership: it is about to stop, or its disk is full, stalled or damaged.
  bool draining = false;
  bool unfit = false;

  std::optional<uint64_t> takes_up_to = {};  // See Room.

  // Of the groups that the sender leads.
  Weakened weakened = {};

  // Members to which the sender can forward.
  std::vector<NodeId> hears = {};

  // See Clocks: the sender's, 0 if not told, and those of members that it has not heard lately.
  UnixMillis clock = 0;
  std::vector<std::pair<NodeId, UnixMillis>> silent_clocks = {};

  // See heartbeat::Pacer: the pause that the addressee may take, and members that are overdue.
  Duration grant{};
  std::vector<NodeId> missed = {};
};

// After the entry at `index`, the time of its partition was `time`.
struct LogTime {
  Index index = 0;
  UnixMillis time = 0;

  friend bool operator==(const LogTime&, const LogTime&) = default;
};

// A message of consensus, and the group it belongs to.
struct GroupMessage {
  GroupId group;
  raft::Message message;
  LogTime landmark = {};  // For the Timeline of a new leader; index 0: none.

  friend bool operator==(const GroupMessage&, const GroupMessage&) = default;
};

// A piece of a snapshot, from a replica that has it to one that needs it. `bytes` are for
// partition::SnapshotWriter.
struct SnapshotChunk {
  GroupId group;
  ReplicaId from;
  ReplicaId to;
  uint64_t stream = 0;
  uint32_t sequence = 0;
  std::string bytes;

  friend bool operator==(const SnapshotChunk&, const SnapshotChunk&) = default;
};

// It was written, or could not be: the stream ends.
struct SnapshotAck {
  uint64_t stream = 0;
  uint32_t sequence = 0;
  bool ok = false;

  friend bool operator==(const SnapshotAck&, const SnapshotAck&) = default;
};

// Everything pending for one peer.
struct Frame {
  topology::Envelope envelope;

  // Of the sender, read when the frame leaves, by whoever carries it: so each says at least what
  // the one before said, and all that is acknowledged in it is durable. nullopt: a release that
  // does not tell.
  std::optional<storage::LogReach> log = {};
  std::optional<Heartbeat> heartbeat;
  std::vector<GroupMessage> raft;
  bool reply_now = false;  // Reads wait for the answers to the beats among these.
  std::vector<Forward> forwards;
  std::vector<ForwardReply> replies;
  std::vector<SnapshotAck> chunk_acks;
  std::vector<SnapshotChunk> chunks;
  Membership membership;

  [[nodiscard]] bool empty() const { return raft.empty() && HasOnlyRaft(); }

  // Nothing but messages of consensus, if anything.
  [[nodiscard]] bool HasOnlyRaft() const {
    return !heartbeat && forwards.empty() && replies.empty() && chunk_acks.empty() &&
           chunks.empty() && membership.empty();
  }
};

}  // namespace kvd::node
