#include "server/resp/waiting/waiters.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "common/check.h"

namespace kvd::resp {
namespace {

Reply TooManyAwaited(size_t most) {
  return Reply::Error(fmt::format(
      "ERR the clients of this node may wait for {} keys (limits.max_watches); wait for fewer, or "
      "at another node",
      most));
}

}  // namespace

Waiters::Waiters(Backend& backend, std::function<void(const std::string&)> wake)
    : backend_(backend),
      wake_(std::move(wake)),
      watches_(
          backend, [this](const std::string& key) { Wake(key); },
          [this](const std::string& key) { WakeIfAnyIsDue(key); }) {}

void Waiters::Park(Task& task, absl::AnyInvocable<void()> ended) {
  Blocking& blocking = *task.blocking;
  KVD_CHECK(blocking.must_park && !blocking.awaited.empty(), "a waiter has keys to wait for");
  KVD_CHECK(!waiters_.contains(blocking.ticket), "a task is parked once");
  blocking.must_park = false;
  task.runs_alone = false;
  const auto is_new = [this](const std::string& key) { return !lines_.contains(key); };
  const size_t new_keys = std::ranges::count_if(blocking.awaited, is_new);
  const size_t most = backend_.settings().limits.max_watches - 1;  // Subscribers need one.
  if (new_keys > 0 && lines_.size() + new_keys > most) {
    return EndSoon({.task = &task, .ended = std::move(ended), .last_reply = TooManyAwaited(most)});
  }
  if (blocking.ticket == 0) blocking.ticket = ++last_ticket_;
  Waiter& waiter = waiters_[blocking.ticket] = {.task = &task, .ended = std::move(ended)};
  for (const std::string& key : blocking.awaited) {
    lines_[key][blocking.ticket] = &waiter;
    watches_.Add(key);
  }
  if (blocking.deadline != Instant::max()) deadlines_.emplace(blocking.deadline, blocking.ticket);
  SetTimer();
  WakeIfDue(waiter);
}

void Waiters::Interrupt(const Task& task, std::optional<Reply> reply) {
  const auto found = waiters_.find(task.blocking->ticket);
  if (found == waiters_.end()) return;
  found->second.is_interrupted = true;
  found->second.last_reply = std::move(reply);
  if (found->second.claim == 0) EndSoon(Take(found->first));
}

bool Waiters::IsDue(const Waiter& waiter, const std::string& key) const {
  const Instant tried_at = waiter.blocking().tried_at;
  return watches_.IsWrittenSince(key, tried_at) ||
         (waiter.task->has(kNeedsItsKeys) && watches_.IsDeletedSince(key, tried_at));
}

// Endless rounds on one key must not keep a waiter from another key that has something for it.
bool Waiters::MayClaim(const Waiter& waiter, const std::string& key) const {
  const auto is_due = [&](const std::string& awaited) { return IsDue(waiter, awaited); };
  return waiter.claim == 0 &&
         (is_due(key) || std::ranges::none_of(waiter.blocking().awaited, is_due));
}

Waiters::Claim Waiters::ClaimLines(std::span<const std::string> keys,
                                   absl::FunctionRef<bool(std::string_view)> occupy) {
  constexpr size_t kEnoughLines = 64;
  if (lines_.empty()) return {};
  Claim claim{.at = backend_.Now()};
  ++last_claim_;
  for (const std::string& key : keys) ClaimLine(key, claim);
  for (size_t i = 0; i < claim.tickets.size() && claim.lines.size() < kEnoughLines; ++i) {
    const Task& task = *waiters_.at(claim.tickets[i]).task;
    if (task.keys.size() == task.blocking->awaited.size()) continue;
    for (const std::string_view key : task.keys) {
      if (lines_.contains(std::string(key)) && occupy(key)) ClaimLine(std::string(key), claim);
    }
  }
  std::ranges::sort(claim.lines, {}, &Line::key);
  return claim;
}

void Waiters::ClaimLine(const std::string& key, Claim& claim) {
  const auto waiting = lines_.find(key);
  if (waiting == lines_.end()) return;
  Line line{waiting->first};
  for (const auto& [ticket, waiter] : waiting->second) {
    if (MayClaim(*waiter, key)) {
      waiter->claim = last_claim_;
      claim.tickets.push_back(ticket);
    }
    if (waiter->claim != last_claim_) continue;
    line.tasks.push_back(waiter->task);
    line.needs_key = line.needs_key || waiter->task->has(kNeedsItsKeys);
    line.is_due = line.is_due || IsDue(*waiter, key);
  }
  if (!line.tasks.empty()) claim.lines.push_back(std::move(line));
}

void Waiters::Release(const Claim& claim, bool was_refused) {
  for (const Line& line : claim.lines) {
    if (line.is_drained) watches_.OnAbsent(std::string(line.key), claim.at);
  }
  for (const uint64_t ticket : claim.tickets) {
    Waiter& waiter = waiters_.at(ticket);
    KVD_CHECK(waiter.claim != 0, "a claim is released once");
    waiter.claim = 0;
    if (waiter.task->reply || waiter.is_interrupted || was_refused || waiter.task->is_abandoned()) {
      End(Take(ticket));
    } else {
      WakeIfDue(waiter);
    }
  }
}

void Waiters::OnWoken(const std::string& key) {
  waking_.erase(key);
  WakeIfAnyIsDue(key);
}

void Waiters::WakeIfAnyIsDue(const std::string& key) {
  const auto line = lines_.find(key);
  const auto is_left_over = [&](const auto& one) {
    return one.second->claim == 0 && IsDue(*one.second, key);
  };
  if (line != lines_.end() && std::ranges::any_of(line->second, is_left_over)) Wake(key);
}

void Waiters::Wake(const std::string& key) {
  if (lines_.contains(key) && waking_.insert(key).second) wake_(key);
}

void Waiters::WakeIfDue(const Waiter& waiter) {
  for (const std::string& key : waiter.blocking().awaited) {
    if (IsDue(waiter, key)) Wake(key);
  }
}

Waiters::Waiter Waiters::Take(uint64_t ticket) {
  Waiter waiter = std::move(waiters_.extract(ticket).mapped());
  KVD_CHECK(waiter.claim == 0, "a waiter that may be in a commit does not end");
  deadlines_.erase({waiter.blocking().deadline, ticket});
  for (const std::string& key : waiter.blocking().awaited) {
    auto& line = lines_.at(key);
    line.erase(ticket);
    if (!line.empty()) continue;
    lines_.erase(key);
    watches_.Remove(key);
  }
  return waiter;
}

void Waiters::EndSoon(Waiter waiter) {
  backend_.After(Duration::zero(),
                 [waiter = std::move(waiter)]() mutable { End(std::move(waiter)); });
}

void Waiters::End(Waiter waiter) {
  if (!waiter.task->reply) waiter.task->reply = std::move(waiter.last_reply);
  waiter.ended();
}

// A timer is never far ahead, so those that have become needless do not pile up.
void Waiters::SetTimer() {
  constexpr Duration kFarthest = std::chrono::minutes(1);
  if (deadlines_.empty()) return;
  const Instant now = backend_.Now();
  const Instant at = std::clamp(deadlines_.begin()->first, now, now + kFarthest);
  if (!timers_.empty() && *timers_.begin() <= at) return;
  timers_.insert(at);
  backend_.After(at - now, [this, at] { OnTimer(at); });
}

void Waiters::OnTimer(Instant at) {
  timers_.erase(at);
  while (!deadlines_.empty() && deadlines_.begin()->first <= backend_.Now()) {
    const uint64_t ticket = deadlines_.extract(deadlines_.begin()).value().second;
    Interrupt(*waiters_.at(ticket).task, Reply::NullArray());
  }
  SetTimer();
}

}  // namespace kvd::resp
