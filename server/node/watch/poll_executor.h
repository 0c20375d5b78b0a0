// Serves WatchPolls for the partitions that this shard owns: from RecentEvents, or from the disk
// for a watcher that catches up. A poll that finds no event waits for one. It is also answered when
// its time is up or one of its partitions gets another owner, so that its sender never waits in
// vain.
//
// Ownership is confirmed only for the first polls of a watch, before the disk is read, and before a
// cursor is judged to be of another history. Other polls need no majority: whatever a replica has
// applied is committed, and an owner that is cut off steps down within two election timeouts.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "common/lookup_map.h"
#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/expiry/expiry.h"
#include "server/node/locks/lock_table.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/request_router.h"
#include "server/node/watch/query_index.h"
#include "server/node/watch/recent_events.h"

namespace kvd::node {

class PollExecutor final : public Executor {
 public:
  PollExecutor(const Context& context, Effects& effects, std::optional<Replicas>& replicas,
               const Expiry& expiry, const LockTable& locks, const KeptCuts& cuts,
               RecentEvents& recent, RequestRouter& router)
      : context_(context),
        effects_(effects),
        replicas_(replicas),
        expiry_(expiry),
        locks_(locks),
        cuts_(cuts),
        recent_(recent),
        router_(router) {}

  // Queues the request for Settle().
  void Execute(Ticket ticket, Request& request) override;

  // Call before the replica's applied index moves.
  void OnApplied(const partition::Applied& applied);
  void OnReplicaRemoved(PartitionId partition) override;
  void OnLeaderChanged(PartitionId partition);

  // Tells whether a poll is waiting for a change of `key`.
  [[nodiscard]] bool IsAwaited(std::string_view key) const;

  [[nodiscard]] static bool IsOfPoll(raft::ReadId id) { return id.value / kFirstReadId == 1; }
  void OnConfirmed(const raft::ConfirmedRead& read);
  void OnEventsRead(Ticket ticket, StatusOr<WatchPage> read);

  // Serves the polls that are ready. Call after any change to the replicas.
  void Settle();
  [[nodiscard]] bool HasWork() const { return !arrived_.empty() || !woken_.empty(); }

  void Advance();
  [[nodiscard]] Instant NextWakeAt() const {
    return timeouts_.empty() ? Instant::max() : timeouts_.begin()->first;
  }

 private:
  static constexpr uint64_t kFirstReadId = uint64_t{1} << 62U;  // Polls' Raft read ids begin here.

  struct Confirmation {
    Term term = 0;
    std::optional<Index> index = {};  // The index to wait for; nullopt until confirmed.
  };
  struct Confirming {
    Ticket ticket;
    std::vector<WatchCursor> cursors;
    std::vector<Confirmation> confirmations = {};  // One for each cursor.
  };
  struct Waiting {
    std::vector<WatchCursor> cursors;
    Instant until;
    // The partitions with an event for this poll. The cursors of all others may skip to the end.
    std::vector<PartitionId> changed = {};
  };

  [[nodiscard]] const WatchPoll& PollOf(Ticket ticket);
  [[nodiscard]] partition::History::Verdict Judge(const WatchCursor& cursor) const;
  void Stamp(WatchCursor& cursor, Index known_through) const;
  [[nodiscard]] UnixMillis AsOf(const WatchQuery& query,
                                std::span<const WatchCursor> cursors) const;
  void Begin(Ticket ticket);
  void Confirm(Confirming poll);

  // Serves the poll or routes it elsewhere. Returns false if it still has to wait.
  [[nodiscard]] bool TryServe(Confirming& poll);
  void Place(Ticket ticket, std::vector<WatchCursor> cursors);
  [[nodiscard]] bool AwaitsIntent(Ticket ticket, PartitionId partition, Index confirmed);
  [[nodiscard]] WatchCursor ForDisk(const WatchPoll& poll, WatchCursor cursor,
                                    partition::KeptStates& kept) const;
  void Serve(Ticket ticket, std::vector<WatchCursor> cursors, bool may_wait);
  void Wait(Ticket ticket, std::vector<WatchCursor> cursors);
  void NoteChange(Ticket ticket, PartitionId partition, Index index);
  void WakeAllOf(PartitionId partition);
  void EndWait(Ticket ticket);
  void Answer(Ticket ticket, WatchPage page);

  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  const Expiry& expiry_;
  const LockTable& locks_;
  const KeptCuts& cuts_;
  RecentEvents& recent_;
  RequestRouter& router_;

  std::vector<Ticket> arrived_;

  // Each has one Raft read id per cursor. These are consecutive, and the first is the map's key.
  std::map<uint64_t, Confirming> confirming_;
  uint64_t next_read_id_ = kFirstReadId;
  struct Reading {
    WatchPage page;                   // What was found in memory.
    std::optional<PartitionId> only;  // Set if one partition is read from the disk.
  };
  std::map<Ticket, Reading> reading_;

  LookupMap<Ticket, Waiting> waiting_;
  QueryIndex index_;
  std::set<std::pair<Instant, Ticket>> timeouts_;
  std::set<Ticket> woken_;
};

}  // namespace kvd::node
