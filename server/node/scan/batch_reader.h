// Reads the pages of ScanBatches from this node's replicas, be they owners or followers, as soon as
// they have applied the batch's read indexes. One read covers the partitions of all shards.
//
// Each page gets one reply: a ScanPage without `partitions`; Absent if it needs the owners, because
// a key is locked or due to expire; or a Refusal if a replica is missing, damaged or behind. A peer
// gets small replies of a batch together, which saves frames.
//
// Pure. Threading: confined to the node.
#pragma once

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
#include "server/node/scan/node_confirmer.h"
#include "server/node/scan/read_bounds.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::node {

class BatchReader {
 public:
  // Replies leave once they have so many bytes. A whole batch could overflow the peer's queue.
  static constexpr uint64_t kMaxUnsentBytes = 256U << 10U;

  BatchReader(const Context& context, Effects& effects, PeerOutbox& outbox,
              const std::optional<Replicas>& replicas, Expiry& expiry, const ReadBounds& bounds,
              NodeConfirmer& confirmer)
      : context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        expiry_(expiry),
        bounds_(bounds),
        confirmer_(confirmer),
        next_number_(context.shard.NumberAbove(kFirstRoundNumber)) {}

  using Times = std::vector<Confirmation::Time>;

  // A peer's batch is read when OnConfirmed() gets the confirmation that Add() has ordered.
  void Add(NodeId peer, ScanBatch batch);
  void OnConfirmed(Confirmation confirmed);

  // REQUIRES: the batch has pages, and its commits were confirmed with `times`.
  void ReadOwn(ScanBatch batch, Times times) {
    Read({context_.self, std::move(batch), context_.now}, std::move(times));
  }

  void OnScanned(Ticket job, StatusOr<partition::ScanRead> read);

  [[nodiscard]] bool has_own_replies() const { return !own_.empty(); }
  [[nodiscard]] std::vector<ForwardReply> TakeOwnReplies() { return std::exchange(own_, {}); }

  // As ScanExecutor::records().
  [[nodiscard]] uint64_t records() const { return records_; }

 private:
  struct Waiting {
    NodeId asker;
    ScanBatch batch;
    Instant arrived;
  };
  struct Reading {
    NodeId asker;
    Instant arrived;
    size_t partitions = 0;
    size_t unread = 0;
    Times times = {};
    std::vector<uint64_t> ids = {};  // Of the pages, in the order of the jobs.
    std::vector<ForwardReply> unsent = {};
    uint64_t unsent_bytes = 0;
  };

  [[nodiscard]] bool IsWellFormed(const ScanBatch& batch) const;
  void Read(Waiting waiting, Times times);
  [[nodiscard]] std::vector<ForwardReply>& RepliesTo(NodeId asker);
  void Refuse(NodeId asker, const ScanBatch& batch);
  [[nodiscard]] Result ResultOf(StatusOr<partition::ScanRead> read, const Reading& reading);
  [[nodiscard]] UnixMillis NowOf(PartitionId partition, const Times& times) const;

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Replicas>& replicas_;
  Expiry& expiry_;
  const ReadBounds& bounds_;
  NodeConfirmer& confirmer_;

  std::map<uint64_t, Waiting> waiting_;  // By the number of the confirmation.
  std::map<uint64_t, Reading> reading_;  // By the ticket of the first job; the others follow it.
  std::vector<ForwardReply> own_;
  uint64_t next_number_;
  uint64_t records_ = 0;
};

}  // namespace kvd::node
