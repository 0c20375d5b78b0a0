#include "server/node/scan/scan_gatherer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/check.h"
#include "common/features.h"
#include "common/key_placement.h"
#include "server/node/core/shard.h"
#include "server/node/requests/refusals.h"
#include "server/node/scan/scan_shares.h"

namespace kvd::node {
namespace {

constexpr size_t kMaxPartsInFlight = 128;  // Limit on unanswered ScanParts per scan and shard.

// Parts are with their key.
std::optional<PartitionId> OnlyPartitionOf(const ScanQuery& query, const KeyPlacement& placement) {
  if (query.parts() != nullptr) return placement.PartitionOf(query.range.start);
  return node::OnlyPartitionOf(query.range, placement);
}

void AddStamp(const Scan& scan, const topology::Topology& cluster, ScanPage& page) {
  RangeCheck check{.range = scan.query.range.Before(page.next, scan.query.direction),
                   .cluster = ClusterHash(cluster.cluster_id),
                   .compares_values = cluster.Permits(Feature::kValueStamps)};
  for (ScanEntry& entry : page.entries) {
    AddToDigest(entry, check.compares_values,
                check.expected[cluster.key_placement().PartitionOf(entry.key)]);
    if (scan.wants_only_keys) entry = {.key = std::move(entry.key)};
  }
  page.stamp = EncodeStamp(check);
}

// A page of one partition or of a snapshot is one state without any proof.
bool NeedsBounds(const Scan& scan) {
  return scan.wants_proof && !scan.partition && scan.query.is_of_latest() &&
         !scan.query.range.empty();
}

void PrepareForClient(Scan scan, const topology::Topology& cluster, ScanPage& page) {
  if (scan.wants_stamp) AddStamp(scan, cluster, page);
  if (scan.query.want == ScanWant::kHeads) {
    for (ScanEntry& entry : page.entries) entry.value_hash.reset();  // Only stamps need it.
  }
  page.is_of_snapshot = std::holds_alternative<RangeSnapshot>(scan.query.view);
  page.is_atomic = NeedsBounds(scan) ? page.is_atomic : scan.wants_proof;
  page.direction = scan.query.direction;
  if (!scan.query.lists_keys()) PinIndex(scan.query.view, page.index);
  if (!page.next.empty()) page.next = ScanToken(scan, page.next);
  if (scan.query.parts() != nullptr) page.next = PartsToken(scan, page);
  if (scan.query.want == ScanWant::kCount && !scan.keeps_listed_keys) {
    page.count += std::exchange(page.entries, {}).size();
  }
}

uint64_t MemoryOfScan(const Scan& scan) {
  return uint64_t{2} * scan.query.max_bytes;
}

}  // namespace

void ScanGatherer::Execute(Ticket ticket, Request& request) {
  request.owner = context_.self;
  waiting_.push_back(ticket);
  has_new_scans_ = true;
  router_.table().Move(ticket, Stage::kReading, context_.now);
}

void ScanGatherer::Settle() {
  for (ScanResult& result : rounds_.TakeResults()) OnResult(std::move(result));
  if (std::exchange(has_new_scans_, false)) StartWaiting();
}

// Most ranges end long before the default limit, and such pages should fill a round like others.
uint64_t ScanGatherer::LikelyEntriesOf(const Scan& scan) const {
  const uint64_t least =
      std::clamp(EntriesOf(scan) / 10, kLeastGatheredEntries, kMaxGatheredEntries / 16);
  return std::clamp(recent_entries_, least, EntriesOf(scan));
}

// Scans share half of the memory for requests, to leave space for gets and puts. A shard may always
// run one, so that it waits for no other shard.
void ScanGatherer::StartWaiting() {
  const uint64_t headroom = admission_.limits().max_inflight_bytes / 2;
  const uint64_t other_bytes = context_.other_shards.scan_bytes;
  const uint64_t max_bytes = context_.ShareOf(headroom, &ShardUsage::scan_bytes);
  const uint64_t max_entries = context_.ShareOf(kMaxGatheredEntries, &ShardUsage::scan_entries);
  RequestTable& requests = router_.table();
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const Ticket ticket = waiting_.front();
    const Request& request = *requests.Find(ticket);
    if (request.answered) {
      (void)requests.Take(ticket);
      continue;
    }
    const Scan& scan = std::get<Scan>(request.operation);
    const uint64_t bytes = std::min(MemoryOfScan(scan), max_bytes);
    const size_t always = context_.shard.is_first() ? kMaxRunning : 1;
    if (accepted_.scans >= always && accepted_.entries + LikelyEntriesOf(scan) > max_entries)
      return;
    if (accepted_.scans > 0 && other_bytes + accepted_.bytes + bytes > headroom) return;
    requests.Reserve(ticket, bytes);
    // The requests to the owners time out instead, and their error names the late partition.
    requests.ClearDeadline(ticket);
    Start({ticket, scan, request.deadline});
  }
}

void ScanGatherer::Start(ScanOrder order) {
  const ScanQuery& query = order.scan.query;
  const auto* snapshot = std::get_if<RangeSnapshot>(&query.view);
  if (const auto* cut = std::get_if<BackupCut>(&query.view)) cuts_.OnCutRead(cut->id);
  if (snapshot != nullptr) cuts_.OnSnapshotRead(snapshot->id);
  const auto only = OnlyPartitionOf(query, context_.topology->key_placement());
  if (!order.scan.partition) order.scan.partition = only;
  // The snapshot of a tag has no other partition.
  const bool is_elsewhere = snapshot != nullptr && only && only != order.scan.partition;
  if (is_elsewhere && !query.lists_keys()) {
    // This partition never has a key of the range, but a backup needs its log index.
    order.scan.query.view = HeldSnapshot{snapshot->index};
    order.scan.marks.clear();
  } else if (query.range.empty() || is_elsewhere) {
    ScanPage page;
    if (query.lists_keys()) PrepareForClient(order.scan, *context_.topology, page);
    return router_.Finish(order.ticket, std::move(page));
  }
  Gathering& gathering = Begin(std::move(order));
  const Scan& scan = gathering.order.scan;
  gathering.entries = LikelyEntriesOf(scan);
  accepted_ = {accepted_.scans + 1, accepted_.bytes + MemoryOfScan(scan),
               accepted_.entries + gathering.entries};
  if (!rounds_.Offer(gathering.order)) return AskOwners(gathering);
  ++gathering.in_flight;
}

void ScanGatherer::OnOrder(ScanOrder order) {
  if (context_.topology == nullptr) return End(order.ticket, TooEarly(context_));
  Gathering& gathering = Begin(std::move(order));
  gathering.unasked = GroupByServer(gathering.order.scan);
  GoOn(gathering);
}

ScanGatherer::Gathering& ScanGatherer::Begin(ScanOrder order) {
  const Ticket ticket = order.ticket;
  partition::PageBuilder page(order.scan.query);
  return running_.emplace(ticket, Gathering{std::move(order), std::move(page)}).first->second;
}

void ScanGatherer::AskOwners(Gathering& gathering) {
  KVD_CHECK(context_.shard.count > 0, "a node has a shard");
  if (NeedsBounds(gathering.order.scan)) {
    gathering.order.bounds = bounds_.OfAll(context_.topology->partitions());
  }
  const std::optional<PartitionId> only = gathering.order.scan.partition;
  for (uint32_t shard = 0; shard < context_.shard.count; ++shard) {
    if (shard == context_.shard.index) continue;
    if (only && ShardOf(*only, context_.shard.count) != shard) continue;
    effects_.shard_mail.SendTo(shard, gathering.order);
    ++gathering.in_flight;
  }
  gathering.unasked = GroupByServer(gathering.order.scan);
  GoOn(gathering);
}

bool ScanGatherer::IsAcceptedHere(Ticket scan) const {
  return ShardOfNumber(scan.value, context_.shard.count) == context_.shard.index;
}

std::vector<std::vector<PartitionId>> ScanGatherer::GroupByServer(const Scan& scan) const {
  const Shard& shard = context_.shard;
  std::vector<std::vector<PartitionId>> groups;
  if (scan.partition) {
    if (shard.Holds(*scan.partition)) groups.push_back({*scan.partition});
    return groups;
  }
  const auto* snapshot = std::get_if<RangeSnapshot>(&scan.query.view);
  std::map<RoutingTable::Server, std::vector<PartitionId>> by_server;
  for (uint32_t p = shard.index; p < context_.topology->partitions(); p += shard.count) {
    const PartitionId partition{p};
    const auto mark = scan.marks.empty() ? std::nullopt : std::optional(scan.marks[p]);
    const bool is_here = snapshot != nullptr && cuts_.FindOfSnapshot(snapshot->id, partition, mark);
    by_server[is_here ? RoutingTable::Server(context_.self, shard.index)
                      : routes_.GuessServer(partition, scan.stale)]
        .push_back(partition);
  }
  for (auto& [server, partitions] : by_server) groups.push_back(std::move(partitions));
  return groups;
}

void ScanGatherer::OnResult(ScanResult result, std::span<const PartitionId> asked) {
  const auto found = running_.find(result.ticket);
  if (found == running_.end()) return;  // The scan has already failed.
  Gathering& gathering = found->second;
  if (auto* page = std::get_if<ScanPage>(&result.result)) {
    // The answer omits partitions that its node could not serve. Each is retried in a request of
    // its own, which is routed to its owner. Later pages then know that owner too.
    for (const PartitionId partition : asked) {
      if (!std::ranges::binary_search(page->partitions, partition))
        gathering.unasked.push_back({partition});
    }
    for (size_t i = 0; i < page->applied.size(); ++i) {
      gathering.applied.push_back({.partition = page->partitions[i], .index = page->applied[i]});
    }
    gathering.applied.insert(gathering.applied.end(), result.applied.begin(), result.applied.end());
    gathering.is_atomic = gathering.is_atomic && page->is_atomic;
    if (!page->bounds.empty()) gathering.order.bounds = std::move(page->bounds);  // Of a round.
    gathering.page.Merge(std::move(*page));
    --gathering.in_flight;
    GoOn(gathering);
  } else if (std::holds_alternative<Absent>(result.result)) {
    --gathering.in_flight;
    AskOwners(gathering);
  } else {
    End(result.ticket, std::move(result.result));
  }
  StartWaiting();
}

void ScanGatherer::GoOn(Gathering& gathering) {
  const auto& [ticket, scan, deadline, bounds] = gathering.order;
  while (!gathering.unasked.empty() && gathering.in_flight < kMaxPartsInFlight) {
    ScanPart part{scan.query, scan.stale, std::move(gathering.unasked.back())};
    gathering.unasked.pop_back();
    if (!scan.partition) {
      part.query =
          ShareOfQuery(scan.query, part.partitions.size(), context_.topology->partitions());
    }
    if (!bounds.empty()) {
      for (const PartitionId partition : part.partitions)
        part.bounds.push_back(bounds[partition.value]);
    }
    if (!scan.marks.empty()) {
      for (const PartitionId partition : part.partitions)
        part.marks.push_back(scan.marks[partition.value]);
    }
    ++gathering.in_flight;
    auto done = [this, of = ticket, asked = part.partitions](Result&& page) {
      OnResult({of, std::move(page)}, asked);
    };
    subrequests_.Send(std::move(part), deadline, std::move(done));
  }
  if (gathering.in_flight > 0) return;
  ScanPage page = std::move(gathering.page).Build();
  page.is_atomic = gathering.is_atomic;
  if (scan.wants_bounds) page.bounds = bounds;
  bounds_.Learn(gathering.applied);
  recent_entries_ = std::max<uint64_t>(page.entries.size() + page.count, recent_entries_ * 7 / 8);
  if (IsAcceptedHere(ticket)) PrepareForClient(scan, *context_.topology, page);
  End(ticket, std::move(page));
}

void ScanGatherer::End(Ticket ticket, Result result) {
  const auto ended = running_.extract(ticket);
  if (IsAcceptedHere(ticket)) {
    const Scan& scan = ended.mapped().order.scan;
    accepted_ = {accepted_.scans - 1, accepted_.bytes - MemoryOfScan(scan),
                 accepted_.entries - ended.mapped().entries};
    return router_.Finish(ticket, std::move(result));
  }
  const uint32_t shard = ShardOfNumber(ticket.value, context_.shard.count);
  ScanResult told{ticket, std::move(result)};
  if (ended) told.applied = std::move(ended.mapped().applied);
  effects_.shard_mail.SendTo(shard, std::move(told));
}

}  // namespace kvd::node
