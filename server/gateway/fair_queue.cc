#include "server/gateway/fair_queue.h"

#include <algorithm>
#include <utility>

#include "server/observability/metrics_page.h"

namespace kvd::gateway {
namespace {

// A client is light if another one wants this many times as much.
constexpr uint64_t kLightFactor = 4;

// A light client has become heavy if it is so at the ends of this many intervals.
constexpr int kHeavyIntervals = 2;

// Of turns that end together, one in so many is timed.
constexpr size_t kTimedOneIn = 16;

}  // namespace

// Half of the RequestBudget, so that large requests of light clients still find room.
void FairQueue::SetMaxInflightBytes(uint64_t bytes) {
  const absl::MutexLock lock(&mu_);
  max_waiting_ = bytes / 4;
}

std::optional<FairQueue::Turn> FairQueue::TryEnter(uint64_t client, uint64_t cost, Instant now) {
  Account* account = slots_[client % slots_.size()];
  if (account != nullptr && account->has_fast_path && account->client == client) {
    account->RaisePeak(account->running += cost);
    return Turn{account, cost, now};
  }
  const absl::MutexLock lock(&mu_);
  return TryEnterLocked(client, cost, now);
}

std::optional<FairQueue::Turn> FairQueue::TryEnterLocked(uint64_t client, uint64_t cost,
                                                         Instant now) {
  const auto found = accounts_.find(client);
  const bool is_new = found == accounts_.end();
  Account& account = is_new ? OpenAccountLocked(client) : *found->second;
  account.used_at = now;
  account.RaisePeak(account.running + account.waiting + cost);
  const bool is_light = kLightFactor * account.peak < highest_peak_;
  // A single call now and then is not worth slowing the others.
  if (is_light && !is_new) OnLightRequestLocked(account, now);
  if (account.waiting > 0 || !FitsLocked(account, cost)) return std::nullopt;
  account.running += cost;
  // FairLimit must see enough light requests to know how frequent they are.
  if (!limit_.limit() && (!is_light || light_requests_ > FairLimit::kMeasuredGaps)) {
    account.has_fast_path = true;
    slots_[client % slots_.size()] = &account;
  }
  return Turn{&account, cost, now};
}

void FairQueue::OnLightRequestLocked(Account& sender, Instant now) {
  sender.intervals_until_heavy = kHeavyIntervals;
  const bool was_limited = limit_.limit().has_value();
  ++light_requests_;
  limit_.OnLightRequests(1, highest_peak_, now);
  if (was_limited || !limit_.limit()) return;
  for (auto& [client, account] : accounts_) account->has_fast_path = false;
}

// Returns the client's account if it has one.
FairQueue::Account& FairQueue::OpenAccountLocked(uint64_t client) {
  std::unique_ptr<Account>& account = accounts_[client];
  if (account != nullptr) return *account;
  if (closed_.empty()) closed_.push_back(std::make_unique<Account>());
  account = std::move(closed_.back());
  closed_.pop_back();
  account->client = client;
  account->peak = 0;
  account->last_turn = 0;
  account->intervals_until_heavy = 0;
  return *account;
}

void FairQueue::CloseIdleAccountsLocked(Instant now) {
  for (auto& [client, account] : accounts_) {
    if (account->running > 0 || now - account->used_at <= FairLimit::kLinger) continue;
    account->has_fast_path = false;
    closed_.push_back(std::move(account));
  }
  absl::erase_if(accounts_, [](const auto& each) { return each.second == nullptr; });
}

void FairQueue::Wait(uint64_t client, uint64_t cost, Instant now, Start start) {
  Waiters released;
  {
    const absl::MutexLock lock(&mu_);
    Account& account = OpenAccountLocked(client);
    account.has_fast_path = false;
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
  if (found == accounts_.end() || found->second->waiting == 0) return false;
  const Account& account = *found->second;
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
      if (turn.account->IsAbove(limit_.floor())) limit_.OnAboveFloor();
    }
    answered_ += turns.size();
    for (size_t i = 0; i < turns.size();) {
      Account& account = *turns[i].account;
      uint64_t cost = 0;
      for (; i < turns.size() && turns[i].account == &account; ++i) cost += turns[i].cost;
      account.running -= cost;
      account.used_at = now;
      if (account.waiting > 0) ReleaseLocked(account, now, released);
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
    for (auto& [client, account] : accounts_) ReleaseLocked(*account, now, released);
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
  ForgetGrownClientsLocked(now);
  CloseIdleAccountsLocked(now);
  light_requests_ = 0;
  highest_peak_ = 0;
  for (auto& [client, account] : accounts_) {
    account->has_fast_path = false;
    const uint64_t peak = std::max(account->running + account->waiting, account->peak / 4 * 3);
    account->peak = peak;
    highest_peak_ = std::max(highest_peak_, peak);
    ReleaseLocked(*account, now, released);
    if (account->IsAbove(limit_.floor())) limit_.OnAboveFloor();
  }
}

// A heavy client is light while it starts. A limit that only it has caused must not linger.
void FairQueue::ForgetGrownClientsLocked(Instant now) {
  bool has_grown = false;
  bool is_any_light = now < trickle_counts_until_;
  for (auto& [client, account] : accounts_) {
    if (account->intervals_until_heavy == 0) continue;
    const bool is_heavy = kLightFactor * (account->running + account->waiting) >= highest_peak_;
    if (is_heavy && --account->intervals_until_heavy == 0) {
      has_grown = true;
    } else {
      is_any_light = true;
    }
  }
  if (has_grown && !is_any_light) limit_.ForgetLightRequests();
}

void FairQueue::JudgeForwardedLocked(Instant now) {
  constexpr uint64_t kTrickleOneIn = 16;
  const uint64_t forwarded = forwarded_.exchange(0);
  const uint64_t answered = std::exchange(answered_, 0);
  if (forwarded == 0 || kTrickleOneIn * forwarded > answered) return;
  if (now - std::exchange(trickle_at_, now) > FairLimit::kLinger) return;
  trickle_counts_until_ = now + FairLimit::kLinger;
  limit_.OnLightRequests(forwarded, highest_peak_, now);
}

void FairQueue::StartAll(Waiters& released) {
  for (Waiter& waiter : released) waiter.start(waiter.turn);
}

void FairQueue::AddTo(observability::MetricsPage& page) {
  const absl::MutexLock lock(&mu_);
  page.AddGauge("kvd_rpc_delayed_clients",
                "Clients whose requests wait, because they have their share of this node.",
                waiting_clients_);
  page.AddCounter("kvd_rpc_delayed_requests_total", "Requests that have waited for that reason.",
                  delayed_);
  page.AddCounter("kvd_rpc_delay_seconds_total", "The time that they have waited.",
                  std::chrono::duration<double>(delay_).count());
}

}  // namespace kvd::gateway
