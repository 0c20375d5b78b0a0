// One shard's part in atomic reads without locks (optimistic_reader.h). It waits until its replicas
// have applied the read indexes of the keys' partitions, looks the keys up, and tests whether each
// has stayed the same since its bound (partition/reads/read_bound.h).
//
// Every lookup gets one result. If a peer, a replica or the disk is too slow, that result sends the
// read to the owners, and so do all results for a while.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/key_lookup.h"
#include "server/node/expiry/expiry.h"
#include "server/node/locks/lock_table.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/follower_digests.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/stall_detector.h"
#include "server/node/scan/read_bounds.h"
#include "server/node/scan/read_indexes.h"
#include "server/node/scan/shard_confirmer.h"

namespace kvd::node {

class ShardLookups {
 public:
  // How long one lookup may take, plus three round trips.
  static constexpr Duration kTimeout = std::chrono::milliseconds(300);
  // After a lookup was too slow or was not confirmed, the owners serve all reads for this long.
  static constexpr Duration kPause = std::chrono::milliseconds(500);

  // Questions are numbered above `last_number`, so that no answer to an earlier process counts.
  ShardLookups(const Context& context, Effects& effects, PeerOutbox& outbox,
               const std::optional<Peers>& peers, std::optional<Replicas>& replicas,
               FollowerDigests& digests, Expiry& expiry, const LockTable& locks,
               const ReadBounds& bounds, const StallDetector& stalls, Damage& damage,
               uint64_t last_number)
      : context_(context),
        effects_(effects),
        peers_(peers),
        replicas_(replicas),
        expiry_(expiry),
        locks_(locks),
        bounds_(bounds),
        stalls_(stalls),
        damage_(damage),
        indexes_(context, outbox, replicas, digests),
        confirmer_(context, effects, peers, replicas, expiry, indexes_, last_number + kMark),
        next_number_(context.shard.NumberAbove(kMark)) {}

  void Begin(KeyLookup lookup);

  // This class asks for read indexes by itself, so that it does not wait for the partitions that
  // only scans need. One bit of a number marks its questions, and its jobs for the store.
  [[nodiscard]] static bool IsOfLookup(uint64_t number) { return (number & kMark) != 0; }
  void OnReadIndexes(NodeId peer, RollCall answer) { indexes_.OnMessage(peer, std::move(answer)); }
  void OnRead(Ticket job, StatusOr<std::optional<storage::StoredValue>> value);

  void OnReplicaRemoved(PartitionId partition);

  // REQUIRES of Settle(): the replicas have not changed since Replicas::Collect().
  void Settle();
  [[nodiscard]] bool HasWork() const;
  [[nodiscard]] Instant NextWakeAt() const;

  // The results for the reads that this shard has accepted. Other shards get theirs as messages.
  [[nodiscard]] std::vector<KeyLookupResult> TakeOwnResults() { return std::exchange(own_, {}); }

 private:
  using Outcome = KeyLookupResult::Outcome;

  static constexpr uint64_t kMark = uint64_t{1} << 62U;

  struct Running {
    KeyLookup lookup;
    Instant began;
    Instant until;
    size_t asked = 0;  // How many of the items were passed to the store.
    size_t answered = 0;
    uint64_t bytes = 0;
  };
  // A lookup's key in this map numbers its confirmation and its first job. Further jobs follow it.
  using RunningMap = std::map<uint64_t, Running>;

  [[nodiscard]] bool MayServe(const KeyLookup& lookup) const;
  [[nodiscard]] bool FindOwners(KeyLookup& lookup) const;
  void OnConfirmed(const Confirmation& confirmed);
  void ReadOn(RunningMap::iterator at);
  [[nodiscard]] Outcome Judge(KeyLookup::Item& item,
                              std::optional<storage::StoredValue> stored) const;
  void EndOverdue();
  void Pause();
  void End(RunningMap::iterator at, Outcome outcome);
  void Reply(Outcome outcome, KeyLookup lookup);

  const Context& context_;
  Effects& effects_;
  const std::optional<Peers>& peers_;
  const std::optional<Replicas>& replicas_;
  Expiry& expiry_;
  const LockTable& locks_;
  const ReadBounds& bounds_;
  const StallDetector& stalls_;
  Damage& damage_;
  ReadIndexes indexes_;
  ShardConfirmer confirmer_;

  RunningMap running_;
  std::vector<KeyLookupResult> own_;
  Instant first_due_ = Instant::max();  // No lookup is overdue earlier.
  Instant paused_until_ = Instant::min();
  uint64_t next_number_;
};

}  // namespace kvd::node
