// Reads short pages from this node's own replicas, in a cluster whose nodes all hold everything.
//
// Waiting pages share a round. It asks each peer once for the read indexes of the partitions that
// the peer owns. The question has this node's digest (follower_digests.h), so that an owner and
// this node are a majority. The answer has the peer's digest, which confirms the partitions owned
// here. When the replicas have applied these indexes, all pages are read at one moment.
//
// Whatever needs an owner is given back to the ScanGatherer: a page with a locked key or one that
// should have expired, and all pages of a round that is slow or lacks a partition.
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

#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/scan_work.h"
#include "server/node/expiry/expiry.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/follower_digests.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class LocalScans {
 public:
  // How long a round may take until it is read, plus two round trips. After a round has failed, the
  // owners serve all pages for kPause.
  static constexpr Duration kPatience = std::chrono::milliseconds(100);
  static constexpr Duration kPause = std::chrono::milliseconds(500);

  // Rounds are numbered from above `last_number`, so that no answer to an earlier process counts.
  LocalScans(const Context& context, Effects& effects, PeerOutbox& outbox,
             const std::optional<Peers>& peers, std::optional<Replicas>& replicas,
             FollowerDigests& digests, const Expiry& expiry, ScanInbox& inbox, uint64_t last_number)
      : context_(context),
        effects_(effects),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        digests_(digests),
        expiry_(expiry),
        inbox_(inbox),
        next_number_(context.shard.NumberAbove(last_number + kFirstNumber)) {}

  [[nodiscard]] bool MayServe(const Scan& scan) const;

  // Reads `query` in all partitions of this shard. The inbox gets one result for `scan`, by
  // `deadline`: the page, or Absent if the owners have to be asked.
  void Add(Ticket scan, ScanQuery query, Instant deadline);

  // A question of a peer, or its answer, with RollCall::for_scans.
  void OnMessage(NodeId peer, RollCall message);

  [[nodiscard]] static bool IsOfRound(Ticket job) { return job.value > kFirstNumber; }
  void OnScanned(Ticket job, StatusOr<partition::ScanRead> read);

  // REQUIRES: the replicas have not changed since Replicas::Collect().
  void Settle();
  [[nodiscard]] bool HasWork() const;
  [[nodiscard]] Instant NextWakeAt() const;

  // Gives all pages back.
  void GiveUp() { GiveBackDue(Instant::max()); }

  // As ScanExecutor::records().
  [[nodiscard]] uint64_t records() const { return records_; }

 private:
  static constexpr uint64_t kFirstNumber = uint64_t{1} << 63U;  // Above all tickets of requests.

  struct Page {
    Ticket scan;
    ScanQuery query;
    Instant deadline;
  };
  struct Round {
    uint64_t number = 0;
    Instant give_up_at;
    std::vector<Page> pages;
    std::vector<NodeId> unanswered = {};
    std::vector<std::pair<NodeId, RollCall>> answers = {};
    std::vector<partition::ScanSource> sources = {};  // Empty until all have answered.
    size_t applied = 0;                               // So many sources need no more waiting.
  };

  void Answer(NodeId peer, const RollCall& question);
  void Begin();
  [[nodiscard]] bool FindSources(Round& round);
  [[nodiscard]] bool IsApplied(const partition::ScanSource& source) const;
  void Read(Round round);
  void Fail(const Round& round);
  void GiveBackDue(Instant now);
  void GiveBack(const Page& page) { inbox_.results.push_back({page.scan, Absent{}}); }
  [[nodiscard]] uint64_t NewNumber();
  [[nodiscard]] size_t CountPartitions() const;

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;
  std::optional<Replicas>& replicas_;
  FollowerDigests& digests_;
  const Expiry& expiry_;
  ScanInbox& inbox_;

  std::vector<std::pair<NodeId, RollCall>> questions_;
  std::vector<Page> waiting_;
  std::optional<Round> round_;
  std::map<Ticket, Page> reading_;           // By the tickets of their jobs.
  Instant first_deadline_ = Instant::max();  // No page has an earlier one.
  Instant paused_until_ = Instant::min();
  uint64_t next_number_;
  uint64_t records_ = 0;
};

}  // namespace kvd::node
