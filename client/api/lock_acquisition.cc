#include "client/api/lock_acquisition.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "client/codec/decode.h"
#include "client/net/entropy.h"
#include "client/watch.h"
#include "common/bytes.h"
#include "common/random.h"
#include "config/units.h"

namespace kvd::client {
namespace {

constexpr int kMostLateAnswers = 3;
constexpr Duration kOutageAfter = std::chrono::seconds(1);
constexpr Duration kLongestBackoff = std::chrono::milliseconds(100);

// A waiter that backs off loses to all that do not, so after these losses it begins again without.
constexpr int kMostLostRaces = 7;

Error TtlTooShort(const Lease& lease) {
  return {.kind = ErrorKind::kTimedOut,
          .message = fmt::format("the cluster answers too slowly to keep the lock {} with a TTL of "
                                 "{}; choose a longer TTL",
                                 Quoted(lease.key), config::FormatDuration(lease.ttl)),
          .timed_out = true};
}

class Acquisition {
 public:
  Acquisition(const Client& client, const LockOptions& options, LockQueues::Place& place,
              Lease& lease)
      : client_(client), options_(options), place_(place), lease_(lease) {}

  Result<bool> Run() {
    if (turn_ != Turn::kMine) {
      const auto absent = AwaitAbsence();
      if (!absent.ok()) return absent.error();
      if (!*absent && outage_) return *outage_;
      // A waiter whose time ran out in the queue tries once, as only the cluster knows the holder.
      if (!*absent && TimeLeft() > Duration::zero()) return false;
    }
    while (true) {
      auto taken = TakeLease();
      if (is_ttl_too_short_ || (taken.ok() ? *taken : !IsOutage(taken.error()))) return taken;
      outage_ = taken.ok() ? std::nullopt : std::optional(taken.error());
      const auto absent = AwaitAbsence();
      if (!absent.ok()) return absent.error();
      if (!*absent) return outage_ ? taken : Result<bool>(false);
    }
  }

 private:
  using Turn = LockQueues::Place::Turn;

  // Creates the lock's key; returns false if the key exists. If the response is so late that the
  // lease is half over, deletes the key and tries again.
  Result<bool> TakeLease() {
    for (int late_answers = 0; late_answers < kMostLateAnswers; ++late_answers) {
      lease_.sent_at = TimeSinceBoot();
      const auto put = client_.Put(
          lease_.key, lease_.value,
          {.timeout = CallTimeout(), .if_exists = false, .expiry = Expiry::Ttl(lease_.ttl)});
      if (!put.ok()) return put.error();
      put_took_ = put->served.took;
      if (!put->written()) return false;
      lease_.token = lease_.version = put->version;
      if (TimeSinceBoot() - lease_.sent_at < Duration(lease_.ttl) / 2) return true;
      const auto deleted = GiveBack(lease_.version);
      if (!deleted.ok()) return deleted.error();
    }
    is_ttl_too_short_ = true;
    return TtlTooShort(lease_);
  }

  // Waits until the lock's key may be absent, also while the cluster is unavailable. Returns false
  // if the wait time is over first, or if `keep_waiting` returns false.
  Result<bool> AwaitAbsence() {
    watcher_.reset();
    while (TimeLeft() > Duration::zero() && (!options_.keep_waiting || options_.keep_waiting())) {
      place_.ShareOutage(outage_);
      if (options_.on_wait) options_.on_wait(outage_);
      const Duration pause =
          std::min<Duration>(std::chrono::milliseconds(random_.Between(20, 100)), TimeLeft());
      auto absent = turn_ == Turn::kMine ? AwaitKey(pause) : AwaitTurn(pause);
      if (absent.ok() ? *absent : !IsOutage(absent.error())) return absent;
      if (!absent.ok()) outage_ = absent.error();
    }
    return false;
  }

  // Waits up to `wait` for the other threads of the client. Returns whether the key may be absent.
  Result<bool> AwaitTurn(Duration wait) {
    turn_ = place_.AwaitTurn(wait);
    if (turn_ == Turn::kBehindWaiter) {
      outage_ = place_.shared_outage();
      return false;
    }
    // The holder may have lost its key, and learns that only from its next renewal.
    if (turn_ == Turn::kBehindHolder) return AwaitKey(std::chrono::milliseconds(1));
    // The waiters of other clients back off, and would never be faster than this one.
    if (place_.EndsStreak(TimeSinceBoot())) Pause(kLongestBackoff / 2);
    return true;
  }

  // Waits up to `wait` for the key to be absent, and returns whether it is. All waiters see that at
  // once, so those that have lost before spread out, and most of them then need no put.
  Result<bool> AwaitKey(Duration wait) {
    if (polls_ || outage_) Pause(wait);
    auto absent = polls_ ? Poll() : Watch(wait);
    if (!absent.ok() || !*absent) return absent;
    const int lost = races_++ % (kMostLostRaces + 1);
    if (lost == 0) return true;
    watcher_.reset();  // Its events would be out of date after the pause.
    const Duration longest = std::min(put_took_ * (1 << lost), kLongestBackoff);
    Pause(longest * static_cast<int64_t>(random_.Between(0, 1000)) / 1000);
    return Poll();
  }

  void Pause(Duration time) const { std::this_thread::sleep_for(std::min(time, TimeLeft())); }

  // Follows the lock's key for up to `wait`, and returns whether it is absent. Expired keys are
  // removed a little late, so the expiry time counts too, by the cluster's clock.
  Result<bool> Watch(Duration wait) {
    if (!watcher_) {
      watcher_.emplace(client_, WatchedKeys{.key = lease_.key},
                       WatchOptions{.timeout = kOutageAfter, .restarts = true});
      holder_.reset();
      cluster_time_.reset();
    }
    const auto next = watcher_->NextWithin(wait);
    if (!next.ok()) {
      polls_ = next.error().reason == Reason::kOverloaded || IsPartsRefusal(next.error());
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
    if (!get.ok() && !IsPartsRefusal(get.error())) return get.error();
    outage_.reset();
    if (!get.ok()) return false;  // A key with parts holds the lock like any other key.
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
  LockQueues::Place& place_;
  Lease& lease_;
  Turn turn_ = place_.AwaitTurn(Duration::zero());
  const Duration began_ = TimeSinceBoot();
  int races_ = 0;  // How often the key was seen absent. The waiter has lost all these races.
  Duration put_took_{};
  std::optional<Error> outage_;  // Set if the latest call failed because of an outage.
  Random random_{DrawClientNumber()};
  bool is_ttl_too_short_ = false;
  bool polls_ = false;  // The cluster has too many watches, or the key has parts.
  std::optional<Watcher> watcher_;
  std::optional<WatchEvent> holder_;      // The lock's key, as the watcher knows it.
  std::optional<Duration> cluster_time_;  // The cluster's Unix time minus TimeSinceBoot().
};

}  // namespace

Result<bool> AcquireLease(const Client& client, const LockOptions& options,
                          LockQueues::Place& place, Lease& lease) {
  return Acquisition(client, options, place, lease).Run();
}

}  // namespace kvd::client
