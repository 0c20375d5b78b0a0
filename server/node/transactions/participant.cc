#include "server/node/transactions/participant.h"

#include <fmt/format.h>

#include <chrono>
#include <variant>
#include <vector>

#include "common/bytes.h"
#include "common/check.h"
#include "server/node/requests/refusals.h"

namespace kvd::node {
namespace {

// `outcome`: of a Prepare or a Finish.
ErrandReply ReplyTo(const partition::Outcome& outcome) {
  if (const auto* prepared = std::get_if<Prepared>(&outcome.what)) return *prepared;
  if (const auto* mismatch = std::get_if<Mismatch>(&outcome.what)) return *mismatch;
  if (const auto* impossible = std::get_if<Impossible>(&outcome.what)) return *impossible;
  return Finished{};
}

}  // namespace

void Participant::OnPrepare(Ticket ticket, Request& request) {
  shard_.CheckReigns(request.partition);
  const Errand& errand = std::get<Errand>(request.operation);
  const auto& prepare = std::get<partition::Prepare>(errand.step);
  if (const auto* intent = shard_.locks.Of(errand.partition).IntentOf(prepare.attempt)) {
    return shard_.Reply(ticket, Prepared{intent->vote});
  }
  if (!writes_.Admits(ticket, request, errand.items)) return;
  if (auto refusal = RefuseMore(errand)) return shard_.Reply(ticket, *std::move(refusal));
  request.age = prepare.age;
  Enqueue(ticket, /*blocked_by=*/0);
}

std::optional<Refusal> Participant::RefuseMore(const Errand& errand) const {
  const partition::Transactions& open = shard_.locks.Of(errand.partition);
  size_t intents = open.counts().intents + 1;
  uint64_t bytes = open.intent_bytes();
  for (const KeyWrite& item : errand.items.writes) bytes += item.bytes();
  for (const auto& [place, claim] : shard_.locks.QueueOf(errand.partition)) {
    if (claim.kind != Claim::Kind::kPrepare) continue;
    ++intents;
    bytes += claim.bytes;
  }
  if (intents <= kMaxIntents && bytes <= kMaxIntentBytes) return std::nullopt;
  Refusal refusal = RefusalOf(
      Reason::kOverloaded, errand.partition,
      fmt::format("partition {} has too many open transactions: the limit is {} of together {}; "
                  "not written; try again in 50 ms",
                  errand.partition.value, kMaxIntents, FormatBytes(kMaxIntentBytes)));
  refusal.retry_after = std::chrono::milliseconds(50);
  return refusal;
}

void Participant::Enqueue(Ticket ticket, Index blocked_by) {
  if (!shard_.router.Queue(ticket)) return;
  const Errand& errand = std::get<Errand>(shard_.RequestOf(ticket).operation);
  Claim claim = Claim::Of(Claim::Kind::kPrepare, errand.items.writes);
  claim.attempt = std::get<partition::Prepare>(errand.step).attempt;
  claim.blocked_by = blocked_by;
  shard_.locks.Enqueue(errand.partition, ticket, std::move(claim));
}

void Participant::OnTurn(Ticket ticket) {
  const Errand& errand = std::get<Errand>(shard_.RequestOf(ticket).operation);
  Propose(ticket, std::get<partition::Prepare>(errand.step), errand.items);
}

// Without an intent there is nothing to log. An owner that has been deposed may not know of the
// vote yet, and must not say that it is finished.
void Participant::OnFinish(Ticket ticket, const Request& request) {
  shard_.CheckReigns(request.partition);
  const PartitionId partition = request.partition;
  const auto finish = std::get<partition::Finish>(std::get<Errand>(request.operation).step);
  if (shard_.router.AppliedOf(partition) < finish.vote) {
    return shard_.router.Wait(ticket, shard_.context.now);
  }
  const bool is_proposed = Withdraw(partition, finish.attempt);
  const partition::Intent* intent = shard_.locks.Of(partition).IntentOf(finish.attempt);
  if (intent == nullptr && !is_proposed) return shard_.Reply(ticket, Finished{});
  const bool writes = intent != nullptr && intent->vote == finish.vote;
  if (writes && delay_.TryDelay(ticket, partition, *intent)) return;
  if (writes) shard_.locks.EndReservation(partition, intent->age);
  const bool is_logged = Propose(ticket, finish, writes ? intent->Names() : partition::Mutation());
  if (is_logged && intent != nullptr) shard_.locks.OnFinishProposed(partition, intent->vote);
}

bool Participant::Withdraw(PartitionId partition, const Attempt& attempt) {
  bool is_proposed = false;
  std::vector<LockTable::Place> waiting;
  for (const auto& [place, claim] : shard_.locks.QueueOf(partition)) {
    if (claim.kind != Claim::Kind::kPrepare || claim.attempt != attempt) continue;
    if (claim.state == Claim::State::kWaiting) waiting.push_back(place);
    is_proposed = is_proposed || claim.state == Claim::State::kProposed;
  }
  for (const LockTable::Place& place : waiting) {
    shard_.locks.Remove(partition, place);
    if (const Request* request = shard_.Find(place.second)) {
      shard_.Reply(place.second, Busy(*request));
    }
  }
  return is_proposed;
}

bool Participant::Propose(Ticket ticket, partition::Phase phase, partition::Mutation mutation) {
  const Request& request = shard_.RequestOf(ticket);
  const PartitionId partition = request.partition;
  const Index index = shard_.Propose(partition, std::move(phase), std::move(mutation));
  if (index == 0) {
    shard_.locks.Remove(partition, {request.age, ticket});
    shard_.router.Wait(ticket, shard_.context.now);
    return false;
  }
  const bool is_new = proposed_.emplace(std::pair(partition, index), ticket).second;
  KVD_CHECK(is_new, fmt::format("entry {} is proposed once in a term", index));
  shard_.router.table().Move(ticket, Stage::kLog, shard_.context.now);
  return true;
}

void Participant::OnApplied(const partition::Applied& applied) {
  if (proposed_.empty() || !shard_.Reigns(applied.partition)) return;
  for (const partition::Outcome& outcome : applied.outcomes) {
    if (const auto own = proposed_.extract({applied.partition, outcome.index})) {
      OnOutcome(own.mapped(), outcome);
    }
  }
}

void Participant::OnOutcome(Ticket ticket, const partition::Outcome& outcome) {
  const Request& request = shard_.RequestOf(ticket);
  shard_.locks.Remove(request.partition, {request.age, ticket});
  if (const auto* blocked = std::get_if<partition::Blocked>(&outcome.what)) {
    return Enqueue(ticket, blocked->vote);
  }
  shard_.Reply(ticket, ReplyTo(outcome));
}

// Errands may be repeated, so they need not wait to learn what became of their entries.
void Participant::OnOwnershipLost(PartitionId partition) {
  std::vector<Ticket> unsettled;
  auto at = proposed_.lower_bound({partition, 0});
  while (at != proposed_.end() && at->first.first == partition) {
    unsettled.push_back(at->second);
    at = proposed_.erase(at);
  }
  for (const Ticket ticket : unsettled) shard_.router.RouteElsewhere(ticket, shard_.context.now);
}

void Participant::AskHome(const Ask& question) {
  shard_.Send({question.attempt.home, question}, shard_.BackgroundDeadline(),
              [this, question](const ErrandReply& reply) {
                const auto* status = std::get_if<TxnStatus>(&reply);
                if (status == nullptr || std::holds_alternative<Pending>(*status))
                  return;  // It is asked again.
                partition::Finish finish{question.attempt};
                if (const auto* committed = std::get_if<Committed>(status))
                  finish.vote = committed->prepare_index;
                shard_.SendAndForget({question.from, finish});
              });
}

}  // namespace kvd::node
