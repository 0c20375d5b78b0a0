#include "server/node/requests/write_executor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/hash.h"
#include "server/node/cluster/standby_fence.h"
#include "server/node/requests/refusals.h"
#include "server/node/requests/request_base.h"
#include "server/partition/command.h"
#include "server/partition/edit.h"

namespace kvd::node {
namespace {

constexpr std::string_view kOwnerLost = "an owner was lost while it worked on this";

// A write of this size may take long to replicate, and gets more time if it has no timeout.
constexpr size_t kLargeWriteBytes = 128U << 10U;

Refusal IdReused(PartitionId partition) {
  return RefusalOf(Reason::kRequestIdReused, partition,
                   "the request id was used before, for another operation; not written: every "
                   "operation needs an id of its own",
                   {{"field", "request_id"}});
}

// The applier reads each of these parts, even to remove it, because it keeps count of their bytes.
std::vector<partition::PartChange> ChangesOfStoredParts(const KeyWrite& write) {
  if (write.action != KeyWrite::Action::kEdit) return {};
  auto edit = partition::DecodeEdit(write.value);
  if (!edit || edit->base != partition::Edit::Base::kKey) return {};
  return std::move(edit->parts);
}

uint32_t DigestWithRanges(const Command& command) {
  uint32_t digest = partition::DigestOf(command.mutation);
  for (const RangeCheck& check : command.ranges)
    digest = static_cast<uint32_t>(Hash64(EncodeStamp(check)) + uint64_t{31} * digest) | 1U;
  return digest;
}

bool IsRepetitionOf(const Command& command, const Request& earlier) {
  const RequestId* id = earlier.id();
  if (id == nullptr) return false;
  const Command& first = std::get<Command>(earlier.operation);
  return id->client == command.id->client && id->sequence == command.id->sequence &&
         id->base == command.id->base && first.purpose == command.purpose && !first.is_transaction;
}

struct ToResult {
  PartitionId partition;
  Index index = 0;

  Result operator()(const partition::Nothing&) const {
    return RefusalOf(Reason::kInternal, partition, "the entry was empty; not written");
  }
  Result operator()(const partition::Blocked&) const { return (*this)(partition::Nothing{}); }
  Result operator()(const partition::Prepared&) const { return (*this)(partition::Nothing{}); }
  Result operator()(const partition::Impossible& impossible) const {
    return RefusalOf(impossible, partition);
  }
  Result operator()(const partition::Stale& stale) const {
    return RefusalOf(Reason::kStaleRequest, partition,
                     fmt::format("the client has called everything below request {} done; not "
                                 "applied by this call",
                                 stale.done_below),
                     {{"done_below", fmt::to_string(stale.done_below)}});
  }
  Result operator()(const partition::Reused&) const { return IdReused(partition); }
  // The refusal gives the client a new RequestId::base to retry with. It is the index of this entry
  // rather than `old.floor`, because the floor may rise again before the retry arrives.
  Result operator()(const partition::BaseTooOld& old) const {
    return RefusalOf(
        Reason::kBaseTooOld, partition,
        fmt::format("partition {} has forgotten requests up to index {}; not applied by "
                    "this call: send it with the base that this refusal names",
                    partition.value, old.floor),
        {{"base", fmt::to_string(index)}});
  }

  template <typename Outcome>
  Result operator()(const Outcome& outcome) const {
    return outcome;
  }
};

}  // namespace

void WriteExecutor::Execute(Ticket ticket, Request& request) {
  Command& command = std::get<Command>(request.operation);
  if (!Admits(ticket, request, command.mutation)) return;
  if (!locks_.empty() && locks_.IsInTheWay(request.partition, command.mutation.writes)) {
    return AwaitLock(ticket, /*vote=*/0);
  }
  if (Stamp(ticket, request) && !JoinEarlierAttempt(ticket, request)) {
    Propose(ticket, request, command);
  }
}

// Clients repeat a write that takes long. A second entry for a large one would double the load of
// the slow link that delays the first, so the repetition waits for the outcome of that entry.
bool WriteExecutor::JoinEarlierAttempt(Ticket ticket, Request& request) {
  const Command& command = std::get<Command>(request.operation);
  if (!command.id || request.bytes < kLargeWriteBytes) return false;
  const Term term = replicas_->Find(request.partition)->term();
  auto& writes = pending_[request.partition].writes;
  const auto earlier = std::ranges::find_if(writes, [&](const auto& each) {
    const Request* other = router_.table().Find(each.second.ticket);
    return each.second.term == term && other != nullptr && IsRepetitionOf(command, *other);
  });
  if (earlier == writes.end()) return false;
  request.entry = earlier->first;
  writes.emplace(request.entry, Pending::Proposed{term, ticket});
  router_.table().Move(ticket, Stage::kLog, context_.now);
  return true;
}

void WriteExecutor::AwaitLock(Ticket ticket, Index vote) {
  if (!router_.Queue(ticket)) return;
  const Request& request = *router_.table().Find(ticket);
  if (!replicas_->Owns(request.partition)) {
    return router_.RouteElsewhere(ticket, context_.now);
  }
  Claim claim = Claim::Of(Claim::Kind::kWrite, WritesOf(request.operation));
  claim.blocked_by = vote;
  locks_.Enqueue(request.partition, ticket, std::move(claim));
}

void WriteExecutor::OnTurn(Ticket ticket) {
  Request& request = *router_.table().Find(ticket);
  Command& command = std::get<Command>(request.operation);
  locks_.Remove(request.partition, {request.age, ticket});
  if (Admits(ticket, request, command.mutation) && Stamp(ticket, request)) {
    Propose(ticket, request, command);
  }
}

Index WriteExecutor::Decide(Ticket ticket, partition::Decide decide, partition::Mutation items) {
  Request& request = *router_.table().Find(ticket);
  if (!Stamp(ticket, request)) return 0;
  const Command& asked = std::get<Command>(request.operation);
  locks_.BreakReservation(request.partition, asked.reservation);
  Command entry{.id = asked.id,
                .mutation = std::move(items),
                .purpose = asked.purpose,
                .now = asked.now,
                .phase = std::move(decide)};
  return Propose(ticket, request, entry);
}

bool WriteExecutor::Admits(Ticket ticket, const Request& request,
                           const partition::Mutation& mutation) {
  if (disk_.LacksSpaceFor(request) && routes_.HasSuccessor(request.partition)) {
    router_.Wait(ticket, context_.now);
  } else if (auto no_space = disk_.Refuse(request, context_.now)) {
    Refuse(ticket, request, *std::move(no_space));
  } else if (auto no_time = expiry_.Refuse(request.partition, mutation)) {
    Refuse(ticket, request, *std::move(no_time));
  } else if (NextProbe(mutation.writes, request.probed) < mutation.writes.size()) {
    Probe(ticket, request);
  } else {
    return true;
  }
  return false;
}

bool WriteExecutor::NeedsProbe(const KeyWrite& write) const {
  if (router_.damage().is_found()) return true;
  if (write.action != KeyWrite::Action::kEdit) return false;
  if (context_.topology->AssuredReplication() > 1) return false;
  return std::ranges::any_of(ChangesOfStoredParts(write), [](const partition::PartChange& change) {
    return change.kind == partition::PartChange::Kind::kRemove;
  });
}

size_t WriteExecutor::NextProbe(std::span<const KeyWrite> writes, size_t from) const {
  while (from < writes.size() && !NeedsProbe(writes[from])) ++from;
  return std::min(from, writes.size());
}

void WriteExecutor::Probe(Ticket ticket, const Request& request) {
  const std::span<const KeyWrite> writes = WritesOf(request.operation);
  const KeyWrite& write = writes[NextProbe(writes, request.probed)];
  PartsJob job{ticket, request.partition, write.key, {}, request.deadline, /*is_probe=*/true};
  for (const partition::PartChange& change : ChangesOfStoredParts(write)) {
    job.numbers.push_back(change.number);
  }
  effects_.part_reads.push_back(std::move(job));
  router_.table().Move(ticket, Stage::kReading, context_.now);
}

bool WriteExecutor::OnProbed(Ticket ticket, const Status& status) {
  Request* request = router_.table().Find(ticket);
  if (request == nullptr || !request->would_write()) return false;
  if (status.ok()) {
    const size_t probed = NextProbe(WritesOf(request->operation), request->probed);
    request->probed = static_cast<uint16_t>(probed + 1);
    router_.RouteElsewhere(ticket, context_.now);
  } else {
    router_.OnUnread(ticket, request->partition, status);
  }
  return true;
}

bool WriteExecutor::IsUnhindered(const Request& request,
                                 const partition::Mutation& mutation) const {
  const Age& reservation = std::get<Command>(request.operation).reservation;
  return NextProbe(mutation.writes, 0) == mutation.writes.size() &&
         !locks_.IsInTheWay(request.partition, mutation.writes, reservation) &&
         !disk_.Refuse(request, context_.now) && !expiry_.Refuse(request.partition, mutation);
}

// Gives the request's command its time, base and purpose. False: the request is refused or waits.
bool WriteExecutor::Stamp(Ticket ticket, Request& request) {
  const PartitionId partition = request.partition;
  Command& command = std::get<Command>(request.operation);
  // The request may have waited for a lock or for votes since it was routed.
  if (MayConcernStandbys(command, *context_.topology) && !router_.PassesFence(ticket, request)) {
    return false;
  }
  command.now = expiry_.Now(partition);
  // If this node generated the request id and no attempt can have been applied, set RequestId::base
  // to the current applied index. The previous base may have come from a wrong clock.
  if (request.own_id && !request.maybe_applied) command.id->base = router_.AppliedOf(partition);
  if (command.id && IsIssuedBase(command.id->base)) {
    if (replicas_->Get(partition)->timeline().empty()) {
      router_.Wait(ticket, context_.now);
      return false;
    }
    if (auto refusal = RefuseBase(request)) {
      Refuse(ticket, request, *std::move(refusal));
      return false;
    }
  }
  command.purpose.what = command.id ? DigestWithRanges(command) : 0;
  return true;
}

// Returns the index of the entry, or 0 if the request was refused or waits.
Index WriteExecutor::Propose(Ticket ticket, Request& request, Command& entry) {
  using raft::Replica;
  const PartitionId partition = request.partition;
  const auto proposed =
      replicas_->Change(partition)->Propose(EncodeForLog(entry, partition), context_.now);
  if (const auto* at = std::get_if<Replica::Proposed>(&proposed)) {
    pending_[partition].writes.emplace(at->index, Pending::Proposed{at->term, ticket});
    request.entry = at->index;
    router_.table().Move(ticket, Stage::kLog, context_.now);
    return at->index;
  }
  if (std::get<Replica::Refused>(proposed) != Replica::Refused::kTooMuchUncommitted) {
    router_.Wait(ticket, context_.now);
    return 0;
  }
  constexpr auto kRetryAfter = std::chrono::milliseconds(50);
  Refusal refusal = RefusalOf(
      Reason::kOverloaded, partition,
      fmt::format("partition {} has too much that is not committed yet; not written; try again in "
                  "{} ms",
                  partition.value, kRetryAfter.count()),
      {{"node", context_.card.name}});
  refusal.retry_after = kRetryAfter;
  Refuse(ticket, request, std::move(refusal));
  return 0;
}

void WriteExecutor::Refuse(Ticket ticket, const Request& request, Refusal why) {
  if (request.maybe_applied) why = OutcomeUnknown(context_, request, kOwnerLost);
  router_.Finish(ticket, std::move(why));
}

std::optional<Refusal> WriteExecutor::RefuseBase(const Request& request) const {
  const uint64_t base = std::get<Command>(request.operation).id->base;
  // Without a timeline the partition cannot judge the base yet, and Stamp() waits for one.
  if (!IsIssuedBase(base) || replicas_->Get(request.partition)->timeline().empty() ||
      TimeOfBase(base, context_.topology->cluster_id) <= expiry_.Now(request.partition)) {
    return std::nullopt;
  }
  return RefusalOf(
      Reason::kBaseTooOld, request.partition,
      fmt::format("the base is ahead of the clocks of partition {}; not applied by this "
                  "call: send it with the base that this refusal names",
                  request.partition.value),
      {{"base", fmt::to_string(router_.AppliedOf(request.partition))}});
}

// Encodes `command`. If the base of its request id is a time, the log entry gets a log index in its
// place. `command` itself keeps the time, because it may be retried at another owner.
std::string WriteExecutor::EncodeForLog(Command& command, PartitionId partition) const {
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

void WriteExecutor::OnOwnershipLost(PartitionId partition, Duration timeout) {
  const auto pending = pending_.find(partition);
  if (pending == pending_.end()) return;
  RequestTable& table = router_.table();
  const Instant deadline = context_.now + timeout;
  for (const auto& [index, proposed] : pending->second.writes) {
    Request* request = table.Find(proposed.ticket);
    if (request == nullptr || request->deadline <= deadline) continue;
    // A forward does not say who chose its timeout. Its sender tries again if it has time left.
    const bool is_large_forward = request->is_forward() && request->bytes >= kLargeWriteBytes;
    if (request->has_own_timeout && !is_large_forward) continue;
    table.ClearDeadline(proposed.ticket);
    request->deadline = deadline;
    request->budget = deadline - request->accepted;
    table.RestoreDeadline(proposed.ticket);
  }
}

void WriteExecutor::OnApplied(const partition::Applied& applied) {
  Pending& pending = pending_[applied.partition];
  for (const partition::Outcome& outcome : applied.outcomes) {
    OnOutcome(applied.partition, pending, outcome);
    if (outcome.duplicate) ++duplicates_;
  }
}

// Answers the write that was proposed at the outcome's index. If an entry of another term was
// applied there, the write was overwritten and can safely be retried. The same holds for all
// pending writes of terms older than the outcome's, because terms never decrease along a log.
void WriteExecutor::OnOutcome(PartitionId partition, Pending& pending,
                              const partition::Outcome& outcome) {
  auto& writes = pending.writes;
  for (auto at = writes.find(outcome.index); at != writes.end(); at = writes.find(outcome.index)) {
    const auto [term, ticket] = writes.extract(at).mapped();
    if (term == outcome.term) {
      Answer(ticket, partition, outcome);
    } else {
      router_.RouteElsewhere(ticket, context_.now);
    }
  }
  if (outcome.term > pending.applied_term) RetryOlderTerms(pending, outcome.term);
}

void WriteExecutor::RetryOlderTerms(Pending& pending, Term term) {
  pending.applied_term = term;
  std::vector<Ticket> lost;
  for (const auto& [index, proposed] : pending.writes) {
    if (proposed.term < term) lost.push_back(proposed.ticket);
  }
  absl::erase_if(pending.writes, [term](const auto& each) { return each.second.term < term; });
  for (const Ticket ticket : lost) router_.RouteElsewhere(ticket, context_.now);
}

void WriteExecutor::Answer(Ticket ticket, PartitionId partition,
                           const partition::Outcome& outcome) {
  const Request* request = router_.table().Find(ticket);
  if (request == nullptr) return;
  if (const auto* blocked = std::get_if<partition::Blocked>(&outcome.what)) {
    const bool begins_anew = std::get<Command>(request->operation).is_transaction;
    return begins_anew ? router_.RouteElsewhere(ticket, context_.now)
                       : AwaitLock(ticket, blocked->vote);
  }
  const Age& reservation = std::get<Command>(request->operation).reservation;
  if (reservation.stamp != 0 && !std::holds_alternative<Mismatch>(outcome.what)) {
    locks_.EndReservation(partition, reservation);
  }
  Result result = std::visit(ToResult{partition, outcome.index}, outcome.what);
  if (!Fits(request->operation, result)) result = IdReused(partition);
  if (request->maybe_applied && !IsDecision(*request, result)) {
    result = OutcomeUnknown(context_, *request, kOwnerLost);
  }
  router_.Finish(ticket, std::move(result));
}

void WriteExecutor::OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot) {
  GiveUp(pending_[partition], snapshot.index);
  RetryOlderTerms(pending_[partition], snapshot.term);
}

void WriteExecutor::OnReplicaRemoved(PartitionId partition) {
  GiveUp(pending_[partition], ~Index{0});
  pending_.erase(partition);
}

// Retries or fails the writes up to `through`, whose outcome this node will never learn.
void WriteExecutor::GiveUp(Pending& pending, Index through) {
  auto& writes = pending.writes;
  while (!writes.empty() && writes.begin()->first <= through) {
    const Ticket ticket = writes.extract(writes.begin()).mapped().ticket;
    Request* request = router_.table().Find(ticket);
    if (request == nullptr) continue;
    if (request->id() != nullptr && !request->answered) {
      request->maybe_applied = true;
      router_.RouteElsewhere(ticket, context_.now);
    } else {
      router_.Finish(ticket, OutcomeUnknown(context_, *request,
                                            "the owner lost its replica while it worked on this"));
    }
  }
}

}  // namespace kvd::node
