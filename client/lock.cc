#include "client/lock.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "client/lock_keeper.h"
#include "client/own_errors.h"
#include "client/write_ids.h"
#include "common/bytes.h"
#include "common/random.h"
#include "config/units.h"

namespace kvd::client {
namespace {

constexpr size_t kMaxHolderBytes = 1024;
constexpr int kMostLateAnswers = 3;

Error TtlTooShort(const Lease& lease) {
  return {.kind = ErrorKind::kTimedOut,
          .message = fmt::format("the cluster answers too slowly to keep the lock {} with a TTL of "
                                 "{}; choose a longer TTL",
                                 Quoted(lease.key), config::FormatDuration(lease.ttl)),
          .timed_out = true};
}

// Puts the key if it is absent; false: it exists. After a late answer the lock may be over, or
// nearly so. It is then given back and taken anew.
Result<bool> TakeLease(const Client& client, Lease& lease) {
  for (int late = 0; late < kMostLateAnswers; ++late) {
    lease.sent_at = TimeSinceBoot();
    const auto put =
        client.Put(lease.key, lease.value, {.if_exists = false, .expiry = Expiry::Ttl(lease.ttl)});
    if (!put.ok()) return put.error();
    if (!put->written()) return false;
    lease.token = lease.version = put->version;
    if (TimeSinceBoot() - lease.sent_at < Duration(lease.ttl) / 2) return true;
    const auto deleted = client.Delete(lease.key, {.if_version = lease.version});
    if (!deleted.ok()) return deleted.error();
  }
  return TtlTooShort(lease);
}

bool IsOutage(const Error& error) {
  return error.kind == ErrorKind::kUnreachable || error.kind == ErrorKind::kTimedOut ||
         error.reason == Reason::kNoMajority || error.reason == Reason::kNodeDraining ||
         error.reason == Reason::kNodeJoining || error.reason == Reason::kOverloaded;
}

// False: the wait is over first. It reads, because a put that fails costs an entry in the log.
Result<bool> AwaitAbsence(const Client& client, std::string_view key, const LockOptions& options,
                          Duration began) {
  Random random(DrawClientNumber());
  while (true) {
    const Duration waited = TimeSinceBoot() - began;
    if (waited >= options.wait || (options.keep_waiting && !options.keep_waiting())) return false;
    const Duration pause = std::chrono::milliseconds(random.Between(20, 100));
    std::this_thread::sleep_for(std::min(pause, options.wait - waited));
    const auto exists = client.Exists(key);
    if (!exists.ok() && IsOutage(exists.error())) continue;  // A standby outlasts it.
    if (!exists.ok()) return exists.error();
    if (!exists->version) return true;
  }
}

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
  const Duration began = TimeSinceBoot();
  Lease lease{.key = std::string(key),
              .value = fmt::format("{} {:016x}", options.holder, DrawClientNumber()),
              .ttl = options.ttl};
  while (true) {
    const auto taken = TakeLease(client, lease);
    if (!taken.ok()) return taken.error();
    if (*taken) break;
    const auto absent = AwaitAbsence(client, key, options, began);
    if (!absent.ok()) return absent.error();
    if (!*absent) return std::optional<Lock>();
  }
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
