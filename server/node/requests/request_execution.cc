// How RequestRouter executes an operation on a partition that is led here, and learns what came of
// it.

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "server/node/requests/refusals.h"
#include "server/node/requests/request_router.h"
#include "server/partition/command.h"

namespace kvd::node {
namespace {

using raft::Replica;

Refusal Refused(Reason reason, PartitionId partition, std::string message,
                std::map<std::string, std::string> metadata = {}) {
  metadata["partition"] = fmt::to_string(partition.value);
  return {.reason = reason, .message = std::move(message), .metadata = std::move(metadata)};
}

Refusal IdReused(PartitionId partition) {
  return Refused(Reason::kRequestIdReused, partition,
                 "the request id was used before, for another operation; not written: every "
                 "operation needs an id of its own",
                 {{"field", "request_id"}});
}

// What an entry did, as the answer to whoever proposed it.
struct ToResult {
  PartitionId partition;
  Index index = 0;  // Of the entry.

  // The entry was no command of ours to begin with.
  Result operator()(const partition::Nothing&) const {
    return Refused(Reason::kInternal, partition, "the entry was empty; not written");
  }
  Result operator()(const partition::Impossible& impossible) const {
    return Refused(Reason::kBadRequest, partition, fmt::format("{}; not written", impossible.why),
                   {{"field", std::string(impossible.field)}});
  }
  Result operator()(const partition::Stale& stale) const {
    return Refused(Reason::kStaleRequest, partition,
                   fmt::format("the client has called everything below request {} done; not "
                               "applied by this call",
                               stale.done_below),
                   {{"done_below", fmt::to_string(stale.done_below)}});
  }
  Result operator()(const partition::Reused&) const { return IdReused(partition); }
  // The floor itself would be a valid base, but it may rise before the client has sent again.
  Result operator()(const partition::BaseTooOld& old) const {
    return Refused(Reason::kBaseTooOld, partition,
                   fmt::format("partition {} has forgotten requests up to index {}; not applied by "
                               "this call: send it with the base that this refusal names",
                               partition.value, old.floor),
                   {{"base", fmt::to_string(index)}});
  }

  // Everything else is what clients are told.
  template <typename Outcome>
  Result operator()(const Outcome& outcome) const {
    return outcome;
  }
};

}  // namespace

void RequestRouter::Execute(Ticket ticket, Instant now) {
  Request& request = *requests_.Find(ticket);
  request.owner = context_.self;
  expiry_.OnRequest();
  if (request.is_write()) return ExecuteWrite(ticket, now);
  if (request.is_scan_part()) return LeaveToScans(ticket);
  if (const auto* asked = std::get_if<Administer>(&request.operation)) {
    if (!system_.term()) return Wait(ticket, now);
    requests_.Move(ticket, Stage::kReading, now);
    return system_.OnAsked(ticket, *asked, now);
  }
  // An owner that has confirmed its leadership reads the latest value.
  if (std::get<Get>(request.operation).stale) request.stale_by = Duration::zero();
  confirmations_.Add(ticket);
  requests_.Move(ticket, Stage::kConfirming, now);
}

void RequestRouter::ExecuteWrite(Ticket ticket, Instant now) {
  Request& request = *requests_.Find(ticket);
  const PartitionId partition = request.partition;
  const std::string& self = context_.card.name;
  // This try is refused, but an earlier one may have been applied.
  const auto refuse = [&](Refusal why) {
    if (request.maybe_applied)
      why = OutcomeUnknown(context_, request, "an owner was lost while it worked on this");
    Finish(ticket, std::move(why));
  };
  if (disk_.LacksRoomFor(request) && routes_.HasSuccessor(partition)) return Wait(ticket, now);
  if (auto refusal = disk_.Refuse(request, now)) return refuse(*std::move(refusal));
  Command& command = std::get<Command>(request.operation);
  if (auto refusal = expiry_.Refuse(partition, command.mutation))
    return refuse(*std::move(refusal));
  command.now = expiry_.Now(partition);
  // This node's own id may have got its base from a wrong clock, before the node was the owner.
  if (request.own_id && !request.maybe_applied) command.id->base = AppliedOf(partition);
  if (command.id && IsIssuedBase(command.id->base)) {
    if (replicas_->Get(partition)->timeline().empty()) return Wait(ticket, now);
    if (auto refusal = RefuseBase(request)) return refuse(*std::move(refusal));
  }
  const bool has_purpose = command.id && context_.topology->Permits(Feature::kRequestPurpose);
  command.purpose.what = has_purpose ? partition::DigestOf(command.mutation) : 0;
  const auto proposed =
      replicas_->Change(partition)->Propose(EncodeForLog(command, partition), now);
  if (const auto* at = std::get_if<Replica::Proposed>(&proposed)) {
    waiters_[partition].writes.emplace(at->index,
                                       Waiters::Proposed{.term = at->term, .ticket = ticket});
    request.entry = at->index;
    return requests_.Move(ticket, Stage::kLog, now);
  }
  if (std::get<Replica::Refused>(proposed) != Replica::Refused::kTooMuchUncommitted) {
    return Wait(ticket, now);
  }
  constexpr auto kRetryAfter = std::chrono::milliseconds(50);
  Refusal refusal = Refused(
      Reason::kOverloaded, partition,
      fmt::format("partition {} has too much that is not committed yet; not written; try again in "
                  "{} ms",
                  partition.value, kRetryAfter.count()),
      {{"node", self}});
  refusal.retry_after = kRetryAfter;
  refuse(std::move(refusal));
}

// See request_base.h.
std::optional<Refusal> RequestRouter::RefuseBase(const Request& request) const {
  const Command& command = std::get<Command>(request.operation);
  if (TimeOfBase(command.id->base, context_.topology->cluster_id) <= command.now) return {};
  return Refused(Reason::kBaseTooOld, request.partition,
                 fmt::format("the base is ahead of the clocks of partition {}; not applied by this "
                             "call: send it with the base that this refusal names",
                             request.partition.value),
                 {{"base", fmt::to_string(AppliedOf(request.partition))}});
}

// The command keeps an issued base, because the next owner has to look it up for itself.
std::string RequestRouter::EncodeForLog(Command& command, PartitionId partition) const {
  if (!command.id || !IsIssuedBase(command.id->base)) return partition::EncodeCommand(command);
  const UnixMillis time = TimeOfBase(command.id->base, context_.topology->cluster_id);
  const LocalReplica& replica = *replicas_->Get(partition);
  const Index index =
      time == 0 ? 0 : std::max(replica.first_index(), replica.timeline().IndexBefore(time));
  const uint64_t issued = std::exchange(command.id->base, index);
  std::string payload = partition::EncodeCommand(command);
  command.id->base = issued;
  return payload;
}

void RequestRouter::ConfirmReads() {
  if (confirmations_.TakeLate(context_.now)) replicas_->AskAllVoters();
  if (!MayConfirm()) return;
  for (const Ticket ticket : confirmations_.Begin(context_.now)) {
    const Request* request = requests_.Find(ticket);
    if (request == nullptr) continue;
    if (request->answered) {
      (void)requests_.Take(ticket);
      continue;
    }
    const raft::ReadId id = confirmations_.Await(ticket);
    if (replicas_->Read(request->partition, id, confirmations_.is_thrifty())) continue;
    (void)confirmations_.End(id);
    Wait(ticket, context_.now);
  }
}

void RequestRouter::OnConfirmed(PartitionId partition, const raft::ConfirmedRead& read) {
  const auto ticket = confirmations_.End(read.id);
  if (!ticket || requests_.Find(*ticket) == nullptr) return;
  Waiters& waiters = waiters_[partition];
  if (waiters.applied >= read.index) return ReadHere(*ticket);
  waiters.confirmed.emplace(read.index, *ticket);
}

void RequestRouter::OnReadLost(raft::ReadId read) {
  if (const auto ticket = confirmations_.End(read)) RouteElsewhere(*ticket, context_.now);
}

void RequestRouter::ReadHere(Ticket ticket) {
  Request& request = *requests_.Find(ticket);
  if (request.owner.value == 0) request.owner = context_.self;
  const Get& get = std::get<Get>(request.operation);
  request.read_at = expiry_.TimeOf(request.partition);
  effects_.reads.push_back({ticket, request.partition, get.key, get.omit_value});
  requests_.Move(ticket, Stage::kReading, context_.now);
}

void RequestRouter::OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value) {
  const Request* request = requests_.Find(ticket);
  if (request == nullptr) return;
  if (!value.ok()) return OnDamaged(ticket, value.status());
  if (!value->has_value()) return Finish(ticket, Absent{});
  storage::StoredValue& found = **value;
  if (found.expires_at != 0) return OnReadExpiring(ticket, std::move(found));
  Finish(ticket, Found{.value = std::move(found.value), .version = found.version});
}

void RequestRouter::OnDamaged(Ticket ticket, const Status& status) {
  Request& request = *requests_.Find(ticket);
  if (!request.answered && routes_.HasSuccessor(request.partition)) {
    request.met_damage = true;
    return Wait(ticket, context_.now);
  }
  Finish(ticket, Refused(Reason::kDataDamaged, request.partition,
                         fmt::format("the disk of {0}: {1}; replace the data of {0}",
                                     context_.card.name, Message(status))));
}

// The clock may delay a read, but never decides it: if the clock has passed the value's end and the
// log has not, the owner has the log catch up, and reads again. It does so once, because a value
// that is found then was written during this call.
//
// Only the time from before the read says that the value has expired. Under a later one, the key
// may have been renewed in between.
void RequestRouter::OnReadExpiring(Ticket ticket, storage::StoredValue found) {
  Request& request = *requests_.Find(ticket);
  const UnixMillis end = found.expires_at;
  if (storage::HasExpired(end, request.read_at)) return Finish(ticket, Absent{});
  const raft::Replica* replica = replicas_->Find(request.partition);
  if (replica == nullptr || request.answered) return RouteElsewhere(ticket, context_.now);
  const UnixMillis now = expiry_.NowForReads(request.partition);
  if (now < end || storage::HasExpired(request.awaited_end, request.read_at)) {
    return Finish(ticket, Found{.value = std::move(found.value),
                                .version = found.version,
                                .expires_at = end,
                                .expires_in_ms = now < end ? end - now : 1});
  }
  request.awaited_end = end;
  if (replica->role() != raft::Role::kLeader || expiry_.TimeOf(request.partition) >= end) {
    return RouteElsewhere(ticket, context_.now);
  }
  expiry_.CatchUp(request.partition, end);
  Wait(ticket, context_.now);
}

void RequestRouter::OnApplied(const partition::Applied& applied, Instant now) {
  const bool has_caught_up = expiry_.OnApplied(applied);
  Waiters& waiters = waiters_[applied.partition];
  for (const partition::Outcome& outcome : applied.outcomes) {
    OnOutcome(applied.partition, outcome, now);
    if (outcome.duplicate) ++counts_.duplicates;
    waiters.applied = outcome.index;
  }
  replicas_->OnApplied(applied.partition, {waiters.applied, applied.time});
  while (!waiters.confirmed.empty() && waiters.confirmed.begin()->first <= waiters.applied) {
    const Ticket ticket = waiters.confirmed.extract(waiters.confirmed.begin()).mapped();
    if (requests_.Find(ticket) != nullptr) ReadHere(ticket);
  }
  if (has_caught_up) RouteWaiting(applied.partition, now);
}

// If another entry is applied at the index of a write, the write is applied nowhere and can be
// tried again. So can writes that were proposed behind it in an older term: the terms of a log
// never fall.
void RequestRouter::OnOutcome(PartitionId partition, const partition::Outcome& outcome,
                              Instant now) {
  Waiters& waiters = waiters_[partition];
  auto& writes = waiters.writes;
  for (auto at = writes.find(outcome.index); at != writes.end(); at = writes.find(outcome.index)) {
    const auto [term, ticket] = writes.extract(at).mapped();
    if (term == outcome.term) {
      AnswerWrite(ticket, partition, outcome);
    } else {
      RouteElsewhere(ticket, now);
    }
  }
  if (outcome.term > waiters.applied_term) TryOlderAgain(partition, outcome.term, now);
}

void RequestRouter::TryOlderAgain(PartitionId partition, Term term, Instant now) {
  Waiters& waiters = waiters_[partition];
  waiters.applied_term = term;
  std::vector<Ticket> lost;
  for (const auto& [index, proposed] : waiters.writes) {
    if (proposed.term < term) lost.push_back(proposed.ticket);
  }
  absl::erase_if(waiters.writes, [term](const auto& each) { return each.second.term < term; });
  for (const Ticket ticket : lost) RouteElsewhere(ticket, now);
}

void RequestRouter::AnswerWrite(Ticket ticket, PartitionId partition,
                                const partition::Outcome& outcome) {
  const Request* request = requests_.Find(ticket);
  if (request == nullptr) return;
  Result result = std::visit(ToResult{partition, outcome.index}, outcome.what);
  if (!Fits(request->operation, result)) {
    result = IdReused(partition);
  }
  if (request->maybe_applied && !IsDecision(*request, result)) {
    result = OutcomeUnknown(context_, *request, "an owner was lost while it worked on this");
  }
  Finish(ticket, std::move(result));
}

void RequestRouter::OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot,
                                Instant now) {
  waiters_[partition].applied = snapshot.index;
  expiry_.OnInstalled(partition);
  GiveUpWrites(partition, snapshot.index, now);
  TryOlderAgain(partition, snapshot.term, now);
}

// A snapshot covers these entries, so this node does not learn whether they were applied.
void RequestRouter::GiveUpWrites(PartitionId partition, Index through, Instant now) {
  auto& writes = waiters_[partition].writes;
  while (!writes.empty() && writes.begin()->first <= through) {
    const Ticket ticket = writes.extract(writes.begin()).mapped().ticket;
    Request* request = requests_.Find(ticket);
    if (request == nullptr) continue;
    if (request->id() != nullptr && !request->answered) {
      request->maybe_applied = true;
      RouteElsewhere(ticket, now);
    } else {
      Finish(ticket, OutcomeUnknown(context_, *request,
                                    "the owner was replaced, and a snapshot took its place"));
    }
  }
}

void RequestRouter::AddPartition(PartitionId partition, Index applied, UnixMillis time) {
  expiry_.AddPartition(partition, time);
  waiters_[partition].applied = applied;
}

// Requests that wait for the replica are served elsewhere.
void RequestRouter::RemovePartition(PartitionId partition, Instant now) {
  expiry_.RemovePartition(partition);
  GiveUpWrites(partition, ~Index{0}, now);
  const auto waiters = waiters_.extract(partition);
  std::vector<Ticket> readers;
  for (const auto& [index, ticket] : waiters.mapped().confirmed) readers.push_back(ticket);
  const auto take = [&](Ticket ticket) {
    const Request* request = requests_.Find(ticket);
    if (request == nullptr || request->partition != partition) return false;
    readers.push_back(ticket);
    return true;
  };
  confirmations_.Remove(take);
  for (const Ticket ticket : readers) RouteElsewhere(ticket, now);
}

Index RequestRouter::AppliedOf(PartitionId partition) const {
  const auto waiters = waiters_.find(partition);
  if (waiters != waiters_.end()) return waiters->second.applied;
  return context_.topology->FirstIndexOf(GroupOf(partition));
}

}  // namespace kvd::node
