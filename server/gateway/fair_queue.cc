#include "server/gateway/fair_queue.h"

#include <algorithm>
#include <utility>

#include "server/observability/metrics_page.h"

namespace kvd::gateway {
namespace {

// A client is light if another one wants this many times as much.
constexpr uint64_t kLightFactor = 4;

// Of turns that end together, one in so many is timed.
constexpr size_t kTimedOneIn = 16;

}  // namespace

// Half of the RequestBudget, so that large requests of light clients still find room.
void FairQueue::SetMaxInflightBytes(uint64_t bytes) {
  const absl::MutexLock lock(&mu_);
  max_waiting_ = bytes / 4;
}

std::optional<FairQueue::Turn> FairQueue::TryEnter(uint64_t client, uint64_t cost, Instant now) {
  const absl::MutexLock lock(&mu_);
  const auto [at, is_new] = accounts_.try_emplace(client);
  Account& account = at->second;
  account.used_at = now;
  account.peak = std::max(account.peak, account.running + account.waiting + cost);
  // A single call now and then is not worth slowing the others.
  if (!is_new && kLightFactor * account.peak < highest_peak_) {
    limit_.OnLightRequests(1, highest_peak_, now);
  }
  if (account.waiting > 0 || !FitsLocked(account, cost)) return std::nullopt;
  account.running += cost;
  return Turn{&account, cost, now};
}

void FairQueue::Wait(uint64_t client, uint64_t cost, Instant now, Start start) {
  Waiters released;
  {
    const absl::MutexLock lock(&mu_);
    Account& account = accounts_[client];
    if (account.waiting == 0) ++waiting_clients_;
    account.waiting += cost;
    account.waiters.push_back({{&account, cost, now}, std::move(start)});
    ReleaseLocked(account, now, released);
    AdvanceLocked(now, released);
  }
  StartAll(released);
}

bool FairQueue::IsFull(uint64_t client, Instant now) {
  const absl::MutexLock lock(&mu_);
  const auto found = accounts_.find(client);
  if (found == accounts_.end() || found->second.waiting == 0) return false;
  const Account& account = found->second;
  return now - account.waiters.front().turn.since > kLongestWait ||
         account.waiting * waiting_clients_ >= max_waiting_;
}

void FairQueue::Leave(std::span<const Turn> turns, Instant now) {
  Waiters released;
  {
    const absl::MutexLock lock(&mu_);
    for (size_t i = 0; i < turns.size(); i += kTimedOneIn) {
      const Turn& turn = turns[i];
      limit_.OnAnswered(turn.writes, now - turn.since, std::min(kTimedOneIn, turns.size() - i));
      turn.account->last_turn = turn.cost;
      if (turn.account->is_above_floor()) limit_.OnAboveFloor();
    }
    answered_ += turns.size();
    for (const Turn& turn : turns) {
      turn.account->running -= turn.cost;
      turn.account->used_at = now;
      if (turn.account->waiting > 0) ReleaseLocked(*turn.account, now, released);
    }
    AdvanceLocked(now, released);
  }
  StartAll(released);
}

void FairQueue::Drain(Instant now) {
  Waiters released;
  {
    const absl::MutexLock lock(&mu_);
    is_draining_ = true;
    for (auto& [client, account] : accounts_) ReleaseLocked(account, now, released);
  }
  StartAll(released);
}

bool FairQueue::FitsLocked(const Account& account, uint64_t cost) const {
  const auto limit = limit_.limit();
  return !limit || account.running + cost <= *limit || is_draining_;
}

void FairQueue::ReleaseLocked(Account& account, Instant now, Waiters& released) {
  while (account.waiting > 0) {
    Turn& turn = account.waiters.front().turn;
    if (account.running > 0 && !FitsLocked(account, turn.cost)) return limit_.OnWaiting(now);
    if (now > turn.since) {
      ++delayed_;
      delay_ += now - std::exchange(turn.since, now);
    }
    account.running += turn.cost;
    account.waiting -= turn.cost;
    if (account.waiting == 0) --waiting_clients_;
    released.splice(released.end(), account.waiters, account.waiters.begin());
  }
}

void FairQueue::AdvanceLocked(Instant now, Waiters& released) {
  if (now < interval_ends_at_) return;
  interval_ends_at_ = now + FairLimit::kInterval;
  limit_.EndInterval(now);
  JudgeForwardedLocked(now);
  absl::erase_if(accounts_, [now](const auto& each) {
    return each.second.running == 0 && now - each.second.used_at > FairLimit::kLinger;
  });
  highest_peak_ = 0;
  for (auto& [client, account] : accounts_) {
    account.peak = std::max(account.running + account.waiting, account.peak / 4 * 3);
    highest_peak_ = std::max(highest_peak_, account.peak);
    ReleaseLocked(account, now, released);
    if (account.is_above_floor()) limit_.OnAboveFloor();
  }
}

void FairQueue::JudgeForwardedLocked(Instant now) {
  constexpr uint64_t kTrickleOneIn = 16;
  const uint64_t forwarded = forwarded_.exchange(0);
  const uint64_t answered = std::exchange(answered_, 0);
  if (forwarded == 0 || kTrickleOneIn * forwarded > answered) return;
  if (now - std::exchange(trickle_at_, now) > FairLimit::kLinger) return;
  limit_.OnLightRequests(forwarded, highest_peak_, now);
}

void FairQueue::StartAll(Waiters& released) {
  for (Waiter& waiter : released) waiter.start(waiter.turn);
}

void FairQueue::AddTo(observability::MetricsPage& page) {
  const absl::MutexLock lock(&mu_);
  page.AddGauge("kvd_rpc_delayed_clients",
                "Clients whose requests wait, because they have their share of this node.",
                static_cast<double>(waiting_clients_));
  page.AddCounter("kvd_rpc_delayed_requests_total", "Requests that have waited for that reason.",
                  static_cast<double>(delayed_));
  page.AddCounter("kvd_rpc_delay_seconds_total", "The time that they have waited.",
                  std::chrono::duration<double>(delay_).count());
}

}  // namespace kvd::gateway
