#include "server/driver/report.h"

#include <utility>

#include "server/node/core/shard.h"
#include "server/node/node.h"

namespace kvd::driver {
namespace {

struct Addressee {
  uint32_t shards;

  uint32_t operator()(const Durable& durable) const { return node::ShardOf(durable.group, shards); }
  uint32_t operator()(const Stored&) const { return node::kFirstShard; }
  uint32_t operator()(const ReadResult& read) const { return ByNumber(read.ticket.value); }
  uint32_t operator()(const PartsResult& read) const { return ByNumber(read.ticket.value); }
  uint32_t operator()(const ScanResult& scan) const { return ByNumber(scan.ticket.value); }
  uint32_t operator()(const EventsResult& read) const { return ByNumber(read.ticket.value); }
  uint32_t operator()(const ChunkResult& read) const { return ByNumber(read.stream.value); }
  template <typename OfPartition>
  uint32_t operator()(const OfPartition& result) const {
    return node::ShardOf(result.partition, shards);
  }

  [[nodiscard]] uint32_t ByNumber(uint64_t number) const {
    return node::ShardOfNumber(number, shards);
  }
};

struct Delivery {
  node::Node& node;
  Instant now;

  void operator()(Durable& durable) const { node.OnDurable(durable.group, durable.number, now); }
  void operator()(Stored& stored) const {
    if (stored == Stored::kBinding) node.OnBound(now);
    if (stored == Stored::kTopology) node.OnTopologyStored(now);
    if (stored == Stored::kIncarnations) node.OnIncarnationsStored(now);
    if (stored == Stored::kOutvoted) node.OnOutvotedStored(now);
  }
  void operator()(partition::Applied& applied) const { node.OnApplied(applied, now); }
  void operator()(ReadResult& read) const { node.OnRead(read.ticket, std::move(read.value), now); }
  void operator()(PartsResult& read) const {
    node.OnPartsRead(read.ticket, std::move(read.found), now);
  }
  void operator()(ScanResult& scan) const {
    node.OnScanned(scan.ticket, std::move(scan.read), now);
  }
  void operator()(EventsResult& read) const {
    node.OnEventsRead(read.ticket, std::move(read.read), now);
  }
  void operator()(FetchResult& fetch) const {
    node.OnFetched(fetch.partition, fetch.follower, std::move(fetch.entries), now);
  }
  void operator()(ChunkResult& read) const {
    node.OnChunkRead(read.stream, std::move(read.chunk), now);
  }
  void operator()(WriteResult& written) const { node.OnChunkWritten(written, now); }
  void operator()(InstallResult& installed) const {
    node.OnInstalled(installed.partition, installed.snapshot, std::move(installed.keys), now,
                     installed.transactions, installed.history);
  }
  void operator()(SweepResult& sweep) const {
    node.OnSwept(sweep.partition, std::move(sweep.swept), sweep.took, now);
  }
  void operator()(DropResult& dropped) const { node.OnDropped(dropped.partition, now); }
  void operator()(node::CheckResult& checked) const { node.OnChecked(checked, now); }
  void operator()(Flushed& flushed) const { node.OnFlushed(flushed, now); }
};

}  // namespace

uint32_t ShardOf(const Report& report, uint32_t shards) {
  return std::visit(Addressee{shards}, report);
}

void Deliver(Report&& report, node::Node& node, Instant now) {
  std::visit(Delivery{node, now}, report);
}

void DeliverAll(Reports reports, node::Node& node, Instant now) {
  for (size_t i = 0; i < reports.size(); ++i) {
    const Report* later = i + 2 < reports.size() ? &reports[i + 2] : nullptr;
    if (const auto* one = std::get_if<Durable>(later)) node.Announce(PartitionOf(one->group));
    if (const auto* one = std::get_if<partition::Applied>(later)) node.Announce(one->partition);
    Deliver(std::move(reports[i]), node, now);
  }
}

}  // namespace kvd::driver
