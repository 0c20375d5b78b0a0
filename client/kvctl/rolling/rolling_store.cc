#include "client/kvctl/rolling/rolling_store.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <utility>

#include "client/api/boot_time.h"
#include "client/kvctl/jobs/follow.h"
#include "common/reserved_keys.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The lock must outlast the failover of its own partition, also if a host is switched off.
constexpr std::chrono::seconds kRollingLockTtl{30};

// After this time, the same command is more probably meant for a new purpose.
constexpr std::chrono::hours kRollingProgressTtl{24};

std::string RollingKey(const Uuid& cluster_id, std::string_view name) {
  return fmt::format("{}{{rolling}}:{}:{}", kReservedPrefix, cluster_id.ToString(), name);
}

Failure RollingLockRefused(const client::Error& error) {
  Failure failure = WithPrefix("no command was run, because the lock failed: ", FromError(error));
  if (error.reason != Reason::kPermissionDenied) return failure;
  return WithSuffix(failure, "; if you are sure that no other run is under way, add --no-lock");
}

}  // namespace

RollingStore::RollingStore(Session& session, const Uuid& cluster_id)
    : session_(session),
      lock_key_(RollingKey(cluster_id, "lock")),
      progress_key_(RollingKey(cluster_id, "progress")) {}

Result<> RollingStore::Lock() {
  const std::string self = fmt::format("{} pid {}", session_.settings().asked_by, getpid());
  auto lock = client::Lock::Acquire(session_.cluster(), lock_key_,
                                    {.ttl = kRollingLockTtl, .holder = self});
  if (!lock.ok()) return RollingLockRefused(lock.error());
  lock_ = *std::move(lock);
  if (lock_) return Ok();
  const auto holder = session_.cluster().LockHolder(lock_key_, {.timeout = kPollLimit});
  return Failure{
      .exit_code = ExitCode::kNotWritten,
      .reason = "LOCK_HELD",
      .message = fmt::format("another kvctl rolling is under way, by {}; wait for its end. If it "
                             "was killed, its lock expires within {}",
                             holder.ok() ? holder->value_or("somebody") : "somebody",
                             config::FormatDuration(kRollingLockTtl))};
}

Result<> RollingStore::CheckLock() const {
  return !lock_ || lock_->held() ? Ok() : LockLost();
}

Failure RollingStore::LockLost() {
  return {.exit_code = ExitCode::kDegraded,
          .reason = "LOCK_LOST",
          .message = "the lock that keeps other runs out was lost; see kvctl status"};
}

client::Result<std::optional<RollingProgress>> RollingStore::Load(Duration timeout) const {
  if (!lock_) return std::optional<RollingProgress>();
  const auto get = session_.cluster().Get(progress_key_, {.timeout = timeout});
  if (!get.ok()) return get.error();
  if (!get->entry || !get->expires) return std::optional<RollingProgress>();
  // The cluster's own clock tells how long ago the key was written.
  const Duration age = kRollingProgressTtl - get->expires->in;
  return DecodeRollingProgress(get->entry->value, client::TimeSinceBoot() - age);
}

client::Result<bool> RollingStore::Save(const RollingProgress* progress, Duration timeout) const {
  if (!lock_) return true;
  client::BatchItem write{.key = progress_key_};
  if (progress != nullptr) {
    write.value = EncodeRollingProgress(*progress, client::TimeSinceBoot());
    write.expiry = client::Expiry::Ttl(kRollingProgressTtl);
  }
  // A batch would not do in a cluster that was founded without key tags.
  const auto saved = session_.cluster().Transact({lock_->guard(), write}, {.timeout = timeout});
  if (!saved.ok()) return saved.error();
  return saved->written();
}

}  // namespace kvd::kvctl
