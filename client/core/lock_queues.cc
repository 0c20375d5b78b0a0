#include "client/core/lock_queues.h"

namespace kvd::client {

LockQueues::Place::Place(LockQueues& queues, const std::string& key) : queues_(queues) {
  const std::lock_guard lock(queues_.mu_);
  entry_ = queues_.queues_.try_emplace(key).first;
  queue().waiters.push_back(this);
}

LockQueues::Place::~Place() {
  const std::lock_guard lock(queues_.mu_);
  if (holds_) {
    --queue().holders;
  } else {
    queue().waiters.remove(this);
  }
  if (!queue().waiters.empty()) {
    queue().waiters.front()->wake_.notify_one();
  } else if (queue().holders == 0) {
    queues_.queues_.erase(entry_);
  }
}

LockQueues::Place::Turn LockQueues::Place::AwaitTurn(Duration wait) {
  std::unique_lock lock(queues_.mu_);
  wake_.wait_for(lock, wait, [this] { return TurnLocked() == Turn::kMine; });
  return TurnLocked();
}

bool LockQueues::Place::EndsStreak(Duration now) {
  const std::lock_guard lock(queues_.mu_);
  std::optional<Duration>& since = queue().handed_on_since;
  if (!since) since = now;
  if (now - *since < kLongestStreak) return false;
  since = now;
  return true;
}

void LockQueues::Place::Hold() {
  const std::lock_guard lock(queues_.mu_);
  holds_ = true;
  queue().waiters.remove(this);
  ++queue().holders;
  queue().outage.reset();
}

void LockQueues::Place::ShareOutage(const std::optional<Error>& outage) {
  const std::lock_guard lock(queues_.mu_);
  if (queue().waiters.front() == this) queue().outage = outage;
}

std::optional<Error> LockQueues::Place::shared_outage() const {
  const std::lock_guard lock(queues_.mu_);
  return queue().outage;
}

LockQueues::Place::Turn LockQueues::Place::TurnLocked() const {
  if (queue().waiters.front() != this) return Turn::kBehindWaiter;
  return queue().holders > 0 ? Turn::kBehindHolder : Turn::kMine;
}

}  // namespace kvd::client
