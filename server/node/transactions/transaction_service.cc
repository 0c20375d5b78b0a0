#include "server/node/transactions/transaction_service.h"

#include <chrono>
#include <variant>

#include <utility>
#include "common/sabotage.h"
#include "server/node/requests/refusals.h"

namespace kvd::node {

void TransactionService::Execute(Ticket ticket, Request& request) {
  const Errand::Step& step = std::get<Errand>(request.operation).step;
  const auto* question = std::get_if<Ask>(&step);
  const bool answers_early = question != nullptr && IsBroken(Rule::kAnswerBeforeCaughtUp);
  if (!shard_.Reigns(request.partition) && !answers_early) {
    return shard_.router.Wait(ticket, shard_.context.now);
  }
  if (question != nullptr) {
    const bool is_home = question->attempt.home == request.partition;
    return shard_.Reply(ticket, is_home ? coordinator_.Answer(*question) : Pending{});
  }
  if (std::holds_alternative<partition::Prepare>(step))
    return participant_.OnPrepare(ticket, request);
  if (std::holds_alternative<partition::Finish>(step))
    return participant_.OnFinish(ticket, request);
  if (std::holds_alternative<Hold>(step)) return holds_.OnHold(ticket, request);
  if (std::holds_alternative<RangeHold>(step)) return range_holds_.OnHold(ticket, request);
  if (std::holds_alternative<ReadKept>(step)) return kept_reads_.OnReadKept(ticket, request);
  if (std::holds_alternative<Release>(step)) return holds_.OnRelease(ticket, request);
  if (std::holds_alternative<partition::Mark>(step)) return pauses_.OnMark(ticket, request);
  pauses_.OnResume(ticket, request);
}

void TransactionService::OnApplied(const partition::Applied& applied) {
  participant_.OnApplied(applied);
  coordinator_.OnApplied(applied.partition);
  marks_.OnApplied(applied.partition);
  if (!applied.cuts.empty()) pauses_.OnMarkApplied(applied.partition, applied.cuts.back());
}

void TransactionService::OnOwnershipLost(PartitionId partition) {
  for (const Ticket ticket : shard_.locks.Clear(partition)) {
    shard_.router.RouteElsewhere(ticket, shard_.context.now);
  }
  participant_.OnOwnershipLost(partition);
  coordinator_.OnOwnershipLost(partition);
  pauses_.OnOwnershipLost(partition);
  marks_.OnOwnershipLost(partition);
}

void TransactionService::OnReplicaRemoved(PartitionId partition) {
  OnOwnershipLost(partition);
  shard_.locks.OnReplaced(partition, nullptr);
}

void TransactionService::Settle() {
  delay_.Settle();
  for (const auto [kind, ticket] : shard_.locks.TakeTurns()) {
    if (kind == Claim::Kind::kScan) continue;  // ScanExecutor looks at its claims itself.
    const Operation& operation = shard_.RequestOf(ticket).operation;
    if (kind == Claim::Kind::kWrite) {
      std::get<Command>(operation).is_transaction ? coordinator_.OnTurn(ticket)
                                                  : writes_.OnTurn(ticket);
    } else if (kind == Claim::Kind::kPrepare) {
      participant_.OnTurn(ticket);
    } else {
      const bool is_of_keys = std::holds_alternative<Hold>(std::get<Errand>(operation).step);
      is_of_keys ? holds_.OnTurn(ticket) : range_holds_.OnTurn(ticket);
    }
  }
  range_holds_.StartReads();
  for (const Ask& question : shard_.locks.TakeQuestions()) participant_.AskHome(question);
}

void TransactionService::Advance() {
  constexpr Duration kTickEvery = std::chrono::milliseconds(50);
  if (is_idle() || shard_.context.now < tick_at_) return;
  tick_at_ = shard_.context.now + kTickEvery;
  shard_.locks.Tick();
  finisher_.Tick();
  RefuseHopeless();
  RefuseLatecomers();
}

void TransactionService::RefuseLatecomers() {
  for (const auto& [partition, place] : shard_.locks.Latecomers()) {
    const Request& request = shard_.RequestOf(place.second);
    const Claim* claim = shard_.locks.Find(partition, place);
    const bool is_behind_firm = claim != nullptr && claim->is_behind_firm;
    shard_.locks.Remove(partition, place);
    writes_.Refuse(place.second, request,
                   is_behind_firm ? BehindLargeWrite(request) : QueueTooLong(request));
  }
}

// A lock lasts for as long as its home has no majority. Who waits for it would lock further keys.
void TransactionService::RefuseHopeless() {
  const Instant now = shard_.context.now;
  for (const auto& [partition, place] : shard_.locks.WaitingParts()) {
    const Request* request = shard_.Find(place.second);
    if (request == nullptr || !request->awaited_home) continue;
    if (!shard_.routes.LacksMajority(*request->awaited_home, /*may_relay=*/true, now)) continue;
    Refusal refusal = Busy(*request);
    refusal.retry_after = shard_.routes.majority_timeout();
    shard_.locks.Remove(partition, place);
    writes_.Refuse(place.second, *request, std::move(refusal));
  }
}

void TransactionService::AddTo(Counts& counts) const {
  coordinator_.AddTo(counts);
  counts.locks = shard_.locks.Load();
}

}  // namespace kvd::node
