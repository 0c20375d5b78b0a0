#include "server/node/barrier/read_barrier.h"

#include <utility>
#include <variant>

#include "common/check.h"

namespace kvd::node {

std::optional<PartitionId> FindUnavailable(const RoutingTable& routes,
                                           std::span<const PartitionId> partitions, Instant now) {
  for (const PartitionId partition : partitions) {
    if (routes.LacksMajority(partition, /*may_relay=*/true, now)) return partition;
  }
  return std::nullopt;
}

BarrierId ReadBarrier::Start(std::unique_ptr<Purpose> purpose, Instant deadline) {
  KVD_CHECK(!purpose->partitions().empty(), "a barrier locks at least one partition");
  const BarrierId barrier{++last_id_};
  LockAll(barrier, running_.emplace(barrier, Running{std::move(purpose), deadline}).first->second);
  return barrier;
}

void ReadBarrier::StartForClient(Ticket ticket, std::unique_ptr<Purpose> purpose) {
  const Instant now = shard_.context.now;
  Request& request = shard_.RequestOf(ticket);
  request.owner = shard_.context.self;
  if (const auto partition = FindUnavailable(shard_.routes, purpose->partitions(), now)) {
    if (shard_.routes.MayAwaitMajority(request, *partition, now)) {
      return shard_.router.Wait(ticket, now);
    }
    return shard_.router.Finish(ticket, shard_.routes.NoMajority(*partition, /*is_write=*/false));
  }
  if (shard_.router.Queue(ticket)) Start(std::move(purpose), shard_.DeadlineOfErrands(request));
}

void ReadBarrier::LockAll(BarrierId barrier, Running& running) {
  Purpose& purpose = *running.purpose;
  running.is_intact = true;
  purpose.BeginRound(++running.round);
  for (const PartitionId partition : purpose.partitions()) {
    Send(barrier, running, purpose.LockRequest(partition));
  }
}

// The consistent instant lies between the last grant and the first release.
void ReadBarrier::ReleaseAll(BarrierId barrier, Running& running) {
  KVD_CHECK_OP(==, running.in_flight, 0U);
  for (const auto& [partition, grant] : std::exchange(running.unreleased, {})) {
    Send(barrier, running, running.purpose->ReleaseRequest(partition, grant, running.is_intact));
  }
}

void ReadBarrier::Send(BarrierId barrier, Running& running, Errand errand) {
  ++running.in_flight;
  const PartitionId partition = errand.partition;
  shard_.Send(std::move(errand), running.deadline, [this, barrier, partition](ErrandReply&& reply) {
    OnReply(barrier, partition, std::move(reply));
  });
}

void ReadBarrier::OnReply(BarrierId barrier, PartitionId partition, ErrandReply&& reply) {
  const auto found = running_.find(barrier);
  if (found == running_.end()) return;
  Running& running = found->second;
  Purpose& purpose = *running.purpose;
  if (purpose.IsAbandoned()) return Cancel(barrier);
  if (auto* refusal = std::get_if<Refusal>(&reply)) return Fail(barrier, std::move(*refusal));
  if (std::holds_alternative<Broken>(reply)) running.is_intact = false;
  if (auto* granted = std::get_if<LockGranted>(&reply)) {
    if (purpose.NeedsRelease()) running.unreleased.emplace(partition, granted->grant);
    Purpose::Verdict verdict = purpose.OnGranted(partition, std::move(*granted));
    if (verdict.refusal) return Fail(barrier, *std::move(verdict.refusal));
    if (verdict.needs_another_round) running.is_intact = false;
  }
  if (--running.in_flight > 0) return;
  running.unreleased.empty() ? EndRound(barrier, running) : ReleaseAll(barrier, running);
}

void ReadBarrier::EndRound(BarrierId barrier, Running& running) {
  Purpose& purpose = *running.purpose;
  if (running.is_intact) {
    const auto ended = running_.extract(barrier);
    return purpose.OnConsistent();
  }
  const bool is_out_of_rounds = purpose.max_rounds() == running.round;
  if (is_out_of_rounds || running.deadline <= shard_.context.now) {
    return Fail(barrier, purpose.GiveUp(is_out_of_rounds));
  }
  purpose.DiscardRound();
  LockAll(barrier, running);
}

void ReadBarrier::Fail(BarrierId barrier, Refusal refusal) {
  const auto ended = running_.extract(barrier);
  CancelLocks(*ended.mapped().purpose);
  ended.mapped().purpose->OnFailed(std::move(refusal));
}

void ReadBarrier::Cancel(BarrierId barrier) {
  if (const auto ended = running_.extract(barrier)) CancelLocks(*ended.mapped().purpose);
}

void ReadBarrier::CancelLocks(Purpose& purpose) {
  for (const PartitionId partition : purpose.partitions()) {
    shard_.SendAndForget(purpose.CancelRequest(partition));
  }
  purpose.DiscardRound();
}

}  // namespace kvd::node
