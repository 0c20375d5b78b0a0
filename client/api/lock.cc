#include "client/lock.h"

#include <fmt/format.h>

#include <utility>

#include "client/api/lock_acquisition.h"
#include "client/api/lock_keeper.h"
#include "client/codec/lock_value.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "client/net/entropy.h"
#include "client/net/fork.h"
#include "client/transport/warning.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

constexpr size_t kMaxHolderBytes = 1024;

// The default of LockOptions::on_wait.
auto WarnOnceIfNeverReached(const Core& core) {
  return [&core, has_warned = false](const std::optional<Error>& outage) mutable {
    if (!outage || core.has_connected() || std::exchange(has_warned, true)) return;
    WarnNeverReached("a lock", *outage);
  };
}

}  // namespace

Lock::Lock(std::unique_ptr<LockKeeper> keeper) : keeper_(std::move(keeper)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() {
  LeakInForkedChild(keeper_);
}

Result<std::optional<Lock>> Lock::Acquire(const Client& client, std::string_view key,
                                          LockOptions options) {
  if (IsForkedChild()) return ForkError();
  if (options.holder.size() > kMaxHolderBytes) {
    return BadRequest(fmt::format("the name of the holder is {}, the limit is {}",
                                  FormatBytesBeside(options.holder.size(), kMaxHolderBytes),
                                  FormatBytes(kMaxHolderBytes)));
  }
  // A wrong key or TTL is refused before the wait in the queue.
  if (const auto put = Op::Put(key, "", {.expiry = Expiry::Ttl(options.ttl)}); !put.ok()) {
    return put.error();
  }
  if (!options.on_wait) options.on_wait = WarnOnceIfNeverReached(*client.core_);
  Lease lease{.key = std::string(key),
              .value = LockValue(options.holder, DrawClientNumber()),
              .ttl = options.ttl};
  const auto learning = client.core_->KeepLearning();
  auto place = std::make_unique<LockQueues::Place>(client.core_->lock_queues(), lease.key);
  const auto taken = AcquireLease(client, options, *place, lease);
  if (!taken.ok()) return taken.error();
  if (!*taken) return std::optional<Lock>();
  place->Hold();
  return std::optional(Lock(std::make_unique<LockKeeper>(
      client.core_, std::move(place), std::move(lease), std::move(options.on_lost))));
}

Result<std::optional<std::string>> Client::LockHolder(std::string_view key,
                                                      CallOptions options) const {
  const auto get = Get(key, {.timeout = options.timeout});
  if (!get.ok()) return get.error();
  return get->entry ? std::optional(HolderOfLockValue(get->entry->value)) : std::nullopt;
}

Version Lock::token() const {
  return keeper_->token();
}

BatchItem Lock::guard() const {
  return keeper_->guard();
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
