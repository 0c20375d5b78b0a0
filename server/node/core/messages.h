// Messages that members exchange over a link. server/rpc converts them to and from protobuf.
//
// Pure values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/incident.h"
#include "common/slowness.h"
#include "common/types.h"
#include "server/heartbeat/slowness_judge.h"
#include "server/node/core/membership.h"
#include "server/node/core/operation.h"
#include "server/raft/messages.h"
#include "server/raft/replica.h"
#include "server/topology/messages.h"

namespace kvd::node {

// A replica's word that it was in `term` after a read was requested, which counts like its reply to
// a Raft heartbeat. With three replicas, the owner then has to ask nobody.
struct Voucher {
  ReplicaId replica;  // 0: there is no voucher.
  Term term = 0;

  friend bool operator==(const Voucher&, const Voucher&) = default;
};

// An operation forwarded to the owner of its partition. The receiver does not forward it again,
// unless `relay` is set.
struct Forward {
  uint64_t id = 0;  // Chosen by the sender, and echoed in the ForwardReply.
  Duration remaining{};
  PartitionId partition;
  ReplicaId replica;
  Operation operation;

  // Set if the sender cannot reach the owner. The receiver then finds the owner and forwards the
  // operation as if it came from a client.
  bool relay = false;

  Voucher voucher = {};  // Of the sender's replica of the partition.

  // For a write: a time on the receiver's clock before which it was not forwarded. See
  // Peers::LatestStampOf().
  uint64_t seen = 0;
};

// The owner of a partition as far as the sender knows. A hint with a higher term is newer.
struct OwnerHint {
  Term term = 0;
  NodeId node;
  ReplicaId replica;  // The owner's replica id; 0: not known.

  friend bool operator==(const OwnerHint&, const OwnerHint&) = default;
};

struct ForwardReply {
  uint64_t id = 0;
  Result result;
  std::optional<OwnerHint> owner = {};    // The presumed owner, if the result is NOT_OWNER.
  std::optional<Duration> stale_by = {};  // An upper bound on a stale read's lag.
};

// Which writes the free space on a node's disk allows.
struct Headroom {
  bool full = false;  // Free space is below the reserved minimum, so the node refuses puts.

  // Set if the disk is so full that the node limits even the puts that other leaders replicate to
  // it. It takes them only for partitions of at most this many bytes. nullopt: no limit.
  std::optional<uint64_t> takes_up_to = {};

  uint64_t log_budget = 0;  // The bytes of entries that the node may retain for other members.
  bool lacks_inodes = false;
};

struct PartitionKeys {
  uint64_t keys = 0;
  PartitionId partition = {};

  friend auto operator<=>(const PartitionKeys&, const PartitionKeys&) = default;
};

// What a node has taken from its cluster file. The digests never reach a client, who could test
// guessed passwords against them.
struct Configured {
  uint64_t rules_digest = 0;  // Of the access rules in effect; 0: not reported.
  uint64_t users_digest = 0;  // Of the users for Redis clients; 0 also without a port for them.
  bool reload_failed = false;
  // The node's machine is about to shut down or reboot.
  bool shutdown_scheduled = false;
  bool ignores_file_access = false;  // These two are as in kvd.v1.NodeLoad.
  uint32_t access_revision = 0;
  uint64_t memory_needed_bytes = 0;
  uint64_t memory_limit_bytes = 0;  // Of its cgroup; 0: none.
  uint32_t held_feature_level = 0;  // These two are as in kvd.v1.NodeLoad.
  std::string started_by = {};

  friend bool operator==(const Configured&, const Configured&) = default;
};

// What a node's Redis port tells those of the other nodes; see resp::MasterElection.
struct SentinelReport {
  // A port that does not repeat its report within this time hangs, and its addresses are withdrawn.
  static constexpr Duration kLifetime = std::chrono::seconds(3);

  std::string address = {};  // Empty: the port takes no clients, or does not know its address.
  uint64_t epoch = 0;        // In which it last became the master; 0: never.
  std::string sentinel_only_address = {};  // Of its sentinel_listen, or empty.
  std::string master = {};                 // The address that it names, or empty.

  friend bool operator==(const SentinelReport&, const SentinelReport&) = default;
};

// The state that a node reports about itself.
struct Load {
  uint64_t keys = 0;
  uint64_t disk_bytes = 0;
  raft::Lag lag = {};         // The lag of the node's replicas, as their owners see it.
  bool disk_stalled = false;  // A part of the node is persistently slow; see `stall_cause`.
  Duration uptime{};
  std::string version;

  // Free and total disk space, counting other programs' files too. 0: not measured yet.
  uint64_t disk_free_bytes = 0;
  uint64_t disk_capacity_bytes = 0;
  bool disk_full = false;  // The node refuses puts for lack of space; see Headroom::full.

  PartitionKeys largest = {};  // The node's partition with the most keys.
  // The node has found corruption in its data; see the class Damage.
  bool damaged = false;
  std::chrono::milliseconds wall_clock_ahead = {};  // Wall clock minus the node's clock (Clocks).
  LockLoad locks = {};
  Configured configured = {};
  DamageReport damage = {};
  uint64_t catch_up_bytes_per_second = 0;  // How fast `lag.bytes` shrinks.
  SentinelReport sentinel = {};
  uint32_t standby_revision = 0;  // Of the stored topology. Of a node: the least of its shards.
  std::string stall_cause = {};   // As in kvd.v1.NodeLoad.
  std::vector<Incident> incidents = {};  // Only shard 0 reports them.
  std::optional<Slowness> slowness = {};
};

// One of the `count` shards of a node, see shard.h. REQUIRES: index < count.
struct Shard {
  uint32_t index = 0;
  uint32_t count = 1;

  [[nodiscard]] bool is_first() const { return index == 0; }
  [[nodiscard]] bool Holds(PartitionId partition) const;

  // The lowest request or stream id above `number` that belongs to this shard (ShardOfNumber()).
  // Every `count`-th id after that one belongs to it too.
  [[nodiscard]] uint64_t NumberAbove(uint64_t number) const;

  friend bool operator==(const Shard&, const Shard&) = default;
};

// How much a replica, or a whole node, may lack and still count as caught up. Under load, some
// entries are always in flight.
inline constexpr uint64_t kInFlightEntries = 1000;
inline constexpr uint64_t kInFlightBytes = 16U << 20U;

[[nodiscard]] inline bool IsCaughtUp(const raft::Lag& lag) {
  return lag.entries <= kInFlightEntries && lag.bytes <= kInFlightBytes && lag.snapshots == 0;
}

// Groups that have too few voters, or a voter that is still catching up. One more failure may make
// them unavailable.
struct Weakened {
  uint32_t partitions = 0;
  bool system_group = false;
  uint32_t stalled = 0;  // Partitions that commit nothing until a voter has caught up.

  Weakened& operator+=(const Weakened& other) {
    partitions += other.partitions;
    system_group = system_group || other.system_group;
    stalled += other.stalled;
    return *this;
  }

  friend bool operator==(const Weakened&, const Weakened&) = default;
};

// A partition, and the term and replica by which a node owns it.
struct OwnedPartition {
  PartitionId partition;
  Term term = 0;
  ReplicaId replica;

  friend bool operator==(const OwnedPartition&, const OwnedPartition&) = default;
};

// What nodes exchange to find out whether one of them is slow. See SlownessDetector and LinkMeter.
struct SpeedReport {
  heartbeat::Speed measured = {};
  uint64_t received_per_second = 0;  // The replicated bytes that the shard gets from the receiver.
  bool asks_for_probe = false;       // The receiver is to send a probe to a third node.
  bool asks_for_series = false;      // That is to be a series of probes.

  // If not 0, the heartbeat is a probe that was made at this time of the sender's clock, or the
  // echo of the receiver's probe with this time. The transport pads both.
  uint64_t probe = 0;
  uint64_t echo = 0;
  Duration echo_held{};       // How long ago the echoed probe arrived.
  bool is_of_series = false;  // The heartbeat was sent at once, beside the regular ones.

  bool is_only_slow = false;  // The sender is unfit to lead for no other reason than being slow.

  // Takes over the probe and the echo of an older report that is replaced before it was sent.
  void KeepProbesOf(const SpeedReport& older) {
    if (probe == 0) probe = older.probe;
    if (echo == 0) std::tie(echo, echo_held) = std::pair(older.echo, older.echo_held);
    is_of_series = is_of_series || older.is_of_series;
  }

  friend bool operator==(const SpeedReport&, const SpeedReport&) = default;
};

struct Heartbeat {
  Shard shard = {};  // The sending shard. Raft heartbeats in the frame cover only its groups.
  std::optional<Duration> heard_ago;  // Time since the sender heard the receiver; nullopt: never.
  Load load;                          // The sender's state; key counts cover its shard only.

  // The receiver's lag in the groups that the sender leads.
  raft::Lag lag = {};

  // Readings of monotonic clocks; 0: none. `sent` is the sender's clock when it made this
  // heartbeat. `seen` echoes the newest `sent` that it got from the receiver. `settled` echoes the
  // newest one that arrived while the sender certainly led all the groups that it leads now. The
  // Raft heartbeats in this frame are thus at least as fresh as `settled`, by the receiver's clock.
  uint64_t sent = 0;
  uint64_t seen = 0;
  uint64_t settled = 0;

  // How long ago `seen` arrived at the sender; nullopt: not reported.
  std::optional<Duration> seen_ago = {};

  // The sender must not get leadership: it is stopping, or its disk is full, stalled or damaged.
  bool draining = false;
  bool unfit = false;
  // If set, the sender is short of disk and accepts puts only for partitions up to this many bytes.
  std::optional<uint64_t> takes_up_to = {};

  // The under-replicated groups among those that the sender leads.
  Weakened weakened = {};

  // The members that the sender can reach, and so can forward requests to.
  std::vector<NodeId> hears = {};

  // The sender's clock (0: not reported), and its estimates of the clocks of silent members.
  UnixMillis clock = 0;
  std::vector<std::pair<NodeId, UnixMillis>> silent_clocks = {};

  // `grant` is how long the receiver may pause its heartbeats to the sender. `missed` lists members
  // that the sender has not heard for half their failure timeout. See heartbeat::Pacer.
  Duration grant{};
  std::vector<NodeId> missed = {};

  bool watched = false;  // The sender has served a watch lately; see the class RecentEvents.

  Duration disk_delay{};  // See DiskDelay::Here().
  Duration data_delay{};  // See StallDetector::DataDelay().

  // All partitions that the sending shard owns and in which the receiver does not vote or is to
  // go, in their order. nullopt: no news.
  std::optional<std::vector<OwnedPartition>> owned = {};

  std::optional<SpeedReport> speed = {};  // nullopt: the sender's release does not measure it.
};

// A point in a partition's log: after the entry at `index`, the partition's time was `time`.
struct LogTime {
  Index index = 0;
  UnixMillis time = 0;

  friend bool operator==(const LogTime&, const LogTime&) = default;
};

struct GroupMessage {
  GroupId group;
  raft::Message message;
  // Sent with votes, to tell a new leader the time of an older entry (see Timeline); index 0: none.
  LogTime landmark = {};

  friend bool operator==(const GroupMessage&, const GroupMessage&) = default;
};

// A chunk of a snapshot that one replica sends to another. `bytes` are the input of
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

// Acknowledges a chunk. If `ok` is false, the chunk was not written and the stream ends.
struct SnapshotAck {
  uint64_t stream = 0;
  uint32_t sequence = 0;
  bool ok = false;

  friend bool operator==(const SnapshotAck&, const SnapshotAck&) = default;
};

// The last committed entry of a partition, as its confirmed owner knows it.
struct Commit {
  PartitionId partition;
  Term term = 0;
  Index index = 0;

  friend bool operator==(const Commit&, const Commit&) = default;
};

// A third node that is asked for read indexes too. Only an answer has the sender's digests for it.
struct Witness {
  NodeId node;
  uint64_t following = 0;  // FollowerDigests::Following().
  uint64_t led = 0;        // FollowerDigests::Led() if the commits count on the node, or else 0.

  friend bool operator==(const Witness&, const Witness&) = default;
};

// The question or the answer of a roll call, see requests/roll_calls.h and scan/read_indexes.h.
struct RollCall {
  uint64_t number = 0;  // Chosen by the shard that asks.
  Shard shard = {};     // The sender.
  bool is_answer = false;
  uint64_t digest =
      0;  // FollowerDigests::Following() of the sender. In a question, only for scans.
  bool for_scans = false;
  std::vector<Commit> commits = {};  // In an answer for scans.
  std::vector<Witness> witnesses = {};

  friend bool operator==(const RollCall&, const RollCall&) = default;
};

// Pages to read from replicas that have applied `commits`, see scan/batch_reader.h.
struct ScanBatch {
  struct Page {
    uint64_t id = 0;  // Of its ForwardReply.
    ScanQuery query;
    Duration remaining{};

    friend bool operator==(const Page&, const Page&) = default;
  };

  std::vector<Commit> commits;  // Ascending. In a frame, at least one.
  std::vector<Page> pages = {};
  std::vector<Index> bounds = {};  // None, or one for each commit. See scan/read_bounds.h.

  friend bool operator==(const ScanBatch&, const ScanBatch&) = default;
};

// The unit of transfer between nodes: all messages that were pending for one peer.
struct Frame {
  topology::Envelope envelope;

  // How far the sender's log is durable. The transport sets it when it sends the frame, so it never
  // decreases and covers all writes that the frame acknowledges. nullopt until then.
  std::optional<storage::LogReach> log = {};
  std::optional<Heartbeat> heartbeat;
  std::vector<GroupMessage> raft;
  bool reply_now = false;  // Reply at once to the Raft heartbeats in `raft`: reads are waiting.
  std::vector<Forward> forwards;
  std::vector<ForwardReply> replies;
  std::vector<SnapshotAck> chunk_acks;
  std::vector<SnapshotChunk> chunks;
  Membership membership;
  std::vector<uint64_t> cuts = {};  // The ids of cuts and snapshots that are being read.
  std::vector<uint64_t> released_snapshots = {};
  std::vector<RollCall> roll_calls = {};
  std::vector<ScanBatch> scan_batches = {};

  [[nodiscard]] bool empty() const { return raft.empty() && HasOnlyRaft(); }

  [[nodiscard]] bool HasOnlyRaft() const {
    return !heartbeat && forwards.empty() && replies.empty() && chunk_acks.empty() &&
           chunks.empty() && membership.empty() && cuts.empty() && roll_calls.empty() &&
           scan_batches.empty() && released_snapshots.empty();
  }
};

}  // namespace kvd::node
