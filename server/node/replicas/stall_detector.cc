#include "server/node/replicas/stall_detector.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/sabotage.h"

namespace kvd::node {
namespace {

// A stall of the log that lasts this long is reported.
constexpr Duration kLastingStall = std::chrono::seconds(1);

// More time between two examinations does not count, because the whole process was suspended.
constexpr Duration kLongestStep = std::chrono::seconds(1);

// No client waits longer than this, so it is a stall even if all other disks are as slow.
constexpr Duration kMaxDataDelay = RequestLimits().request_max;

constexpr Duration kDelayRememberedFor = std::chrono::seconds(10);

}  // namespace

void StallDetector::Examine() {
  const Instant now = context_.now;
  const Duration passed = std::min(now - std::exchange(examined_at_, now), kLongestStep);
  Examine(readers_, backlog_.OldestReads(), passed, Stall::kReader);
  Examine(applier_, backlog_.OldestWrites(), passed, Stall::kApplier);
  backlog_.BeginGeneration();
  if (IsLogStalled()) Note(Stall::kLog);
  if (is_reported_ && !IsStalled(now)) {
    is_reported_ = false;
    outbox_.LogOnce({LogLevel::kInfo, "node", "the disk keeps up again", {}});
  }
}

bool StallDetector::IsLogStalled() const {
  const auto oldest = replicas_->OldestWrite();
  return oldest && context_.now - *oldest > options_.log_stalled_after + peers_->LongestDiskDelay();
}

void StallDetector::Examine(Queue& queue, const DiskBacklog::Oldest& oldest, Duration passed,
                            Stall cause) {
  if (std::exchange(queue.oldest, oldest) != oldest || oldest.jobs == 0) {
    if (queue.is_stalled) delay_until_ = Instant::min();  // A stall is no pace for the others.
    queue = {.oldest = oldest};
    return;
  }
  queue.waited = std::min(queue.waited + passed, kMaxDataDelay);
  if (queue.waited >= DataDelay(context_.now)) {
    longest_delay_ = queue.waited;
    delay_until_ = context_.now + kDelayRememberedFor;
  }
  if (IsBroken(Rule::kOnlyLogsStall)) return;
  queue.is_stalled = queue.is_stalled || queue.waited >= AllowedFor(oldest.partition);
  if (!queue.is_stalled) return;
  Note(cause);
  // All shards use the same files, but some may have no work at present.
  outbox_.TellShards(cause);
}

// The quickest other replica of the partition sets the pace, because it would take over.
Duration StallDetector::AllowedFor(PartitionId partition) const {
  std::optional<Duration> quickest;
  for (const raft::ReplicaDescriptor& replica : context_.DesiredReplicas(partition)) {
    if (!peers_->IsReachable(replica.node)) continue;
    quickest = std::min(quickest.value_or(Duration::max()), peers_->DataDelayOf(replica.node));
  }
  const Duration slack = 2 * std::min(quickest.value_or(Duration()), kMaxDataDelay);
  return std::min(options_.data_stalled_after + slack, kMaxDataDelay);
}

void StallDetector::Note(Stall cause) {
  if (!IsStalled(context_.now)) {
    effects_.log.push_back({LogLevel::kError,
                            "node",
                            fmt::format("the disk is stalled, {}: handing over the partitions "
                                        "owned here; check the disk, unless kvd was suspended",
                                        DescribeStall(cause)),
                            {}});
  }
  Prolong(cause);
}

void StallDetector::Prolong(Stall cause) {
  const Instant now = context_.now;
  if (!IsStalled(now)) {
    stalled_since_ = now;
    is_reported_ = false;
  }
  cause_ = cause;
  is_reported_ = is_reported_ || cause != Stall::kLog || now - stalled_since_ >= kLastingStall;
  stalled_until_ = now + options_.pause;
}

std::string_view StallDetector::ReportedCause(Instant now) const {
  return is_reported_ && IsStalled(now) ? DescribeStall(cause_) : std::string_view();
}

}  // namespace kvd::node
