// Serves the parts of scans that were routed to this node. It has its ownership of their partitions
// confirmed in one round, waits until enough is applied, and has the page read. A partition that
// this node does not own, or loses before the read, is left out of the answer.
//
// A clock never hides a key. If the read meets a key that was over when the part arrived, the log
// of its partition is brought up to that time, and the page is read again.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/expiry/expiry.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/request_router.h"
#include "server/partition/scan_read.h"

namespace kvd::node {

class ScanExecutor final : public Executor {
 public:
  ScanExecutor(const Context& context, Effects& effects, const std::optional<Peers>& peers,
               std::optional<Replicas>& replicas, Expiry& expiry, RequestRouter& router,
               ScanInbox& inbox)
      : context_(context),
        effects_(effects),
        peers_(peers),
        replicas_(replicas),
        expiry_(expiry),
        router_(router),
        inbox_(inbox) {}

  // Queues the request in the inbox, from which the node passes it to OnPart().
  void Execute(Ticket ticket, Request& request) override;

  void OnPart(Ticket ticket);

  // Whether a read that Raft has confirmed is one for OnConfirmed().
  [[nodiscard]] static bool IsOfScan(raft::ReadId id) { return id.value >= kFirstReadId; }
  void OnConfirmed(const raft::ConfirmedRead& read);

  // Has the parts read that wait for nothing any more. Call after anything happened to replicas.
  void ReadReady();

  void OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read);

  // Looked at since the start.
  [[nodiscard]] uint64_t records() const { return records_; }

 private:
  static constexpr uint64_t kFirstReadId = uint64_t{1} << 63U;  // Above those of gets.

  struct Source {
    PartitionId partition;
    Term term = 0;                      // In which it is led here. 0: a stale read of a follower.
    std::optional<Index> applied = {};  // What the read must see. nullopt: not confirmed yet.
    UnixMillis arrived = 0;             // Expiry::NowForReads() when the part arrived.
    UnixMillis awaited = 0;             // The time that the read must see.
  };
  struct Part {
    Ticket ticket;
    std::vector<Source> sources = {};
    size_t settled = 0;  // So many of the first sources are ready or lost.
    bool was_read = false;
    Instant caught_up_at = Instant::min();  // When CatchUp() was asked for last.
  };

  [[nodiscard]] std::optional<Source> Prepare(const ScanPart& asked, PartitionId partition,
                                              raft::ReadId id);
  void Wait(Part part);
  [[nodiscard]] bool IsReady(const Source& source) const;
  [[nodiscard]] bool IsLost(const Source& source) const;

  // False: the part has to wait.
  [[nodiscard]] bool TryRead(Part& part);

  // Whether the page has to be read again. Notes the times to wait for.
  [[nodiscard]] static bool AwaitOverdue(Part& part, const partition::ScanRead& read);
  void CatchUp(Part& part);
  void SetTimesLeft(ScanPage& page) const;

  const Context& context_;
  Effects& effects_;
  const std::optional<Peers>& peers_;  // None before founding.
  std::optional<Replicas>& replicas_;  // Likewise.
  Expiry& expiry_;
  RequestRouter& router_;
  ScanInbox& inbox_;

  // By the read id of the first source. The other sources have the ids that follow it.
  std::map<uint64_t, Part> waiting_;
  std::map<Ticket, Part> reading_;
  uint64_t next_read_id_ = kFirstReadId;
  uint64_t records_ = 0;
};

}  // namespace kvd::node
