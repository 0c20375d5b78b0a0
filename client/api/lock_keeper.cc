#include "client/api/lock_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "client/codec/translate.h"
#include "client/core/core.h"
#include "client/net/fork.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

constexpr Duration kRenewalPause = std::chrono::milliseconds(50);

// The clock of leases keeps running while the machine is suspended, but the clock of timed waits
// may not. So a waiting thread rechecks the lease at least this often.
constexpr Duration kLongestNap = std::chrono::milliseconds(250);

}  // namespace

LockKeeper::LockKeeper(std::shared_ptr<Core> core, std::unique_ptr<LockQueues::Place> place,
                       Lease lease, OnLost on_lost)
    : core_(std::move(core)),
      place_(std::move(place)),
      on_lost_(std::move(on_lost)),
      lease_(std::move(lease)),
      valid_until_(lease_.valid_until()),
      thread_([this] { Run(); }) {}

LockKeeper::~LockKeeper() {
  (void)Release();  // If the release fails, the key expires by its TTL.
}

Duration LockKeeper::time_left() const {
  if (IsForkedChild()) return Duration::zero();  // The parent holds the lock.
  const absl::MutexLock lock(&mu_);
  return ended_ ? Duration::zero() : std::max(valid_until_ - TimeSinceBoot(), Duration::zero());
}

bool LockKeeper::AwaitLoss(Duration timeout) const {
  if (IsForkedChild()) return true;
  const Duration began = TimeSinceBoot();
  const absl::MutexLock lock(&mu_);
  while (true) {
    const Duration now = TimeSinceBoot();
    if (ended_ || now >= valid_until_) return true;
    if (now - began >= timeout) return false;
    const Duration nap = std::min({timeout - (now - began), valid_until_ - now, kLongestNap});
    mu_.AwaitWithTimeout(absl::Condition(&ended_), absl::FromChrono(nap));
  }
}

Result<bool> LockKeeper::Release() {
  if (IsForkedChild()) return ForkError();
  if (!thread_.joinable()) return false;
  bool was_held = false;
  {
    const absl::MutexLock lock(&mu_);
    was_held = !ended_ && TimeSinceBoot() < valid_until_;
    ended_ = true;
  }
  released_.request_stop();
  thread_.join();
  const auto place = std::move(place_);  // The next waiter wakes after the deletion.
  if (!was_held) return false;

  // The deletion is conditional on the key's value rather than its version, because a renewal that
  // was just cancelled may have changed the version.
  const Duration ttl = lease_.ttl;
  const Duration timeout =
      core_->timeout() == Duration::zero() ? ttl : std::min(core_->timeout(), ttl);
  v1::KeyWrite deletion;
  deletion.mutable_delete_();
  WriteOptions options{.timeout = timeout, .if_value = lease_.value};
  auto deleted = core_->Execute<DeleteAnswer>(Op::Write(lease_.key, deletion, options));
  if (!deleted.ok() && deleted.error().reason == Reason::kPermissionDenied) {
    options = {.timeout = timeout, .if_version = lease_.version};  // Needs no read permission.
    deleted = core_->Execute<DeleteAnswer>(Op::Write(lease_.key, deletion, options));
  }
  if (!deleted.ok()) return deleted.error();
  return deleted->version.has_value();
}

void LockKeeper::Run() {
  const auto learning = core_->KeepLearning();
  std::optional<std::string> why;
  while (!why) {
    (void)AwaitLoss(lease_.renew_at() - TimeSinceBoot());
    why = Renew();
  }
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(ended_, true)) return;
  }
  place_.reset();
  if (on_lost_) on_lost_(fmt::format("the lock {} is lost: {}", Quoted(lease_.key), *why));
}

std::optional<std::string> LockKeeper::Renew() {
  WriteOptions options{.if_version = lease_.version, .expiry = Expiry::Ttl(lease_.ttl)};
  Duration sent_at{};
  std::string last_error;
  for (Duration pause{}; !AwaitLoss(pause); pause = kRenewalPause) {
    const Duration now = TimeSinceBoot();
    if (!options.request_id) sent_at = now;
    // The renewal times out when the lease runs out. The minimum is 1 ns, as 0 means no timeout.
    options.timeout = std::max(lease_.valid_until() - now, Duration(1));
    const auto touched =
        core_->Execute<TouchAnswer>(Op::Touch(lease_.key, options), released_.get_token());
    if (!touched.ok()) {
      last_error = fmt::format(" ({})", touched.error().message);
      if (!options.request_id) options.request_id = IdToRepeat(touched.error());
      continue;
    }
    if (!touched->version) return "its key has expired, or was changed by somebody else";
    lease_.version = *touched->version;
    lease_.sent_at = sent_at;
    if (Extend(lease_.valid_until())) return std::nullopt;
  }
  return "it was not renewed in time" + last_error;
}

bool LockKeeper::Extend(Duration valid_until) {
  const absl::MutexLock lock(&mu_);
  if (TimeSinceBoot() >= valid_until_) return false;
  valid_until_ = valid_until;
  return true;
}

}  // namespace kvd::client
