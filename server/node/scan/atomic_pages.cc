#include "server/node/scan/atomic_pages.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <variant>

#include "common/features.h"

namespace kvd::node {

void AtomicPages::Execute(Ticket ticket, Request& request) {
  const Scan& scan = std::get<Scan>(request.operation);
  if (!scan.atomic || scan.stale || !shard_.context.topology->Permits(Feature::kAtomicPages)) {
    return gatherer_.Execute(ticket, request);
  }
  request.owner = shard_.context.self;
  Try(ticket, 1);
}

const Scan& AtomicPages::ScanOf(Ticket ticket) const {
  return std::get<Scan>(shard_.RequestOf(ticket).operation);
}

// Sends one try of the client's request. The try times out instead of that request, because its
// error names the partition that is late.
void AtomicPages::Send(Ticket ticket, Scan scan, Subrequests::Done done) {
  scan.atomic = false;
  scan.wants_proof = true;
  shard_.router.table().Move(ticket, Stage::kReading, shard_.context.now);
  shard_.router.table().ClearDeadline(ticket);
  shard_.subrequests.Send(std::move(scan), shard_.RequestOf(ticket).deadline, std::move(done));
}

void AtomicPages::Try(Ticket ticket, uint32_t number) {
  Send(ticket, ScanOf(ticket),
       [this, ticket, number](Result&& result) { OnTried(ticket, number, std::move(result)); });
}

void AtomicPages::OnTried(Ticket ticket, uint32_t number, Result result) {
  const auto* page = std::get_if<ScanPage>(&result);
  if (page == nullptr || page->is_atomic) {
    if (page != nullptr) ++counts_.accepted;
    return shard_.router.Finish(ticket, std::move(result));
  }
  const bool has_all_replicas = bounds_.HasAllReplicas(shard_.context.topology->partitions());
  if (number < (has_all_replicas ? kTries : kTries + 1)) {
    ++counts_.retries;
    return Try(ticket, number + 1);
  }
  ++counts_.fallbacks;
  AwaitSnapshot(ticket);
}

// A page never joins a snapshot that has begun, because that may be of a moment before its call.
void AtomicPages::AwaitSnapshot(Ticket ticket) {
  shard_.router.table().Move(ticket, Stage::kQueued, shard_.context.now);
  shard_.router.table().RestoreDeadline(ticket);
  const KeyRange& range = ScanOf(ticket).query.range;
  const auto [queue, is_first] = queues_.try_emplace({range.start, range.end});
  queue->second.waiting.push_back(ticket);
  if (is_first) TakeNextSnapshot(queue);
}

// A waiting page that reaches its deadline is answered and removed by the request table.
void AtomicPages::DropExpired(std::vector<Ticket>& pages) const {
  std::erase_if(pages, [this](Ticket ticket) { return shard_.Find(ticket) == nullptr; });
}

void AtomicPages::TakeNextSnapshot(Queues::iterator queue) {
  std::vector<Ticket> pages = std::exchange(queue->second.waiting, {});
  DropExpired(pages);
  if (pages.empty()) {
    queues_.erase(queue);
    return;
  }
  Instant deadline = Instant::min();
  for (const Ticket page : pages) {
    deadline = std::max(deadline, shard_.DeadlineOfErrands(shard_.RequestOf(page)));
  }
  const std::vector<RangeCheck> ranges = {{ScanOf(pages.front()).query.range}};
  auto done = [this, queue, pages](const SnapshotPurpose::Outcome& outcome) {
    OnSnapshot(queue, pages, outcome);
  };
  barrier_.Start(std::make_unique<SnapshotPurpose>(shard_, ranges, /*max_rounds=*/std::nullopt,
                                                   std::move(done)),
                 deadline);
}

void AtomicPages::OnSnapshot(Queues::iterator queue, std::vector<Ticket> pages,
                             const SnapshotPurpose::Outcome& outcome) {
  if (const auto* refusal = std::get_if<Refusal>(&outcome)) {
    for (const Ticket page : pages) shard_.router.Finish(page, *refusal);
    return TakeNextSnapshot(queue);
  }
  const uint64_t id = std::get<uint64_t>(outcome);
  const auto release = [this, queue, id] {
    shard_.cuts.Release(id);
    TakeNextSnapshot(queue);
  };
  DropExpired(pages);
  if (pages.empty()) return release();
  queue->second.unread = pages.size();
  for (const Ticket page : pages) {
    Scan scan = ScanOf(page);
    scan.query.view = RangeSnapshot{id};
    Send(page, std::move(scan), [this, queue, page, release](Result&& result) {
      OnReadFromSnapshot(page, std::move(result));
      if (--queue->second.unread == 0) release();
    });
  }
}

// The client knows nothing of the snapshot, so it learns neither of its use nor of its loss.
void AtomicPages::OnReadFromSnapshot(Ticket ticket, Result result) {
  const auto* refusal = std::get_if<Refusal>(&result);
  if (refusal != nullptr && refusal->reason == Reason::kNotFound) return AwaitSnapshot(ticket);
  if (auto* page = std::get_if<ScanPage>(&result)) page->is_of_snapshot = false;
  shard_.router.Finish(ticket, std::move(result));
}

}  // namespace kvd::node
