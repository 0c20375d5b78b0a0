#include "client/lock.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "client/api/lock_keeper.h"
#include "client/codec/own_errors.h"
#include "client/engine/write_ids.h"
#include "client/watch.h"
#include "common/bytes.h"
#include "common/random.h"
#include "config/units.h"

namespace kvd::client {
namespace {

constexpr size_t kMaxHolderBytes = 1024;
constexpr int kMostLateAnswers = 3;
constexpr Duration kOutageAfter = std::chrono::seconds(1);

Error TtlTooShort(const Lease& lease) {
  return {.kind = ErrorKind::kTimedOut,
          .message = fmt::format("the cluster answers too slowly to keep the lock {} with a TTL of "
                                 "{}; choose a longer TTL",
                                 Quoted(lease.key), config::FormatDuration(lease.ttl)),
          .timed_out = true};
}

class Acquisition {
 public:
  Acquisition(const Client& client, const LockOptions& options, Lease& lease)
      : client_(client), options_(options), lease_(lease) {}

  // Acquires the lock. Returns false if another client still holds it when the wait time is over.
  Result<bool> Run() {
    while (true) {
      auto taken = TakeLease();
      if (late_answers_ == kMostLateAnswers) return TtlTooShort(lease_);
      if (taken.ok() ? *taken : !IsOutage(taken.error())) return taken;
      outage_ = taken.ok() ? std::nullopt : std::optional(taken.error());
      const auto absent = AwaitAbsence();
      if (!absent.ok()) return absent.error();
      if (!*absent) return outage_ ? taken : Result<bool>(false);
    }
  }

 private:
  // Creates the lock's key; returns false if the key exists. If the response is so late that the
  // lease is half over, deletes the key and tries again.
  Result<bool> TakeLease() {
    for (late_answers_ = 0; late_answers_ < kMostLateAnswers; ++late_answers_) {
      lease_.sent_at = TimeSinceBoot();
      const auto put = client_.Put(
          lease_.key, lease_.value,
          {.timeout = CallTimeout(), .if_exists = false, .expiry = Expiry::Ttl(lease_.ttl)});
      if (!put.ok()) return put.error();
      if (!put->written()) return false;
      lease_.token = lease_.version = put->version;
      if (TimeSinceBoot() - lease_.sent_at < Duration(lease_.ttl) / 2) return true;
      const auto deleted = GiveBack(lease_.version);
      if (!deleted.ok()) return deleted.error();
    }
    return false;
  }

  // Waits until the lock's key may be absent, also while the cluster is unavailable. Returns false
  // if the wait time is over first, or if `keep_waiting` returns false.
  Result<bool> AwaitAbsence() {
    watcher_.reset();
    if (!polls_)
      watcher_.emplace(client_, WatchedKeys{.key = lease_.key},
                       WatchOptions{.timeout = kOutageAfter});
    holder_.reset();
    cluster_time_.reset();
    while (TimeLeft() > Duration::zero() && (!options_.keep_waiting || options_.keep_waiting())) {
      if (options_.on_wait) options_.on_wait(outage_);
      const Duration pause =
          std::min<Duration>(std::chrono::milliseconds(random_.Between(20, 100)), TimeLeft());
      if (polls_ || outage_) std::this_thread::sleep_for(pause);
      auto absent = polls_ ? Poll() : Watch(pause);
      if (absent.ok() ? *absent : !IsOutage(absent.error())) return absent;
      if (!absent.ok()) outage_ = absent.error();
    }
    return false;
  }

  // Follows the lock's key for up to `wait`, and returns whether it is absent. Expired keys are
  // removed a little late, so the expiry time counts too, by the cluster's clock.
  Result<bool> Watch(Duration wait) {
    const auto next = watcher_->NextWithin(wait);
    if (!next.ok()) {
      const std::optional<Reason> why = next.error().reason;
      polls_ = why == Reason::kNodeTooOld || why == Reason::kOverloaded;
      return polls_ ? Result<bool>(false) : next.error();
    }
    if (const std::optional<WatchUpdate>& update = *next) {
      for (const WatchEvent& event : update->events) {
        holder_ = event.kind == WatchEvent::Kind::kPut ? std::optional(event) : std::nullopt;
      }
      if (!update->caught_up) return false;
      outage_.reset();
      if (!holder_) return true;
      if (holder_->value == lease_.value) return GiveBackOwn(holder_->version);
      const Duration known = std::chrono::milliseconds(update->as_of_ms) - TimeSinceBoot();
      cluster_time_ = std::max(known, cluster_time_.value_or(known));
    }
    if (!holder_ || holder_->expires_at_ms == 0 || !cluster_time_ || outage_) return false;
    return *cluster_time_ + TimeSinceBoot() >= std::chrono::milliseconds(holder_->expires_at_ms);
  }

  // Returns whether the lock's key is absent. It reads the key instead of retrying the conditional
  // put, because even a put whose condition fails adds an entry to the Raft log.
  Result<bool> Poll() {
    const auto get = client_.Get(lease_.key, {.timeout = CallTimeout()});
    if (!get.ok()) return get.error();
    outage_.reset();
    if (!get->entry || get->entry->value != lease_.value) return !get->entry;
    return GiveBackOwn(get->entry->version);
  }

  // Deletes the key that a put of unknown outcome has created after all.
  Result<bool> GiveBackOwn(Version version) {
    const auto deleted = GiveBack(version);
    if (!deleted.ok()) return deleted.error();
    return true;
  }

  Result<DeleteAnswer> GiveBack(Version version) {
    return client_.Delete(lease_.key, {.timeout = CallTimeout(), .if_version = version});
  }

  [[nodiscard]] Duration TimeLeft() const { return options_.wait - (TimeSinceBoot() - began_); }

  // Returns a timeout that keeps one call from running far past the end of the wait for the lock.
  // nullopt means the client's default timeout.
  [[nodiscard]] std::optional<Duration> CallTimeout() const {
    constexpr Duration kShortest = std::chrono::seconds(1);
    if (options_.wait < kShortest) return std::nullopt;
    return std::clamp<Duration>(TimeLeft(), kShortest, std::chrono::seconds(5));
  }

  const Client& client_;
  const LockOptions& options_;
  Lease& lease_;
  const Duration began_ = TimeSinceBoot();
  int late_answers_ = 0;
  std::optional<Error> outage_;  // Set if the latest call failed because of an outage.
  Random random_{DrawClientNumber()};
  bool polls_ = false;  // The cluster has no watches yet, or too many.
  std::optional<Watcher> watcher_;
  std::optional<WatchEvent> holder_;      // The lock's key, as the watcher knows it.
  std::optional<Duration> cluster_time_;  // The cluster's Unix time minus TimeSinceBoot().
};

}  // namespace

Lock::Lock(std::unique_ptr<LockKeeper> keeper) : keeper_(std::move(keeper)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() = default;

Result<std::optional<Lock>> Lock::Acquire(const Client& client, std::string_view key,
                                          LockOptions options) {
  if (options.holder.size() > kMaxHolderBytes) {
    return BadRequest(fmt::format("the name of the holder is {}, the limit is {}",
                                  FormatBytesBeside(options.holder.size(), kMaxHolderBytes),
                                  FormatBytes(kMaxHolderBytes)));
  }
  Lease lease{.key = std::string(key),
              .value = fmt::format("{} {:016x}", options.holder, DrawClientNumber()),
              .ttl = options.ttl};
  const auto taken = Acquisition(client, options, lease).Run();
  if (!taken.ok()) return taken.error();
  if (!*taken) return std::optional<Lock>();
  return std::optional(Lock(
      std::make_unique<LockKeeper>(client.core_, std::move(lease), std::move(options.on_lost))));
}

Version Lock::token() const {
  return keeper_->token();
}

bool Lock::held() const {
  return !keeper_->AwaitLoss(Duration::zero());
}

Duration Lock::time_left() const {
  return keeper_->time_left();
}

bool Lock::AwaitLoss(Duration timeout) const {
  return keeper_->AwaitLoss(timeout);
}

Result<bool> Lock::Release() {
  return keeper_->Release();
}

}  // namespace kvd::client
