// Serves the pages of scans in rounds. The pages that wait together share all messages:
//
//  1. Each shard gets the read indexes of its partitions, and applies them (node_confirmer.h).
//  2. This node reads the partitions of which it has replicas (batch_reader.h). Their keys are a
//     random sample of all, and so tell where each page ends at the latest.
//  3. If there are other partitions, few peers read them up to there (scan_shares.h).
//
// If a page needs a proof that it is atomic, the round notes its bounds before step 1.
//
// Whatever needs an owner is given back to the ScanGatherer: a page with a locked key or one that
// should have expired, and all pages of a round that is slow or lacks a partition. So is a long
// page that is not cached, because the owners read their partitions side by side.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "server/node/core/context.h"
#include "server/node/core/scan_work.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/replicas.h"
#include "server/node/replicas/stall_detector.h"
#include "server/node/scan/batch_reader.h"
#include "server/node/scan/node_confirmer.h"
#include "server/node/scan/read_bounds.h"
#include "server/node/scan/scan_shares.h"

namespace kvd::node {

class ScanRounds {
 public:
  // How long peers may take for step 3, plus two round trips.
  static constexpr Duration kReadTimeout = std::chrono::milliseconds(300);
  // After a round has failed, the owners serve all pages for so long.
  static constexpr Duration kPause = std::chrono::milliseconds(500);
  // The pause doubles up to this while peers stay too slow, because those pages are read twice.
  static constexpr Duration kMaxPause = std::chrono::seconds(16);

  // Numbers begin above `last_number`, so that no answer to an earlier process counts.
  ScanRounds(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers,
             const std::optional<Replicas>& replicas, const StallDetector& stalls,
             ReadBounds& bounds, NodeConfirmer& confirmer, BatchReader& reader,
             uint64_t last_number)
      : context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        stalls_(stalls),
        bounds_(bounds),
        confirmer_(confirmer),
        reader_(reader),
        next_number_(context.shard.NumberAbove(last_number + kFirstRoundNumber)) {}

  // Returns false if the owners have to be asked. Otherwise TakeResults() has a result for the
  // order, by its deadline: the page, or Absent if the owners have to be asked after all.
  [[nodiscard]] bool Offer(const ScanOrder& order);

  [[nodiscard]] static bool IsOfRound(uint64_t number) { return number > kFirstRoundNumber; }
  void OnReply(NodeId peer, ForwardReply reply);

  // These include the work of `confirmer` and `reader`.
  // REQUIRES of Settle(): the replicas have not changed since Replicas::Collect().
  void Settle();
  [[nodiscard]] bool HasWork() const {
    return confirmer_.HasWork() || reader_.has_own_replies() || first_due_ <= context_.now ||
           MayBegin();
  }
  [[nodiscard]] Instant NextWakeAt() const { return std::min(first_due_, confirmer_.NextWakeAt()); }

  [[nodiscard]] bool has_results() const { return !results_.empty(); }
  [[nodiscard]] std::vector<ScanResult> TakeResults() { return std::exchange(results_, {}); }

  // Gives all pages back.
  void GiveUp() { GiveBackDue(Instant::max()); }

 private:
  struct Page {
    Ticket scan;
    ScanQuery query;  // In step 3, its range ends where the page does.
    Instant deadline;
    Instant give_up_at;  // In step 3, early enough for the owners to serve the page.
    partition::PageBuilder found;
    std::vector<NodeId> awaited = {};
    bool waits_for_timeout = false;  // A page that gives up sooner says nothing about the peers.
    bool wants_proof = false;
    bool wants_bounds = false;
    bool is_atomic = true;           // All readers so far have proved their parts.
    std::vector<Index> bounds = {};  // Those of the round, if the page wants them.
    // The read indexes of the partitions that peers read, if the round has bounds.
    std::shared_ptr<const std::vector<Commit>> elsewhere = {};
  };
  // A round in step 2.
  struct Round {
    std::vector<uint64_t> pages;
    size_t unread = 0;
    size_t partitions = 0;
    ScanReaders peers = {};
    std::vector<Index> bounds = {};  // Those of all partitions, or none if no page wants a proof.
  };

  [[nodiscard]] bool MayServe(const Scan& scan) const;
  [[nodiscard]] bool MayBegin() const;
  void BeginRound();
  void ReadHere(std::vector<uint64_t> pages, Confirmation confirmed);
  void OnOwnReply(ForwardReply reply);
  void AskPeers(Round round);
  [[nodiscard]] ScanBatch BatchOf(const Round& round, std::vector<Commit> commits) const;
  void Merge(NodeId reader, ForwardReply reply);

  void Finish(uint64_t page, Result result);
  void Fail(const std::vector<uint64_t>& pages, Duration pause = kPause);
  [[nodiscard]] Duration BackOff();
  void GiveBackDue(Instant now);
  [[nodiscard]] uint64_t NewNumber();

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;
  const std::optional<Replicas>& replicas_;
  const StallDetector& stalls_;
  ReadBounds& bounds_;
  NodeConfirmer& confirmer_;
  BatchReader& reader_;

  std::vector<ScanResult> results_;
  std::map<uint64_t, Page> pages_;      // By number. Rounds may name pages that have ended.
  std::vector<uint64_t> waiting_;       // The pages of the next round.
  std::vector<uint64_t> asking_;        // The pages of the round in step 1.
  uint64_t confirmation_ = 0;           // The number of the one that they wait for.
  std::vector<Index> asking_bounds_;    // Round::bounds of that round.
  std::map<uint64_t, Round> reading_;   // By the number of the last page.
  Instant first_due_ = Instant::max();  // No page is given up earlier.
  Instant paused_until_ = Instant::min();
  Duration backoff_ = kPause;
  uint32_t long_misses_ = 0;  // Long pages in a row that this node's read has given back.
  uint32_t long_skips_ = 0;   // So many of the next long pages go straight to the owners.
  uint64_t next_number_;
};

}  // namespace kvd::node
