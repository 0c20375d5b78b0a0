// Serves ScanParts: requests for one page of a scan from some of this node's partitions. It has
// the leadership of all of them confirmed in one round, waits until the read indexes are applied,
// and has the page read. A partition that this node does not own, or loses before the
// read, is left out of the answer.
//
// Keys expire by their partition's time, which is the latest timestamp applied from its log. If a
// key in the page had expired by the clock when it was first read, the partition's time is
// advanced and the page is read again.
//
// If a transaction has locked a key of the page, the part claims its range in all its partitions,
// which keeps younger transactions out, and is read again when the locks are gone. It gives up its
// claims if a lock cannot go, because its home has no majority.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/expiry/expiry.h"
#include "server/node/locks/lock_table.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/roll_calls.h"
#include "server/node/scan/read_bounds.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::node {

// Lowers ScanEntry::expires_in_ms from what the log says to what the clocks say.
void SetTimesLeft(const Context& context, const std::function<UnixMillis(PartitionId)>& now_of,
                  ScanPage& page);

class ScanExecutor final : public Executor {
 public:
  ScanExecutor(const Context& context, Effects& effects, const std::optional<Peers>& peers,
               std::optional<Replicas>& replicas, Expiry& expiry, LockTable& locks,
               const KeptCuts& cuts, const ReadBounds& bounds, RollCalls& roll_calls,
               RequestRouter& router)
      : context_(context),
        effects_(effects),
        peers_(peers),
        replicas_(replicas),
        expiry_(expiry),
        locks_(locks),
        cuts_(cuts),
        bounds_(bounds),
        roll_calls_(roll_calls),
        router_(router) {}

  void Execute(Ticket ticket, Request& request) override;
  void OnRollCall(const RollCalls::Verdict& verdict, const Request& request);

  [[nodiscard]] static bool IsOfScan(raft::ReadId id) { return id.value >= kFirstReadId; }
  void OnConfirmed(const raft::ConfirmedRead& read);

  // Starts the reads of all parts that are ready. Call after any change to the replicas.
  void ReadReady();

  void OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read);

  // The number of records that scans have examined since the node started.
  [[nodiscard]] uint64_t records() const { return records_; }

 private:
  static constexpr uint64_t kFirstReadId = uint64_t{1} << 63U;  // Scans' Raft read ids begin here.

  struct Source {
    PartitionId partition;
    Term term = 0;                      // The leader's term; 0 for a stale read on a follower.
    std::optional<Index> applied = {};  // The index to wait for; nullopt until confirmed.
    UnixMillis arrived = 0;             // The clock time when the page was first read.
    UnixMillis awaited = 0;             // Read only once the partition's time has reached this.
  };
  struct Part {
    Ticket ticket;
    std::vector<Source> sources = {};
    size_t settled = 0;  // The first `settled` sources need no more waiting.
    bool was_read = false;
    Age age = {};                           // Set once it has claimed its range.
    Instant caught_up_at = Instant::min();  // When CatchUp() last ran for this part.
  };

  [[nodiscard]] std::optional<Source> Prepare(const ScanPart& asked, PartitionId partition,
                                              raft::ReadId id, bool is_confirmed);
  void Wait(Part part);
  [[nodiscard]] bool IsReady(const Source& source) const;
  [[nodiscard]] bool AwaitsLocks(const Part& part, const Source& source) const;
  [[nodiscard]] std::optional<PartitionId> FindLostHome(const Part& part,
                                                        const Request& request) const;
  [[nodiscard]] bool IsLost(const Source& source) const;

  // Starts the part's read, or reroutes or ends the part. Returns false if it still has to wait.
  [[nodiscard]] bool TryRead(Part& part);

  // Returns whether the page has expired keys and must be read again. If so, sets Source::awaited.
  [[nodiscard]] bool AwaitOverdue(Part& part, const partition::ScanRead& read) const;
  void CatchUp(Part& part);
  void ClaimRange(Part& part);
  void DropClaims(const Part& part);
  [[nodiscard]] ScanJob JobFor(const Part& part, const Request& request) const;

  const Context& context_;
  Effects& effects_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  Expiry& expiry_;
  LockTable& locks_;
  const KeptCuts& cuts_;
  const ReadBounds& bounds_;
  RollCalls& roll_calls_;
  RequestRouter& router_;

  // The requests that are not ready to be read. Each has one Raft read id per partition. These ids
  // are consecutive, and the first is the map's key.
  std::map<uint64_t, Part> waiting_;
  std::map<Ticket, Part> reading_;
  uint64_t next_read_id_ = kFirstReadId;
  uint64_t records_ = 0;
};

}  // namespace kvd::node
