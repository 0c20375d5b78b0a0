// Serves the scans of clients whose page must show one state of all partitions, and passes all
// other scans to the gatherer. server/node/README.md explains why the result is one state.
//
// The page is first read without a lock, and is accepted if its readers prove that nothing in it
// has changed meanwhile. If that fails repeatedly, it is read from a snapshot. Each try is a scan
// of its own, which this node sends to itself.
//
// Pages of the same range share their snapshots. A range has one snapshot at a time, and the pages
// that come while it is taken or read wait for the next. That leaves the writers time in between.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/node/barrier/read_barrier.h"
#include "server/node/barrier/snapshot.h"
#include "server/node/core/counts.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"
#include "server/node/scan/read_bounds.h"

namespace kvd::node {

class AtomicPages final : public Executor {
 public:
  // How often a page is read without a lock. A node that lacks a replica tries once more, because
  // its first try may have served only to learn recent bounds.
  static constexpr uint32_t kTries = 2;

  AtomicPages(const ShardParts& shard, ReadBarrier& barrier, const ReadBounds& bounds,
              Executor& gatherer)
      : shard_(shard), barrier_(barrier), bounds_(bounds), gatherer_(gatherer) {}

  void Execute(Ticket ticket, Request& request) override;

  void AddTo(Counts& counts) const { counts.atomic_pages = counts_; }

 private:
  using RangeBounds = std::pair<std::string, std::string>;  // The start and the end of a range.

  // The pages of one range that need a snapshot.
  struct Queue {
    std::vector<Ticket> waiting;  // They wait for the next snapshot.
    size_t unread = 0;            // How many pages are still being read from the present one.
  };
  using Queues = std::map<RangeBounds, Queue>;

  void Try(Ticket ticket, uint32_t number);
  void OnTried(Ticket ticket, uint32_t number, Result result);
  void Send(Ticket ticket, Scan scan, Subrequests::Done done);

  void AwaitSnapshot(Ticket ticket);
  void TakeNextSnapshot(Queues::iterator queue);
  void OnSnapshot(Queues::iterator queue, std::vector<Ticket> pages,
                  const SnapshotPurpose::Outcome& outcome);
  void OnReadFromSnapshot(Ticket ticket, Result result);

  [[nodiscard]] const Scan& ScanOf(Ticket ticket) const;
  void DropExpired(std::vector<Ticket>& pages) const;

  const ShardParts& shard_;
  ReadBarrier& barrier_;
  const ReadBounds& bounds_;
  Executor& gatherer_;

  Queues queues_;  // A range is listed while a snapshot of it is being taken or read.
  AtomicPageCounts counts_;
};

}  // namespace kvd::node
