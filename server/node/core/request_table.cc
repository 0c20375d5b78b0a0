#include "server/node/core/request_table.h"

#include <algorithm>

#include <chrono>
#include "common/check.h"

namespace kvd::node {
namespace {

bool IsBackground(const Request& request) {
  return request.is_poll() || (request.is_local() && request.is_errand());
}

}  // namespace

bool IsDecision(const Request& request, const Result& result) {
  const auto* refusal = std::get_if<Refusal>(&result);
  return !request.is_write() || refusal == nullptr || refusal->reason == Reason::kBadRequest ||
         refusal->reason == Reason::kRequestIdReused;
}

Ticket RequestTable::Add(Request&& request) {
  const Ticket ticket{next_ticket_};
  next_ticket_ += shards_;
  bytes_ += request.bytes;
  if (IsBackground(request)) ++background_;
  deadlines_.emplace_hint(deadlines_.end(), request.deadline, ticket);
  request.stage = Stage::kWaiting;
  request.since = request.accepted;
  waiting_.emplace(request.partition, ticket);
  requests_.try_emplace(ticket, std::move(request));
  return ticket;
}

Request* RequestTable::Find(Ticket ticket) {
  const auto it = requests_.find(ticket);
  return it == requests_.end() ? nullptr : &it->second;
}

void RequestTable::Move(Ticket ticket, Stage stage, Instant now) {
  Request* request = Find(ticket);
  KVD_CHECK(request != nullptr, "only what is not answered moves on");
  request->stood.at(static_cast<size_t>(request->stage)) += now - request->since;
  request->since = now;
  if (request->stage == Stage::kWaiting) waiting_.erase({request->partition, ticket});
  request->stage = stage;
  if (stage != Stage::kLog) request->entry = 0;  // Another write may reuse the log index.
  if (stage == Stage::kWaiting) waiting_.emplace(request->partition, ticket);
}

void RequestTable::Reserve(Ticket ticket, uint64_t bytes) {
  requests_.at(ticket).bytes += bytes;
  bytes_ += bytes;
}

void RequestTable::Hurry(Ticket ticket, Duration round_trip, Instant now) {
  constexpr Duration kMargin = std::chrono::milliseconds(20);
  Request& request = requests_.at(ticket);
  if (!request.is_forward() || std::exchange(request.is_hurried, true)) return;
  if (deadlines_.erase({request.deadline, ticket}) == 0) return;
  request.deadline -= std::min(round_trip + kMargin, (request.deadline - now) / 2);
  deadlines_.emplace(request.deadline, ticket);
}

uint64_t RequestTable::DoneBelow() const {
  return own_sequences_.empty() ? next_sequence_ : *own_sequences_.begin();
}

uint64_t RequestTable::UseOwnId(Ticket ticket) {
  const uint64_t sequence = next_sequence_++;
  own_ids_.emplace(ticket, sequence);
  own_sequences_.insert(sequence);
  return sequence;
}

std::optional<Request> RequestTable::Take(Ticket ticket) {
  auto taken = requests_.extract(ticket);
  if (!taken) return std::nullopt;
  const Request& request = taken.mapped();
  bytes_ -= request.bytes;
  if (IsBackground(request)) --background_;
  deadlines_.erase({request.deadline, ticket});
  if (request.stage == Stage::kWaiting) waiting_.erase({request.partition, ticket});
  if (const auto own = own_ids_.extract(ticket)) own_sequences_.erase(own.mapped());
  return std::move(taken.mapped());
}

std::vector<Request> RequestTable::Expire(Instant now) {
  constexpr size_t kAtATime = 8;
  std::vector<Request> expired;
  while (!deadlines_.empty() && NextDeadline() <= now && expired.size() < kAtATime) {
    const Ticket ticket = deadlines_.begin()->second;
    Request& request = requests_.at(ticket);
    if (request.stage == Stage::kWaiting || request.stage == Stage::kForwarded ||
        request.stage == Stage::kQueued) {
      expired.push_back(*Take(ticket));
      continue;
    }
    expired.push_back(request);
    request.answered = true;
    deadlines_.erase(deadlines_.begin());
  }
  return expired;
}

std::vector<Ticket> RequestTable::Waiting() const {
  std::vector<Ticket> tickets;
  for (const auto& [partition, ticket] : waiting_) tickets.push_back(ticket);
  std::ranges::sort(tickets);
  return tickets;
}

std::vector<Ticket> RequestTable::WaitingFor(PartitionId partition) const {
  std::vector<Ticket> tickets;
  for (auto it = waiting_.lower_bound({partition, Ticket{}});
       it != waiting_.end() && it->first == partition; ++it) {
    tickets.push_back(it->second);
  }
  return tickets;
}

std::vector<Ticket> RequestTable::ForwardedTo(NodeId peer) const {
  std::vector<Ticket> tickets;
  for (const Ticket ticket : requests_.SortedKeys()) {
    const Request& request = requests_.at(ticket);
    if (request.stage == Stage::kForwarded && request.owner == peer) tickets.push_back(ticket);
  }
  return tickets;
}

Instant RequestTable::NextDeadline() const {
  return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
}

}  // namespace kvd::node
