// Keeps the states that this shard's replicas had at the Marks of cuts, at the SnapshotMarks of
// replicated snapshots, and under the holds of other snapshots. A state takes memory and keeps
// overwritten data on disk, so it ends after an idle minute or at a maximum age. The node that is
// asked for a page or a renewal tells all others that the cut or snapshot is not idle.
//
// A replica may apply a SnapshotMark long after its snapshot has ended, as when it replays its log.
// It therefore keeps that state only if it has been told within the last minute that the snapshot
// is in use, and has not been told of its release since.
//
// Nothing is ever refused. Cuts and snapshots have separate quotas, so that no snapshot displaces
// the cut of a backup. When a quota is exceeded, its longest idle entry is dropped, and the next
// page of that entry fails. Only Forget() takes time in proportion to the number of entries.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/scan.h"
#include "server/node/core/settings.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/partition/reads/scan_page.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class KeptCuts {
 public:
  using State = std::shared_ptr<const storage::PartitionSnapshot>;

  // This many snapshots are kept, however little memory the limits allow them.
  static constexpr size_t kMinSnapshots = 64;

  KeptCuts(const RequestLimits& limits, const Context& context, PeerOutbox& outbox,
           const std::optional<Peers>& peers);

  // The snapshots of a node may take half of `limits.max_inflight_bytes`, in equal parts for its
  // shards. A lower limit takes effect with the next snapshot.
  void SetLimits(const RequestLimits& limits);

  void KeepOfCut(PartitionId partition, const partition::CutState& state);
  void KeepOfSnapshot(uint64_t id, PartitionId partition, State state);
  void KeepIfWanted(PartitionId partition, const partition::MarkedState& state);

  // These return nullptr if this shard does not have the state.
  [[nodiscard]] State FindOfCut(PartitionId partition, const BackupCut& name) const;
  [[nodiscard]] State FindOfSnapshot(uint64_t id, PartitionId partition,
                                     std::optional<Index> mark = std::nullopt) const;

  // REQUIRES: the part reads a cut or a snapshot of ranges, and has the partition.
  [[nodiscard]] State FindFor(const ScanPart& part, PartitionId partition) const;

  // Release() has all nodes drop a snapshot, and Drop() only this shard. Neither drops a cut.
  void Release(uint64_t id);
  void Drop(std::span<const uint64_t> ids);

  // Drops the states of the partition from all cuts and snapshots.
  void Forget(PartitionId partition);

  // A client has asked this node for a page. For a snapshot, a renewal and the proposal of a
  // SnapshotMark count as that too.
  void OnCutRead(uint64_t id) { OnRead(id, cuts_); }
  void OnSnapshotRead(uint64_t id) { OnRead(id, snapshots_); }

  // Another node or shard says that these cuts or snapshots are being read.
  void Renew(std::span<const uint64_t> ids);

  void Advance(bool is_disk_full);
  [[nodiscard]] Instant NextWakeAt() const;

  void AddTo(Counts& counts) const;

 private:
  enum class Kind : uint8_t { kCut, kSnapshot };
  using Key = std::pair<Kind, uint64_t>;

  // Names a state within an entry, by its partition and its SnapshotMark, if it has one. A hold
  // that is repeated logs several marks with one id, and only the token says which of them counts.
  using StateKey = std::pair<PartitionId, std::optional<Index>>;

  // The keys of entries in the order of one of their times, with the earliest first.
  using Timeline = std::list<std::pair<Instant, Key>>;

  // The limits of one kind of entry, and what those entries use. The quota is exceeded if there are
  // more than `min_entries` and they take more than `max_bytes`.
  struct Quota {
    size_t min_entries = 0;
    uint64_t max_bytes = 0;
    Duration max_age;
    Duration tell_every;  // While an entry is read, the other nodes are told at this interval.

    Timeline by_age = {};
    Timeline by_last_use = {};
    uint64_t bytes = 0;
    uint64_t displaced = 0;  // How many entries were dropped because the quota was exceeded.
  };

  struct Entry {
    Timeline::iterator taken;
    Timeline::iterator last_used;
    bool was_read = false;
    std::map<StateKey, State> states = {};
  };

  [[nodiscard]] Quota& QuotaOf(Kind kind) { return kind == Kind::kCut ? cuts_ : snapshots_; }
  void Keep(Key key, const StateKey& name, State state);
  [[nodiscard]] Key NextToDisplace(Kind kind);
  [[nodiscard]] State Find(Key key, const StateKey& name) const;
  void Erase(Key key);
  void OnRead(uint64_t id, const Quota& quota);
  void NoteWanted(uint64_t id);

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::map<Key, Entry> entries_;
  Quota cuts_;
  Quota snapshots_;

  // For each id that was read here lately, until when the other nodes need not be told again.
  std::map<uint64_t, Instant> told_until_;
  Instant prune_told_at_ = Instant::min();

  // For each id that is in use but has no entry here, until when its SnapshotMarks count.
  std::map<uint64_t, Instant> wanted_until_;
  Instant prune_wanted_at_ = Instant::min();
};

}  // namespace kvd::node
