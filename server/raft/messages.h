// The Raft messages (Ongaro & Ousterhout 2014, figure 2; Ongaro's dissertation 3-6, 9.6). A message
// is addressed to a replica id, and no other replica on that node accepts it.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/types.h"
#include "server/raft/configuration.h"
#include "server/storage/log.h"

namespace kvd::raft {

// Asks for a vote in the message's term. A pre-vote asks whether one would be given, and changes
// nothing.
struct VoteRequest {
  bool pre = false;
  bool transfer = false;  // Part of a leadership transfer: vote even if the leader is alive.
  Index last_index = 0;
  Term last_term = 0;

  // With a pre-vote: the candidate's encoded configuration, for a voter that has lost its own. It
  // is in effect from the entry `since_index` of `since_term` to the last entry. May be empty.
  std::string configuration = {};
  Index since_index = 0;
  Term since_term = 0;

  friend bool operator==(const VoteRequest&, const VoteRequest&) = default;
};

struct VoteReply {
  bool pre = false;
  bool granted = false;

  friend bool operator==(const VoteReply&, const VoteReply&) = default;
};

struct AppendRequest {
  Index previous_index = 0;
  Term previous_term = 0;
  Index commit = 0;
  std::vector<storage::LogEntry> entries;

  friend bool operator==(const AppendRequest&, const AppendRequest&) = default;
};

// If `accepted`, the follower's log up to `index` is durable and matches the leader's. Otherwise
// `index` is the previous_index of the rejected request. The leader should then retry with a
// previous_index of at most `hint_index`, whose term in the follower's log is `hint_term`.
struct AppendReply {
  bool accepted = false;
  Index index = 0;
  Index hint_index = 0;
  Term hint_term = 0;

  friend bool operator==(const AppendReply&, const AppendReply&) = default;
};

// Identifies a snapshot: the last entry that it includes, and the configuration at that entry.
struct SnapshotPoint {
  Index index = 0;
  Term term = 0;
  Configuration configuration;

  friend bool operator==(const SnapshotPoint&, const SnapshotPoint&) = default;
};

// Asks a follower to install a snapshot whose data it has fully received. The reply is an
// AppendReply.
struct InstallRequest {
  SnapshotPoint snapshot;

  friend bool operator==(const InstallRequest&, const InstallRequest&) = default;
};

// Leadership transfer: asks the receiver to campaign at once.
struct TimeoutNow {
  friend bool operator==(const TimeoutNow&, const TimeoutNow&) = default;
};

// A leader's heartbeat for one group. It is sent along with the periodic heartbeat between the two
// nodes, or at once if a read is waiting. `round` is its sequence number. Once a majority has
// replied to round n, every ReadIndex read that waits for round n or an earlier one is confirmed.
struct Beat {
  Index commit = 0;  // The leader's commit index, capped at the receiver's match index.
  uint64_t round = 0;

  // True if `commit` covers every write that was acknowledged before this heartbeat.
  bool current = false;

  // The leader's Replica::NeededAfter(), if the beat reports it.
  std::optional<Index> needed_after = {};

  friend bool operator==(const Beat&, const Beat&) = default;
};

struct BeatReply {
  uint64_t round = 0;
  Index last = 0;  // The follower's last index, durable or not. Reveals lost appends.

  friend bool operator==(const BeatReply&, const BeatReply&) = default;
};

struct Message {
  ReplicaId from;
  ReplicaId to;
  Term term = 0;
  std::variant<VoteRequest, VoteReply, AppendRequest, AppendReply, InstallRequest, TimeoutNow, Beat,
               BeatReply>
      body;

  friend bool operator==(const Message&, const Message&) = default;
};

[[nodiscard]] bool IsFromLeader(const Message& message);

// Checks what can be checked from the message alone: entries are consecutive, terms do not
// decrease, and configurations are valid. A replica drops messages that fail this check.
[[nodiscard]] bool IsWellFormed(const Message& message);

}  // namespace kvd::raft
