#include "server/node/quarantine.h"

#include <algorithm>
#include <utility>

#include "server/node/replicas/replicas.h"

namespace kvd::node {
namespace {

struct IsQuarantined {
  const Replicas& replicas;

  bool operator()(const ScanJob& job) const { return std::ranges::any_of(job.sources, *this); }
  bool operator()(const EventsJob& job) const { return std::ranges::any_of(job.cursors, *this); }

  template <typename OfPartition>
  bool operator()(const OfPartition& read) const {
    const LocalReplica* replica = replicas.Get(read.partition);
    return replica != nullptr && !replica->MayServe();
  }
};

}  // namespace

bool FailQuarantinedReads(Node& node, Effects& effects, Instant now) {
  if (node.replicas() == nullptr) return false;
  const IsQuarantined is_quarantined{*node.replicas()};
  bool has_failed = false;
  const auto fail = [&](auto& jobs, auto id, auto report) {
    for (auto& job : std::exchange(jobs, {})) {
      if (is_quarantined(job)) {
        has_failed = true;
        (node.*report)(job.*id, MakeStatus(StatusCode::kDataLoss, "damage has halted its replica"),
                       now);
      } else {
        jobs.push_back(std::move(job));
      }
    }
  };
  fail(effects.reads, &ReadJob::ticket, &Node::OnRead);
  fail(effects.part_reads, &PartsJob::ticket, &Node::OnPartsRead);
  fail(effects.scans, &ScanJob::ticket, &Node::OnScanned);
  fail(effects.event_reads, &EventsJob::ticket, &Node::OnEventsRead);
  fail(effects.chunk_reads, &ChunkRead::stream, &Node::OnChunkRead);
  return has_failed;
}

}  // namespace kvd::node
