#include "server/node/requests/request_router.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <utility>
#include <variant>

#include <array>
#include "server/node/cluster/access_fence.h"
#include "server/node/cluster/standby_fence.h"
#include "server/node/core/validation.h"
#include "server/node/requests/refusals.h"
#include "server/node/requests/request_base.h"

namespace kvd::node {
namespace {

bool MayBeTriedAgain(const Request& request, Reason reason) {
  // A scan requests many parts at once, which can overload a link. Retry only the refused part,
  // because repeating the whole scan would overload the link again. Polls are many too.
  if (reason == Reason::kOverloaded) return request.is_scan_part() || request.is_poll();
  return reason == Reason::kNotOwner || reason == Reason::kNodeDraining ||
         reason == Reason::kNodeJoining || reason == Reason::kNoMajority;
}

// Notes that `request.owner` has refused to read a kept state. Returns false if the reason is not
// that it lacks the state, or if it is a relay, which has made a search of its own.
bool NoteInSearch(Request& request, const Refusal& refusal) {
  const Reason reason = refusal.reason;
  const bool is_lost = reason == Reason::kNotFound || reason == Reason::kDataDamaged;
  const bool may_be_elsewhere = reason != Reason::kOverloaded && MayBeTriedAgain(request, reason);
  if (request.relayed || !(is_lost || may_be_elsewhere)) return false;
  if (!request.search) request.search = std::make_shared<KeeperSearch>();
  KeeperSearch& search = *request.search;
  search.asked.push_back(request.owner);
  search.is_reported_lost = search.is_reported_lost || is_lost;
  search.is_one_behind = search.is_one_behind || reason == Reason::kNoMajority;
  if (reason == Reason::kDataDamaged) search.damage = refusal;
  return true;
}

// Whether the refusal is one that the owner has given for good.
bool IsFinal(const Refusal& refusal) {
  return std::ranges::any_of(std::array{+kClocksApart, kHeldSnapshots, kBusy, kParticipant},
                             [&](const char* mark) { return refusal.metadata.contains(mark); });
}

// A transaction within one partition is a batch, unless it checks ranges.
void DemoteToBatch(Operation& operation, const topology::Topology& topology, PartitionId first) {
  auto* command = std::get_if<Command>(&operation);
  if (command == nullptr || !command->is_transaction || !command->ranges.empty()) return;
  command->is_transaction =
      std::ranges::any_of(command->mutation.writes, [&](const KeyWrite& write) {
        return topology.key_placement().PartitionOf(write.key) != first;
      });
}

bool IsStepOfCommit(const Operation& operation) {
  if (const auto* command = std::get_if<Command>(&operation)) return command->is_transaction;
  const auto* errand = std::get_if<Errand>(&operation);
  return errand != nullptr && (std::holds_alternative<partition::Prepare>(errand->step) ||
                               std::holds_alternative<partition::Finish>(errand->step));
}

// The Redis port sets no timeouts, and its many keys may have to come from the disk. Large values
// may have to cross a slow link several times. A write that cannot make progress does not use up
// that time: it is refused without a majority, and see WriteExecutor::OnOwnershipLost().
Duration DefaultBudget(const Operation& operation, const RequestLimits& limits) {
  constexpr size_t kKeysPerBudget = 2 * kMaxItems;
  constexpr size_t kBytesPerBudget = 128U << 10U;
  size_t bytes = 0;
  for (const KeyWrite& write : WritesOf(operation)) bytes += write.value.size();
  const size_t budgets = 1 + CountItems(operation) / kKeysPerBudget + bytes / kBytesPerBudget;
  return limits.request_default * static_cast<int64_t>(budgets);
}

// During a pause of this node the caller may have given up, and written newer values at another.
// The Redis port knows that, and asks again if its client still waits.
bool MayBeAbandoned(const Request& request, const Context& context) {
  return !request.has_own_timeout && request.is_write() &&
         request.accepted - request.waited + Context::kPause <= context.woke_at;
}

}  // namespace

void RequestRouter::OnCall(CallId call, Operation operation, std::optional<Duration> budget,
                           Instant now, Duration waited) {
  const RequestLimits& limits = admission_.limits();
  const Duration allowed =
      std::min(budget ? *budget : DefaultBudget(operation, limits), limits.request_max);
  // The refusal must arrive before the caller gives up: a caller that hears nothing has to assume
  // that its write may be applied.
  const Duration margin = std::min<Duration>(allowed / 10, std::chrono::milliseconds(20));
  Request request{.origin = call,
                  .operation = {},
                  .bytes = SizeOf(operation),
                  .budget = allowed,
                  .waited = waited,
                  .accepted = now,
                  .deadline = now + allowed - margin};
  request.has_own_timeout = budget.has_value();
  if (request.deadline <= now) return answers_.Give(request, TooLate(context_));
  if (auto refusal =
          admission_.Refuse(operation, requests_.bytes() + context_.other_shards.request_bytes)) {
    return answers_.Give(request, *std::move(refusal));
  }
  request.partition = context_.PartitionFor(operation);
  if (!context_.shard.Holds(request.partition)) return answers_.Give(request, TooEarly(context_));
  // The base of a request id is a time or a log index. For a key with a {tag}, clients mark an
  // index by setting its highest bit. Nodes use the plain index, so remove the mark.
  auto* command = std::get_if<Command>(&operation);
  if (command != nullptr && command->id) {
    Index& base = command->id->base;
    if (!IsIssuedBase(base)) {
      base = context_.topology->key_placement().IndexFromBase(KeyOf(operation), base);
    }
  }
  DemoteToBatch(operation, *context_.topology, request.partition);
  request.operation = std::move(operation);
  Accept(std::move(request), now);
}

void RequestRouter::OnForward(NodeId peer, Forward forward, Instant now) {
  // Polls wait for long, and must not take the memory of other requests.
  const bool is_poll = std::holds_alternative<WatchPoll>(forward.operation);
  Request request{.origin = ForwardOrigin{peer, forward.id, forward.relay, forward.voucher},
                  .operation = {},
                  .partition = forward.partition,
                  .bytes = is_poll ? 0 : SizeOf(forward.operation),
                  .budget = forward.remaining,
                  .accepted = now,
                  .deadline = now + std::min(forward.remaining, admission_.limits().request_max)};
  if (request.deadline <= now) return answers_.Give(request, TooLate(context_));
  if (auto refusal = admission_.Refuse(peer, forward,
                                       requests_.bytes() + context_.other_shards.request_bytes)) {
    return answers_.Give(request, *std::move(refusal));
  }
  // Check the replica id only if the sender named one and did not ask this node to relay.
  const bool is_for_any = forward.replica == ReplicaId{} || forward.relay;
  if (!is_for_any && !replicas_->Holds(GroupOf(forward.partition), forward.replica)) {
    return answers_.Give(request, routes_.NotOwner(forward.partition));
  }
  // The peer sends the write again if its client still waits; see MayBeAbandoned().
  if (std::holds_alternative<Command>(forward.operation) &&
      peers_->MayPredateSilence(peer, forward.seen, now)) {
    return answers_.Give(request, routes_.NotOwner(forward.partition));
  }
  DemoteToBatch(forward.operation, *context_.topology, request.partition);
  request.operation = std::move(forward.operation);
  Accept(std::move(request), now);
}

void RequestRouter::Accept(Request&& request, Instant now) {
  if (!IsStepOfCommit(request.operation)) NoteOtherRequest();
  Route(requests_.Add(std::move(request)), now);
}

void RequestRouter::Route(Ticket ticket, Instant now) {
  Request& request = *requests_.Find(ticket);
  if (MayBeAbandoned(request, context_)) {
    return Finish(ticket, request.maybe_applied
                              ? OutcomeUnknown(context_, request, "the node was paused meanwhile")
                              : TooLate(context_));
  }
  const auto* command = std::get_if<Command>(&request.operation);
  const bool may_be_fenced =
      command != nullptr &&
      (command->access_revision != 0 || MayConcernStandbys(*command, *context_.topology));
  if (may_be_fenced && !PassesFence(ticket, request)) return;
  const bool is_transaction = command != nullptr && command->is_transaction;
  Executor& executor = is_transaction ? *coordinator_ : *executors_[request.operation.index()];
  // An attempt may still commit after its owner has lost the partition, so all need one id.
  if (is_transaction && !command->id) AssignId(ticket, request);
  if (request.is_gathered()) return executor.Execute(ticket, request);
  if (request.reads_kept_state()) return RouteToKeeper(ticket, request, now);
  const LocalReplica* replica = replicas_->Get(request.partition);
  if (replica != nullptr && replica->Owns()) {
    request.owner = context_.self;
    return executor.Execute(ticket, request);
  }
  if (request.is_system()) return Finish(ticket, routes_.NotOwner(request.partition));
  if (replica != nullptr && !replica->MayServe() && IsInCharge(request.partition)) {
    return OnUnread(ticket, request.partition,
                    MakeStatus(StatusCode::kDataLoss, "damage has halted its replica"));
  }
  if (request.is_stale_read() && request.awaited_expiry == 0 &&
      routes_.ServesStaleReads(request.partition)) {
    const auto as_of = replicas_->Get(request.partition)->applied_as_of();
    request.stale_by = as_of ? std::optional(now - *as_of) : std::nullopt;
    return executor.ExecuteStale(ticket, request);
  }
  if (request.is_forward() && !request.is_relay()) {
    if (!request.maybe_applied) return Finish(ticket, routes_.NotOwner(request.partition));
    return Finish(ticket, OutcomeUnknown(context_, request,
                                         "the owner lost its replica while it worked on this"));
  }
  const auto way = routes_.FindWay(request);
  if (!way) return Wait(ticket, now);
  SendForward(ticket, *way, now);
}

// An owner that has heard of a newer topology waits for it, because it may revoke the client or
// bar the copy.
bool RequestRouter::PassesFence(Ticket ticket, const Request& request) {
  if (request.is_system()) return true;
  if (IsFenced(std::get<Command>(request.operation).access_revision, *context_.topology)) {
    Finish(ticket, request.maybe_applied
                       ? OutcomeUnknown(context_, request, "the access rules changed meanwhile")
                       : AccessChanged());
    return false;
  }
  if (context_.AwaitsTopology() && replicas_->Owns(request.partition)) {
    Wait(ticket, context_.now);
    return false;
  }
  auto refusal = RefuseForStandbys(std::get<Command>(request.operation), *context_.topology);
  if (!refusal) return true;
  if (request.maybe_applied) {
    refusal = OutcomeUnknown(context_, request, "a standby began or was promoted meanwhile");
  }
  Finish(ticket, *std::move(refusal));
  return false;
}

// Any node that has the state may serve the request, so all of them are asked in turn. Only an
// owner reports a snapshot as lost. Other nodes answer NOT_OWNER, which keeps a node that is cut
// off from the keepers from giving up. Without the state, the executor makes that report.
void RequestRouter::RouteToKeeper(Ticket ticket, Request& request, Instant now) {
  const PartitionId partition = request.partition;
  Executor& executor = *executors_[request.operation.index()];
  if (!request.met_damage && cuts_.FindFor(std::get<ScanPart>(request.operation), partition)) {
    return executor.Execute(ticket, request);
  }
  const bool is_behind = IsBehindMark(request);
  const bool owns = replicas_->Owns(partition);
  if (request.is_forward() && !request.is_relay()) {
    if (is_behind) return Finish(ticket, routes_.NoMajority(partition, /*is_write=*/false));
    if (owns || request.cut() != nullptr) return executor.Execute(ticket, request);
    return Finish(ticket, routes_.NotOwner(partition));
  }
  KeeperSearch search = request.search ? *request.search : KeeperSearch();
  if (const auto way = routes_.FindKeeper(partition, search.asked)) {
    return SendForward(ticket, *way, now);
  }
  request.search.reset();
  const bool is_sure_owner =
      owns && !is_behind && !routes_.LacksMajority(partition, /*may_relay=*/false, now);
  if (!search.is_reported_lost && !is_sure_owner) {
    const auto way = routes_.FindWay(request);
    return way && way->relay ? SendForward(ticket, *way, now) : Wait(ticket, now);
  }
  // A follower may be about to apply the mark. But one that stays behind must not hide the loss.
  const bool may_wait = now - request.accepted < request.budget / 2;
  if ((is_behind || search.is_one_behind) && may_wait) return Wait(ticket, now);
  if (search.damage) return Finish(ticket, *std::move(search.damage));
  executor.Execute(ticket, request);
}

// A token names only committed marks, so an owner that reigns has applied all of them.
bool RequestRouter::IsBehindMark(const Request& request) const {
  const auto mark = std::get<ScanPart>(request.operation).MarkOf(request.partition);
  const LocalReplica* replica = replicas_->Get(request.partition);
  return mark && replica != nullptr && replica->MayServe() && !replica->Reigns() &&
         replica->applied() < *mark;
}

void RequestRouter::RouteAll(const std::vector<Ticket>& tickets, Instant now) {
  for (const Ticket ticket : tickets) {
    if (requests_.Find(ticket) != nullptr) Route(ticket, now);
  }
}

void RequestRouter::RouteElsewhere(Ticket ticket, Instant now) {
  Request* request = requests_.Find(ticket);
  if (request == nullptr) return;
  if (request->answered) {
    (void)requests_.Take(ticket);
    return;
  }
  request->awaited_home.reset();
  requests_.Move(ticket, Stage::kWaiting, now);
  Route(ticket, now);
}

bool RequestRouter::Queue(Ticket ticket) {
  const Request* request = requests_.Find(ticket);
  if (request == nullptr || request->answered) {
    (void)requests_.Take(ticket);
    return false;
  }
  requests_.Move(ticket, Stage::kQueued, context_.now);
  requests_.Hurry(ticket, replicas_->longest_round_trip(), context_.now);
  return true;
}

void RequestRouter::Wait(Ticket ticket, Instant now) {
  const Request& request = *requests_.Find(ticket);
  if (request.is_system()) return Finish(ticket, routes_.NotOwner(request.partition));
  if (routes_.IsHopeless(request, now)) {
    return Finish(ticket, routes_.NoMajority(request.partition, request.would_write()));
  }
  requests_.Move(ticket, Stage::kWaiting, now);
  retry_at_ = std::min(retry_at_, now + retry_every_);
}

// The base of a request id that this node makes up: a point in the log before the first attempt. It
// is the applied index, or a time if no local replica has recently heard from the leader.
uint64_t RequestRouter::OwnBase(PartitionId partition) const {
  const uint64_t issued =
      replicas_->IsInTouch(partition, context_.now) ? 0 : IssueBase(context_, clocks_);
  return issued != 0 ? issued : AppliedOf(partition);
}

void RequestRouter::AssignId(Ticket ticket, Request& request) {
  std::get<Command>(request.operation).id = RequestId{
      .client = client_id_,
      .sequence = requests_.UseOwnId(ticket),
      .done_below = requests_.DoneBelow(),
      .base = OwnBase(request.partition),
  };
  request.own_id = true;
}

void RequestRouter::SendForward(Ticket ticket, const RoutingTable::Way& way, Instant now) {
  Request& request = *requests_.Find(ticket);
  auto* command = std::get_if<Command>(&request.operation);
  if (command != nullptr && !command->id) AssignId(ticket, request);
  if (request.own_id) command->id->done_below = requests_.DoneBelow();
  request.owner = way.to.node;
  request.relayed = way.relay;
  request.tries += 1;
  ++counts_.forwards;
  requests_.Move(ticket, Stage::kForwarded, now);
  outbox_.FrameTo(way.to.node)
      .forwards.push_back({.id = ticket.value,
                           .remaining = request.deadline - now,
                           .partition = request.partition,
                           .replica = way.to.id,
                           .operation = request.operation,
                           .relay = way.relay,
                           .voucher = VoucherFor(request),
                           .seen = command != nullptr ? peers_->LatestStampOf(way.to.node) : 0});
}

Voucher RequestRouter::VoucherFor(const Request& request) const {
  const bool reads = request.is_errand() || std::holds_alternative<Get>(request.operation) ||
                     std::holds_alternative<GetParts>(request.operation) ||
                     std::holds_alternative<CountReplicas>(request.operation);
  const raft::Replica* replica = reads ? replicas_->Find(request.partition) : nullptr;
  return replica != nullptr ? Voucher{replica->self().id, replica->term()} : Voucher();
}

void RequestRouter::OnForwardReply(NodeId peer, ForwardReply reply, Instant now) {
  // Accept a reply only from the peer to which the request is currently forwarded. Any other reply
  // is late, or answers a request from before this node restarted.
  const Ticket ticket{reply.id};
  Request* request = requests_.Find(ticket);
  if (request == nullptr || request->stage != Stage::kForwarded || request->owner != peer) return;
  routes_.OnReply(request->partition, peer, reply);
  if (TryAgain(ticket, reply, now)) return;
  request->stale_by = reply.stale_by;
  if (request->relayed && reply.owner) {
    request->owner = reply.owner->node;
    request->relayed = reply.owner->node != peer;
  }
  if (!Fits(request->operation, reply.result)) {
    return Finish(ticket, DoesNotFit(context_, *request, peer));
  }
  if (request->maybe_applied && !IsDecision(*request, reply.result)) {
    return Finish(ticket,
                  OutcomeUnknown(context_, *request, "an owner was lost while it worked on this"));
  }
  Finish(ticket, std::move(reply.result));
}

bool RequestRouter::TryAgain(Ticket ticket, const ForwardReply& reply, Instant now) {
  const auto* refusal = std::get_if<Refusal>(&reply.result);
  if (refusal == nullptr) return false;
  Request& request = *requests_.Find(ticket);
  if (request.reads_kept_state() && NoteInSearch(request, *refusal)) {
    RouteElsewhere(ticket, now);
    return true;
  }
  if (refusal->reason == Reason::kOutcomeUnknown && request.id() != nullptr) {
    request.maybe_applied = true;  // The request id makes a retry safe.
  } else if (refusal->reason == Reason::kBaseTooOld && request.own_id && !request.maybe_applied) {
    // No attempt was applied, so it is safe to resend with the newer base that the refusal names.
    const auto base = refusal->metadata.find("base");
    if (base == refusal->metadata.end()) return false;
    std::get<Command>(request.operation).id->base =
        std::strtoull(base->second.c_str(), nullptr, 10);
  } else if (!MayBeTriedAgain(request, refusal->reason) || IsFinal(*refusal)) {
    return false;
  }
  const NodeId before = request.owner;
  requests_.Move(ticket, Stage::kWaiting, now);
  const auto next = routes_.FindWay(request);
  if (next && next->to.node != before && !routes_.IsHopeless(request, now) &&
      !MayBeAbandoned(request, context_)) {
    SendForward(ticket, *next, now);
  } else {
    Wait(ticket, now);
  }
  return true;
}

void RequestRouter::OnNotSent(const std::vector<uint64_t>& forward_ids, Instant now) {
  for (const uint64_t id : forward_ids) {
    const Ticket ticket{id};
    const Request* request = requests_.Find(ticket);
    if (request == nullptr || request->stage != Stage::kForwarded) continue;
    Wait(ticket, now);
  }
}

void RequestRouter::OnPeerLost(NodeId peer, Instant now) {
  for (const Ticket ticket : requests_.ForwardedTo(peer)) {
    Request& request = *requests_.Find(ticket);
    request.maybe_applied = request.maybe_applied || request.is_write();
    RouteElsewhere(ticket, now);
  }
}

void RequestRouter::OnSubrequest(Subrequest subrequest) {
  Request request{.origin = subrequest.origin,
                  .operation = std::move(subrequest.operation),
                  .partition = subrequest.partition,
                  .budget = subrequest.deadline - context_.now,
                  .accepted = context_.now,
                  .deadline = subrequest.deadline};
  if (context_.topology == nullptr) return answers_.Give(request, TooEarly(context_));
  // A node that is stopping still finishes its transactions, and still leads the system group.
  if (!request.is_errand() && !request.is_system()) {
    // The sender has reserved the memory already.
    if (auto refusal = admission_.Refuse(request.operation, /*in_flight=*/0)) {
      return answers_.Give(request, *std::move(refusal));
    }
  }
  Accept(std::move(request), context_.now);
}

// Whether the local replica leads, or is the only one.
bool RequestRouter::IsInCharge(PartitionId partition) const {
  const raft::Replica* replica = replicas_->Find(partition);
  if (replica == nullptr) return false;
  if (replica->leader()) return replica->role() == raft::Role::kLeader;
  return context_.DesiredNodes(partition) == std::vector{context_.self};
}

void RequestRouter::OnUnread(Ticket ticket, PartitionId partition, const Status& status) {
  if (status.code() == StatusCode::kAborted) return RouteElsewhere(ticket, context_.now);
  damage_.Note(partition, status);
  Request& request = *requests_.Find(ticket);
  const bool another_may_serve =
      request.reads_kept_state() ? !request.is_forward() && !std::exchange(request.met_damage, true)
                                 : !IsInCharge(partition) || routes_.HasSuccessor(partition);
  if (another_may_serve && !request.answered) return Wait(ticket, context_.now);
  const std::string what = fmt::format("{} cannot read partition {}: {}", context_.card.name,
                                       partition.value, Message(status));
  if (request.maybe_applied) return Finish(ticket, OutcomeUnknown(context_, request, what));
  Finish(ticket, RefusalOf(Reason::kDataDamaged, partition,
                           fmt::format("{}; not {}; see kvctl status", what,
                                       request.would_write() ? "written" : "read")));
}

// Calls the executors in reverse order, so that writes are rerouted before reads.
void RequestRouter::OnReplicaRemoved(PartitionId partition) {
  coordinator_->OnReplicaRemoved(partition);
  for (auto executor = executors_.rbegin(); executor != executors_.rend(); ++executor) {
    (*executor)->OnReplicaRemoved(partition);
  }
}

Index RequestRouter::AppliedOf(PartitionId partition) const {
  const LocalReplica* replica = replicas_->Get(partition);
  if (replica != nullptr) return replica->applied();
  return context_.topology->FirstIndexOf(GroupOf(partition));
}

void RequestRouter::RouteWaiting(PartitionId partition, Instant now) {
  RouteAll(requests_.WaitingFor(partition), now);
}

void RequestRouter::RouteWaiting(Instant now) {
  RouteAll(requests_.Waiting(), now);
}

void RequestRouter::Expire(Instant now) {
  for (auto due = requests_.Expire(now); !due.empty(); due = requests_.Expire(now)) {
    for (const Request& request : due) answers_.Give(request, GaveUp(context_, routes_, request));
  }
}

void RequestRouter::Finish(Ticket ticket, Result result) {
  const auto request = requests_.Take(ticket);
  if (!request) return;
  if (request->owner == context_.self && !request->is_poll() && !request->is_gathered()) {
    expiry_.OnServed(request->accepted - request->waited);
  }
  answers_.Give(*request, std::move(result));
}

void RequestRouter::Advance(Instant now) {
  Expire(now);
  answers_.Advance(now);
}

void RequestRouter::Retry(Instant now) {
  if (now < retry_at_) return;
  retry_at_ = Instant::max();
  RouteWaiting(now);
}

Instant RequestRouter::NextWakeAt() const {
  return std::min(requests_.NextDeadline(), retry_at_);
}

}  // namespace kvd::node
