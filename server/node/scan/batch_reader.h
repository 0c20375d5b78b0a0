// Reads the pages of ScanBatches from this node's replicas, be they owners or followers, as soon as
// they have applied the batch's read indexes.
//
// Each page gets one reply: a ScanPage without `partitions`; Absent if it needs the owners, because
// a key is locked or due to expire; or a Refusal if a replica is missing, damaged or behind. A peer
// gets small replies of a batch together, which saves frames.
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
#include "server/node/core/messages.h"
#include "server/node/expiry/expiry.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/replicas.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::node {

// The numbers of rounds, their pages and their jobs are above all tickets of requests.
inline constexpr uint64_t kFirstRoundNumber = uint64_t{1} << 63U;

class BatchReader {
 public:
  // How long a batch waits for its replicas, plus a round trip.
  static constexpr Duration kMaxLag = std::chrono::milliseconds(100);
  // Replies leave once they have so many bytes. A whole batch could overflow the peer's queue.
  static constexpr uint64_t kMaxUnsentBytes = 256U << 10U;

  BatchReader(const Context& context, Effects& effects, PeerOutbox& outbox,
              std::optional<Replicas>& replicas, Expiry& expiry)
      : context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        expiry_(expiry),
        next_number_(context.shard.NumberAbove(kFirstRoundNumber)) {}

  // Whether a sound replica here has applied `commit`, or should do so soon.
  [[nodiscard]] bool CanRead(const Commit& commit) const;

  // `asker` may be this node.
  void Add(NodeId asker, ScanBatch batch);
  void OnScanned(Ticket job, StatusOr<partition::ScanRead> read);

  void Settle();
  [[nodiscard]] bool HasWork() const;
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] bool IsOwnBatchWaiting() const;
  [[nodiscard]] std::vector<ForwardReply> TakeOwnReplies() { return std::exchange(own_, {}); }

  // As ScanExecutor::records().
  [[nodiscard]] uint64_t records() const { return records_; }

 private:
  struct Waiting {
    NodeId asker;
    ScanBatch batch;
    Instant arrived;
    std::vector<Commit> unapplied = {};
  };
  struct Reading {
    NodeId asker;
    Instant arrived;
    size_t partitions = 0;
    size_t unread = 0;
    std::vector<uint64_t> ids = {};  // Of the pages, in the order of the jobs.
    std::vector<ForwardReply> unsent = {};
    uint64_t unsent_bytes = 0;
  };

  [[nodiscard]] bool IsWellFormed(const ScanBatch& batch) const;
  [[nodiscard]] bool IsApplied(const Commit& commit) const;
  [[nodiscard]] Instant GiveUpAt(const Waiting& waiting) const;
  [[nodiscard]] bool TryRead(Waiting& waiting);
  void Read(Waiting& waiting);
  [[nodiscard]] std::vector<ForwardReply>& RepliesTo(NodeId asker);
  void Refuse(NodeId asker, const ScanBatch& batch);
  [[nodiscard]] Result ResultOf(StatusOr<partition::ScanRead> read, size_t partitions);

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Replicas>& replicas_;
  Expiry& expiry_;

  std::vector<Waiting> waiting_;         // Oldest first. Each has an unapplied commit.
  std::map<uint64_t, Reading> reading_;  // By the ticket of the first job; the others follow it.
  std::vector<ForwardReply> own_;
  uint64_t next_number_;
  uint64_t records_ = 0;
};

}  // namespace kvd::node
