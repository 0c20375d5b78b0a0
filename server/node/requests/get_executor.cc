#include "server/node/requests/get_executor.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/sabotage.h"

namespace kvd::node {

void GetExecutor::Execute(Ticket ticket, Request& request) {
  // A stale get that reaches the owner is served like any other get, so its staleness is zero.
  if (request.is_stale_read()) request.stale_by = Duration::zero();
  Confirm(ticket, request);
}

void GetExecutor::AnswerIfOwner(Ticket ticket, ErrandReply reply) {
  Request& request = *requests_.Find(ticket);
  request.if_owner = std::make_shared<Request::IfOwner>(
      Request::IfOwner{replicas_->Find(request.partition)->term(), EncodeReply(std::move(reply))});
  Confirm(ticket, request);
}

void GetExecutor::Confirm(Ticket ticket, Request& request) {
  requests_.Move(ticket, Stage::kConfirming, context_.now);
  const raft::Replica& replica = *replicas_->Find(request.partition);
  const auto* origin = std::get_if<ForwardOrigin>(&request.origin);
  const auto has_vouched = [&](const raft::ReplicaDescriptor& voter) {
    return origin != nullptr && voter.node == origin->peer &&
           origin->voucher == Voucher{voter.id, replica.term()};
  };
  const std::optional<Index> index = replica.ReadIndexIf(has_vouched);
  index ? OnConfirmed(ticket, request, *index) : roll_calls_.Add(ticket);
}

void GetExecutor::OnRollCall(const RollCalls::Verdict& verdict, Request& request) {
  const raft::Replica* replica = replicas_->Find(request.partition);
  if (request.answered || !replicas_->Owns(request.partition)) {
    return router_.RouteElsewhere(verdict.read, context_.now);
  }
  if (!verdict.is_confirmed) return confirmations_.Add(verdict.read);
  OnConfirmed(verdict.read, request, replica->commit());
}

void GetExecutor::ConfirmReads() {
  if (!MayConfirm()) return;
  for (const Ticket ticket : confirmations_.Begin(context_.now)) {
    const Request* request = requests_.Find(ticket);
    if (request == nullptr) continue;
    if (request->answered) {
      (void)requests_.Take(ticket);
      continue;
    }
    const raft::ReadId id = confirmations_.Await(ticket);
    if (replicas_->Change(request->partition)->raft().Read(id)) continue;
    (void)confirmations_.End(id);
    router_.Wait(ticket, context_.now);
  }
}

void GetExecutor::OnConfirmed(const raft::ConfirmedRead& read) {
  const auto ticket = confirmations_.End(read.id);
  Request* request = ticket ? requests_.Find(*ticket) : nullptr;
  if (request != nullptr) OnConfirmed(*ticket, *request, read.index);
}

void GetExecutor::OnConfirmed(Ticket ticket, Request& request, Index index) {
  const PartitionId partition = request.partition;
  if (const auto errand = std::move(request.if_owner)) {
    const raft::Replica* replica = replicas_->Find(partition);
    const bool is_owner = replica != nullptr && replica->term() == errand->term;
    return router_.Finish(ticket, is_owner ? std::move(errand->result) : EncodeReply(Broken{}));
  }
  if (const auto* count = std::get_if<CountReplicas>(&request.operation)) {
    return Count(ticket, partition, count->index != 0 ? count->index : index);
  }
  if (router_.AppliedOf(partition) >= index) return ReadOrWait(ticket, index);
  confirmed_[partition].emplace(index, ticket);
}

// A committed entry is the same for all owners, so a question may be repeated at the next one.
void GetExecutor::Count(Ticket ticket, PartitionId partition, Index index) {
  if (!replicas_->Owns(partition)) return router_.RouteElsewhere(ticket, context_.now);
  const raft::Replica& replica = *replicas_->Find(partition);
  const auto has_it = [&](const raft::ReplicaDescriptor& voter) {
    const auto progress = replica.ProgressOf(voter.id);
    return progress && progress->active && progress->match >= index;
  };
  router_.Finish(ticket,
                 Written{index, std::ranges::count_if(replica.configuration().voters, has_it)});
}

void GetExecutor::OnReadLost(raft::ReadId read) {
  if (const auto ticket = confirmations_.End(read)) router_.RouteElsewhere(*ticket, context_.now);
}

void GetExecutor::ReadOrWait(Ticket ticket, Index confirmed) {
  if (locks_.empty()) return ReadHere(ticket);
  Request& request = *requests_.Find(ticket);
  if (std::holds_alternative<GetParts>(request.operation)) return ReadHere(ticket);
  const Get& get = std::get<Get>(request.operation);
  const partition::Intent* writer = locks_.Of(request.partition).WriterOf(get.key);
  if (writer == nullptr || writer->vote > confirmed || get.stale ||
      IsBroken(Rule::kGetIgnoresIntent)) {
    return ReadHere(ticket);
  }
  if (!router_.Queue(ticket)) return;
  request.awaited_home = writer->attempt.home;
  std::vector<Ticket>& waiting = locked_[{request.partition, writer->vote}];
  // An intent stays for as long as its home is down, while these gets time out one after another.
  if (waiting.size() == waiting.capacity()) {
    std::erase_if(waiting, [this](Ticket one) { return requests_.Find(one) == nullptr; });
  }
  waiting.push_back(ticket);
}

void GetExecutor::ReadUnlocked(PartitionId partition) {
  const auto& intents = locks_.Of(partition).list().intents;
  auto at = locked_.lower_bound({partition, 0});
  while (at != locked_.end() && at->first.first == partition) {
    if (intents.contains(at->first.second)) {
      ++at;
      continue;
    }
    for (const Ticket ticket : at->second) {
      if (requests_.Find(ticket) != nullptr) ReadHere(ticket);
    }
    at = locked_.erase(at);
  }
}

void GetExecutor::OnOwnershipLost(PartitionId partition) {
  auto at = locked_.lower_bound({partition, 0});
  while (at != locked_.end() && at->first.first == partition) {
    const std::vector<Ticket> waiting = std::move(at->second);
    at = locked_.erase(at);
    for (const Ticket ticket : waiting) router_.RouteElsewhere(ticket, context_.now);
  }
}

void GetExecutor::ReadHere(Ticket ticket) {
  Request& request = *requests_.Find(ticket);
  if (request.owner.value == 0) request.owner = context_.self;
  if (!std::holds_alternative<Get>(request.operation)) return ReadPartsHere(ticket, request);
  const Get& get = std::get<Get>(request.operation);
  request.read_at = expiry_.TimeOf(request.partition);
  request.awaited_home.reset();
  if (!locks_.empty()) {
    const partition::Transactions& open = locks_.Of(request.partition);
    if (const auto* lock = open.LockOn(get.key)) request.awaited_home = lock->attempt.home;
    if (open.WriterOf(get.key) != nullptr) request.stale_by.reset();
  }
  effects_.reads.push_back(
      {ticket, request.partition, get.key, get.omit_value, request.deadline, get.cached});
  requests_.Move(ticket, Stage::kReading, context_.now);
}

void GetExecutor::ReadPartsHere(Ticket ticket, const Request& request) {
  const auto& get = std::get<GetParts>(request.operation);
  effects_.part_reads.push_back(
      {ticket, request.partition, get.key, get.numbers, request.deadline});
  requests_.Move(ticket, Stage::kReading, context_.now);
}

void GetExecutor::OnPartsRead(Ticket ticket, StatusOr<FoundParts> parts) {
  const Request* request = requests_.Find(ticket);
  if (request == nullptr) return;
  if (!parts.ok()) return router_.OnUnread(ticket, request->partition, parts.status());
  router_.Finish(ticket, *std::move(parts));
}

void GetExecutor::OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value) {
  const Request* request = requests_.Find(ticket);
  if (request == nullptr) return;
  if (!value.ok()) return router_.OnUnread(ticket, request->partition, value.status());
  if (!value->has_value()) return router_.Finish(ticket, Absent{});
  storage::StoredValue& found = **value;
  if (found.expires_at != 0) return OnReadExpiring(ticket, std::move(found));
  router_.Finish(ticket, FoundOf(std::move(found)));
}

// Answers a get whose value has an expiry time. Only the timestamps in the log decide whether a key
// has expired. If the clocks have passed the expiry time but the log has not, the owner appends an
// entry with a newer timestamp and reads again. It does so only once, because a value that is still
// found then was written during this call.
//
// Expiry is checked against the log's timestamp from before the read. A later timestamp could come
// from after a write that extended the key's life.
void GetExecutor::OnReadExpiring(Ticket ticket, storage::StoredValue found) {
  Request& request = *requests_.Find(ticket);
  const UnixMillis end = found.expires_at;
  if (storage::HasExpired(end, request.read_at)) return OnReadExpired(ticket, std::move(found));
  const raft::Replica* replica = replicas_->Find(request.partition);
  if (replica == nullptr || request.answered) return router_.RouteElsewhere(ticket, context_.now);
  const UnixMillis now = expiry_.NowForReads(request.partition);
  if (now < end || storage::HasExpired(request.awaited_expiry, request.read_at)) {
    return router_.Finish(ticket, FoundOf(std::move(found), now < end ? end - now : 1));
  }
  request.awaited_expiry = end;
  if (!replicas_->Owns(request.partition) || expiry_.TimeOf(request.partition) >= end) {
    return router_.RouteElsewhere(ticket, context_.now);
  }
  expiry_.CatchUp(request.partition, end);
  router_.Wait(ticket, context_.now);
}

// A locked key does not expire. Whether it did is known when the lock ends.
void GetExecutor::OnReadExpired(Ticket ticket, storage::StoredValue found) {
  const Request& request = *requests_.Find(ticket);
  if (!request.awaited_home || request.answered || IsBroken(Rule::kLockedKeyExpires)) {
    return router_.Finish(ticket, Absent{});
  }
  if (!request.is_stale_read()) return router_.Wait(ticket, context_.now);
  router_.Finish(ticket, FoundOf(std::move(found), /*expires_in_ms=*/1));
}

void GetExecutor::OnApplied(PartitionId partition, Index applied) {
  auto& confirmed = confirmed_[partition];
  while (!confirmed.empty() && confirmed.begin()->first <= applied) {
    const auto [index, ticket] = *confirmed.begin();
    confirmed.erase(confirmed.begin());
    if (requests_.Find(ticket) != nullptr) ReadOrWait(ticket, index);
  }
  if (!locked_.empty()) ReadUnlocked(partition);
}

void GetExecutor::OnReplicaRemoved(PartitionId partition) {
  OnOwnershipLost(partition);
  std::vector<Ticket> readers;
  for (const auto& [index, ticket] : confirmed_[partition]) readers.push_back(ticket);
  confirmed_.erase(partition);
  confirmations_.Remove([&](Ticket ticket) {
    const Request* request = requests_.Find(ticket);
    if (request == nullptr || request->partition != partition) return false;
    readers.push_back(ticket);
    return true;
  });
  for (const Ticket ticket : readers) router_.RouteElsewhere(ticket, context_.now);
}

}  // namespace kvd::node
