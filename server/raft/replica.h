// One replica of a Raft group (Ongaro & Ousterhout 2014; Ongaro's dissertation 2014), in the style
// of etcd's library. The inputs are messages, time, proposals, reads and disk completions. The
// outputs (ReplicaEffects) are writes, messages, committed entries, confirmed reads and requests
// for data. Implements PreVote, check-quorum, pipelined appends, joint consensus with learners,
// snapshots, leadership transfer and ReadIndex.
//
// Safety rules (common/sabotage.h lets tests break them one at a time):
//   - term, vote and entries are durable before any message that reports them is released;
//   - a leader counts itself only for entries that are durable on its own disk;
//   - only entries of the leader's own term commit by counting replicas;
//   - an entry is applied only once it is committed and also durable on this replica;
//   - a read needs a committed entry of the leader's term, and a majority that was in that
//     term after the read was requested;
//   - a configuration takes effect when appended and is undone if truncated; only its members
//     count; changes happen one at a time, after an entry of the leader's term is committed.
//
// Pure: no thread, clock, disk, network or hidden randomness.
//
// Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/clock.h"
#include "common/types.h"
#include "server/raft/configuration.h"
#include "server/raft/messages.h"
#include "server/storage/log.h"

namespace kvd::raft {

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

// Identifies a pending read. Chosen by the caller, and never reused.
using ReadId = Id<struct ReadIdTag, uint64_t>;

// The state of a replica as read from disk at startup. Entries up to `applied` are committed.
struct Restored {
  storage::HardState hard_state;

  // The configuration in effect after entry `applied`.
  Configuration configuration;
  Index applied = 0;

  // The log holds [first, last]. `terms` lists where each term begins, ascending. Its first element
  // gives the term of entry first - 1 (0 if the log begins at 1).
  Index first = 1;
  Index last = 0;
  struct TermStart {
    Index from = 0;
    Term term = 0;

    friend bool operator==(const TermStart&, const TermStart&) = default;
  };
  std::vector<TermStart> terms;

  // The entries (applied, last].
  std::vector<storage::LogEntry> tail;

  // `configuration` is a guess, because its record is damaged. The replica then does not campaign
  // until its log has a configuration, or a candidate has sent one (VoteRequest).
  bool is_configuration_lost = false;
};

// A write that the caller must make durable, and then report with OnDurable(number). Numbers count
// up, and reporting one implies all lower ones.
struct Write {
  uint64_t number = 0;
  storage::GroupWrite write;
};

struct Outgoing {
  NodeId node;
  Message message;
};

struct ConfirmedRead {
  ReadId id;
  Index index = 0;  // Serve the read once this index is applied.

  friend bool operator==(const ConfirmedRead&, const ConfirmedRead&) = default;
};

// A follower needs entries that are no longer in memory. The caller reads [from, to], or a prefix
// of that range, from disk and calls OnFetched().
struct Fetch {
  ReplicaId follower;
  Index from = 0;
  Index to = 0;
  uint64_t max_bytes = 0;
};

// A follower needs entries that are no longer in the log: send it a snapshot, then report with
// OnSnapshotSent().
struct SnapshotWanted {
  ReplicaDescriptor follower;
};

// What a follower, or all followers on one node, have yet to receive.
struct Lag {
  uint64_t entries = 0;    // Missing entries that are still in the leader's log.
  uint32_t snapshots = 0;  // Followers that need a snapshot.
  uint32_t probed = 0;     // Followers that lack committed entries and are still being probed.
  uint64_t bytes = 0;      // An estimate, which the node fills in.

  Lag& operator+=(const Lag& other) {
    entries += other.entries;
    snapshots += other.snapshots;
    probed += other.probed;
    bytes += other.bytes;
    return *this;
  }

  friend bool operator==(const Lag&, const Lag&) = default;
};

enum class ElectionCause : uint8_t {
  kSuspicion,  // The leader's node was suspected to have failed.
  kSilence,    // No leader was heard for the election timeout.
  kTransfer,   // The leader transferred leadership to this replica.
};

struct ReplicaEffects {
  std::optional<ElectionCause> election;  // Set if an election began. Informational.
  std::optional<Write> write;
  std::vector<Outgoing> messages;
  std::vector<storage::LogEntry> committed;  // The next entries to apply, in order, without gaps.
  std::vector<ConfirmedRead> reads;
  std::vector<ReadId> lost_reads;  // Reads that must be retried at the new leader.
  std::vector<Fetch> fetches;
  std::vector<SnapshotWanted> snapshots;
  std::optional<SnapshotPoint> install;  // Install this snapshot, then call OnInstalled().
};

class Replica {
 public:
  struct Options {
    GroupId group;
    ReplicaDescriptor self;

    // With t = election_timeout: a follower campaigns after a random time in [t, 2t) without a
    // leader, and a leader steps down if it does not hear a majority for t.
    Duration election_timeout;

    // The approximate initial pause between campaigns while the leader is suspected to be down.
    Duration campaign_interval = std::chrono::milliseconds(100);

    // A leadership transfer that takes longer is abandoned, and the leader resumes.
    Duration transfer_timeout = std::chrono::milliseconds(500);

    uint64_t max_append_bytes;       // Size limit of an append; one entry is always allowed.
    uint64_t max_inflight_bytes;     // Limit on unacknowledged entries per follower.
    uint64_t max_uncommitted_bytes;  // Limit on uncommitted entries; then Propose() refuses.
    uint64_t cache_bytes;            // Memory for applied entries that followers may need.

    // A follower applies small entries in batches of this many, or at the next heartbeat. The delay
    // holds up no client, and applying a batch costs little more than applying one entry.
    Index applied_together;

    uint64_t seed = 0;

    // The group's log begins after this index, which counts as an entry of term 0. Even a member
    // with an empty log therefore matches the leader up to here.
    Index first_index = 0;

    // The payload of the entry with which this replica begins each term that it leads.
    std::string first_entry = {};
  };

  Replica(Options options, const Restored& restored, Instant now);
  ~Replica();
  Replica(Replica&&) noexcept;
  Replica& operator=(Replica&&) noexcept;

  // Advances time. Call at NextWakeAt(); earlier calls are harmless.
  void Advance(Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  // Sets the longest round-trip time to another member, which is added to future timeouts.
  void SetRoundTrip(Duration round_trip);

  // Handles a message from a replica on node `from`, which also gets the reply. Ignores malformed
  // and misaddressed messages, and replies from non-members. Requests from non-members are handled,
  // because the sender may be in a configuration that this replica has not received yet (Ongaro's
  // dissertation, 4.1).
  void Step(const Message& message, NodeId from, Instant now);

  // Reports that the leader's node seems to be down. Until it hears from a leader, this replica
  // answers vote requests instead of ignoring them. It campaigns after `delay`, or at once if a
  // candidate with a shorter log asks it for a pre-vote. No-op on a leader.
  void OnLeaderSuspected(Duration delay, Instant now);

  // Reports that the connection to `node` broke, losing the messages in flight. If the leader is on
  // `node`, this replica stops ignoring vote requests, but does not campaign sooner itself.
  void OnLinkDown(NodeId node);

  // Stops or resumes sending entries and snapshots to the member on `node`, which lacks disk space.
  // The member still gets heartbeats and counts toward majorities. Returns whether the setting
  // changed. No-op unless this replica leads.
  bool HoldBack(NodeId node, bool held);

  enum class Refused : uint8_t { kNotLeader, kTransferring, kTooMuchUncommitted };
  struct Proposed {
    Index index = 0;
    Term term = 0;
  };

  [[nodiscard]] std::variant<Proposed, Refused> Propose(std::string payload);

  // Starts a ReadIndex check. Its result appears in ReplicaEffects::reads or lost_reads. Returns
  // false if this replica is not the leader. The caller must soon send all members a heartbeat.
  [[nodiscard]] bool Read(ReadId id);

  // Confirms a read without heartbeats. `is_in_term` holds for the members that are known to have
  // been in this leader's term after the read was requested. If they are a majority with this
  // replica, and it has committed an entry of its term, returns the index at which to read.
  using IsInTerm = absl::FunctionRef<bool(const ReplicaDescriptor&)>;
  [[nodiscard]] std::optional<Index> ReadIndexIf(IsInTerm is_in_term) const;

  // Reports that the entry `index` of `term` is committed. A follower applies it once it has it.
  void OnCommitted(Index index, Term term);

  // BeatFor() returns the next heartbeat for the member on `node`; nullopt if this replica is not
  // the leader or no member is there. WantsBeat() is true if heartbeats should be sent at once,
  // because some live voter has not been sent one since the newest pending read arrived.
  [[nodiscard]] std::optional<Message> BeatFor(NodeId node, Instant now);
  [[nodiscard]] bool WantsBeat() const;

  // A recent time before which no later leader has committed anything: a majority has answered
  // heartbeats that were sent since. nullopt if this is not the leader, or none was answered yet.
  [[nodiscard]] std::optional<Instant> ConfirmedAt(Instant now) const;

  // Whether a heartbeat to the member on `node`, or to every member, would carry nothing new.
  [[nodiscard]] bool IsQuietWith(NodeId node) const;
  [[nodiscard]] bool IsQuiet() const;

  // The replication lag of the member on `node`. Zero if not the leader, or if no member is there.
  [[nodiscard]] Lag LagOn(NodeId node) const;

  // Other members, also absent ones, can catch up from this log if it keeps the entries after
  // NeededAfter(). A follower knows that from its leader, whom it may have to succeed. Members that
  // get a snapshot from this leader, or have not caught up since, need those after PinnedAfter().
  // nullopt: there is no such member.
  [[nodiscard]] std::optional<Index> NeededAfter() const;
  [[nodiscard]] std::optional<Index> PinnedAfter(Instant now) const;

  // Transfers leadership to `to` once it has caught up. Returns false if this replica is not the
  // leader, `to` is this replica or not a voter, or a transfer is in progress.
  bool Transfer(ReplicaId to, Instant now);

  // A request to change the members to `voters` and `learners`. If the voters change, the group
  // enters a joint configuration, which the leader leaves automatically once it is committed.
  // Refused unless `if_index` equals configuration_index().
  // REQUIRES: no replica is named twice, none is on another node than before, and no voter becomes
  // a learner (it is removed, and a new replica added).
  struct Change {
    Index if_index = 0;
    std::vector<ReplicaDescriptor> voters;
    std::vector<ReplicaDescriptor> learners;
  };
  enum class ChangeRefused : uint8_t {
    kNotLeader,
    kTransferring,
    kOtherConfiguration,  // if_index differs from configuration_index().
    kChangeInProgress,    // The previous change is uncommitted, or still joint.
    kNoEntryOfOwnTerm,    // Nothing of this term is committed yet.
    kNotCaughtUp,         // A new voter is behind, or the active members are not a majority.
    kNoVoters,
  };
  [[nodiscard]] std::variant<Proposed, ChangeRefused> ProposeChange(const Change& change,
                                                                    Instant now);

  // Completion reports. OnApplied(): the entries up to `index` are applied; returns whether that
  // has effects. OnTruncated(): the log on disk now begins after `through`. OnFetched(): `entries`
  // is empty if the read failed.
  void OnDurable(uint64_t number, Instant now);
  bool OnApplied(Index index);
  void OnTruncated(Index through);
  void OnFetched(ReplicaId follower, std::vector<storage::LogEntry> entries);
  void OnSnapshotSent(ReplicaId follower, std::optional<SnapshotPoint> sent);
  void OnInstalled(const SnapshotPoint& snapshot);

  // Reports that `bytes` of a snapshot have arrived. Call it with 0 before the snapshot is opened.
  void OnSnapshotAdvanced(ReplicaId follower, uint64_t bytes, Instant now);

  // Call instead of OnInstalled() if the snapshot's data is missing. The leader will resend it.
  void OnInstallFailed();

  [[nodiscard]] bool HasEffects() const;
  [[nodiscard]] ReplicaEffects TakeEffects();

  [[nodiscard]] GroupId group() const;
  [[nodiscard]] const ReplicaDescriptor& self() const;
  [[nodiscard]] Role role() const;
  [[nodiscard]] Term term() const;

  [[nodiscard]] std::optional<ReplicaDescriptor> leader() const;

  // True if the leader is on `node` or, if none is known, this replica voted for a member there.
  [[nodiscard]] bool MayBeLedBy(NodeId node) const;

  // True for a leader that has committed an entry of its term and is not transferring leadership.
  // Such a leader can serve reads at once.
  [[nodiscard]] bool IsServing() const;
  [[nodiscard]] bool IsTransferring() const;
  [[nodiscard]] Index commit() const;
  [[nodiscard]] Index last() const;
  [[nodiscard]] Index first() const;
  [[nodiscard]] std::optional<Term> TermAt(Index index) const;
  [[nodiscard]] const Configuration& configuration() const;  // The latest, committed or not.

  // See Restored::is_configuration_lost.
  [[nodiscard]] bool KnowsConfiguration() const;

  // Identifies the current configuration within one leader's term. It is the index of the
  // configuration's log entry. If that entry precedes the last snapshot installation or restart, it
  // is instead the index that was applied at that time.
  [[nodiscard]] Index configuration_index() const;

  // The leader's view of a member. nullopt if this is not the leader, or for a non-member.
  struct Progress {
    Index match = 0;
    bool active = false;    // Heard by this leader, within the last election timeout.
    bool snapshot = false;  // Waits for a snapshot.
    Index sent = 0;         // The entries after `match` up to here are in flight.
    Index needs_after = 0;  // `match`, or a guess while that is unknown, or its snapshot's index.
    uint64_t snapshot_bytes = 0;  // How much of the awaited snapshot has arrived.
  };
  [[nodiscard]] std::optional<Progress> ProgressOf(ReplicaId member) const;

  void LoadIntoCpuCache() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace kvd::raft
