#include "server/node/requests/get_executor.h"

#include <utility>
#include <vector>

namespace kvd::node {

void GetExecutor::Execute(Ticket ticket, Request& request) {
  // A stale get that reaches the owner is served like any other get, so its staleness is zero.
  if (std::get<Get>(request.operation).stale) request.stale_by = Duration::zero();
  confirmations_.Add(ticket);
  requests_.Move(ticket, Stage::kConfirming, context_.now);
}

void GetExecutor::ConfirmReads() {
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
    router_.Wait(ticket, context_.now);
  }
}

void GetExecutor::OnConfirmed(PartitionId partition, const raft::ConfirmedRead& read) {
  const auto ticket = confirmations_.End(read.id);
  if (!ticket || requests_.Find(*ticket) == nullptr) return;
  if (router_.AppliedOf(partition) >= read.index) return ReadHere(*ticket);
  confirmed_[partition].emplace(read.index, *ticket);
}

void GetExecutor::OnReadLost(raft::ReadId read) {
  if (const auto ticket = confirmations_.End(read)) router_.RouteElsewhere(*ticket, context_.now);
}

void GetExecutor::ReadHere(Ticket ticket) {
  Request& request = *requests_.Find(ticket);
  if (request.owner.value == 0) request.owner = context_.self;
  const Get& get = std::get<Get>(request.operation);
  request.read_at = expiry_.TimeOf(request.partition);
  effects_.reads.push_back({ticket, request.partition, get.key, get.omit_value});
  requests_.Move(ticket, Stage::kReading, context_.now);
}

void GetExecutor::OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value) {
  const Request* request = requests_.Find(ticket);
  if (request == nullptr) return;
  if (!value.ok()) return router_.OnDamaged(ticket, value.status());
  if (!value->has_value()) return router_.Finish(ticket, Absent{});
  storage::StoredValue& found = **value;
  if (found.expires_at != 0) return OnReadExpiring(ticket, std::move(found));
  router_.Finish(ticket, Found{.value = std::move(found.value), .version = found.version});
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
  if (storage::HasExpired(end, request.read_at)) return router_.Finish(ticket, Absent{});
  const raft::Replica* replica = replicas_->Find(request.partition);
  if (replica == nullptr || request.answered) return router_.RouteElsewhere(ticket, context_.now);
  const UnixMillis now = expiry_.NowForReads(request.partition);
  if (now < end || storage::HasExpired(request.awaited_expiry, request.read_at)) {
    return router_.Finish(ticket, Found{.value = std::move(found.value),
                                        .version = found.version,
                                        .expires_at = end,
                                        .expires_in_ms = now < end ? end - now : 1});
  }
  request.awaited_expiry = end;
  if (replica->role() != raft::Role::kLeader || expiry_.TimeOf(request.partition) >= end) {
    return router_.RouteElsewhere(ticket, context_.now);
  }
  expiry_.CatchUp(request.partition, end);
  router_.Wait(ticket, context_.now);
}

void GetExecutor::OnApplied(PartitionId partition, Index applied) {
  auto& confirmed = confirmed_[partition];
  while (!confirmed.empty() && confirmed.begin()->first <= applied) {
    const Ticket ticket = confirmed.extract(confirmed.begin()).mapped();
    if (requests_.Find(ticket) != nullptr) ReadHere(ticket);
  }
}

void GetExecutor::OnReplicaRemoved(PartitionId partition) {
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
