// Gathers the pages of clients' scans from the owners of the partitions. A page is returned when
// every partition has been read exactly once. The first refusal fails the whole page.
//
// The shard that has accepted a scan (ShardOfScan()) first offers the page to ScanRounds. Otherwise
// each shard asks for its own partitions, because only it knows their owners: one ScanPart for each
// owner, and one for the states of a snapshot that it keeps itself. RequestRouter delivers and
// retries the parts, and answers each by the deadline of the scan.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <vector>

#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/scan_work.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/routing_table.h"
#include "server/node/requests/subrequests.h"
#include "server/node/scan/read_bounds.h"
#include "server/node/scan/scan_rounds.h"

namespace kvd::node {

class ScanGatherer final : public Executor {
 public:
  // A shard runs scans up to its share of kMaxGatheredEntries. The first shard may always run so
  // many, however long their pages are.
  static constexpr size_t kMaxRunning = 4;

  ScanGatherer(const Context& context, Effects& effects, const RoutingTable& routes,
               const Admission& admission, KeptCuts& cuts, ReadBounds& bounds, ScanRounds& rounds,
               RequestRouter& router, Subrequests& subrequests)
      : context_(context),
        effects_(effects),
        routes_(routes),
        admission_(admission),
        cuts_(cuts),
        bounds_(bounds),
        rounds_(rounds),
        router_(router),
        subrequests_(subrequests) {}

  // Queues the request until Settle(), so that the gatherer is never re-entered.
  void Execute(Ticket ticket, Request& request) override;

  [[nodiscard]] bool HasWork() const { return has_new_scans_ || rounds_.has_results(); }
  void Settle();

  void OnOrder(ScanOrder order);

  // `asked` has the partitions of the ScanPart that the result answers, if it answers one.
  void OnResult(ScanResult result, std::span<const PartitionId> asked = {});

  // The number of scans that are queued because too many are running, or too little memory is free.
  [[nodiscard]] size_t waiting() const { return waiting_.size(); }

  // The running scans whose clients this shard answers.
  struct Accepted {
    size_t scans = 0;
    uint64_t bytes = 0;
    uint64_t entries = 0;
  };
  [[nodiscard]] const Accepted& accepted() const { return accepted_; }

 private:
  struct Gathering {
    ScanOrder order;
    partition::PageBuilder page;
    // Groups of partitions that have not been requested yet. Each group becomes one ScanPart.
    std::vector<std::vector<PartitionId>> unasked = {};
    size_t in_flight = 0;              // Unanswered requests to owners and to other shards.
    uint64_t entries = 0;              // Its part of Accepted::entries.
    bool is_atomic = true;             // All readers so far have proved their parts.
    std::vector<Commit> applied = {};  // As in ScanResult.
  };

  [[nodiscard]] uint64_t LikelyEntriesOf(const Scan& scan) const;
  void StartWaiting();
  void Start(ScanOrder order);
  Gathering& Begin(ScanOrder order);
  void AskOwners(Gathering& gathering);
  [[nodiscard]] bool IsAcceptedHere(Ticket scan) const;
  [[nodiscard]] std::vector<std::vector<PartitionId>> GroupByServer(const Scan& scan) const;

  // Requests further parts of the page, or finishes the page if all parts have arrived.
  void GoOn(Gathering& gathering);
  void End(Ticket ticket, Result result);

  const Context& context_;
  Effects& effects_;
  const RoutingTable& routes_;
  const Admission& admission_;
  KeptCuts& cuts_;
  ReadBounds& bounds_;
  ScanRounds& rounds_;
  RequestRouter& router_;
  Subrequests& subrequests_;
  std::deque<Ticket> waiting_;
  bool has_new_scans_ = false;
  std::map<Ticket, Gathering> running_;
  Accepted accepted_;
  uint64_t recent_entries_ = kMaxScanLimit;  // Of the longest page, less an eighth for each since.
};

}  // namespace kvd::node
