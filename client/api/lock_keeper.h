// Keeps an acquired lock: renews it on a thread of its own, and knows until when it is certainly
// held. lock.h has the rules.
//
// Threading: as Lock.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/api/boot_time.h"
#include "client/client.h"
#include "client/core/lock_queues.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/types.h"

namespace kvd::client {

// A held lock: the key that represents it in the store, as the holder last wrote that key.
struct Lease {
  std::string key;
  std::string value;  // The value of the lock's key, which is unique to this holder.
  std::chrono::milliseconds ttl{};
  Version token = 0;
  Version version = 0;

  // When the latest write of the key was first sent. The TTL counts from then, not from a retry.
  Duration sent_at{};

  [[nodiscard]] Duration renew_at() const { return sent_at + Duration(ttl) / 3; }
  [[nodiscard]] Duration valid_until() const { return sent_at + Duration(ttl) / 10 * 9; }
};

class LockKeeper {
 public:
  using OnLost = std::function<void(const std::string& why)>;

  LockKeeper(std::shared_ptr<Core> core, std::unique_ptr<LockQueues::Place> place, Lease lease,
             OnLost on_lost);

  ~LockKeeper();
  LockKeeper(const LockKeeper&) = delete;
  LockKeeper& operator=(const LockKeeper&) = delete;

  [[nodiscard]] Version token() const { return lease_.token; }
  [[nodiscard]] BatchItem guard() const {
    return {.key = lease_.key, .if_value = lease_.value, .action = BatchItem::Action::kCheck};
  }
  [[nodiscard]] Duration time_left() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool AwaitLoss(Duration timeout) const ABSL_LOCKS_EXCLUDED(mu_);
  Result<bool> Release() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Run();

  // Renews the lease, retrying while the lock is held. Returns why it failed; nullopt on success.
  std::optional<std::string> Renew();

  // Moves the end of the lease to `valid_until`. Returns false if the lease has already run out.
  bool Extend(Duration valid_until) ABSL_LOCKS_EXCLUDED(mu_);

  const std::shared_ptr<Core> core_;
  std::unique_ptr<LockQueues::Place> place_;  // Null once the lock is lost or released.
  const OnLost on_lost_;
  Lease lease_;  // Only thread_ uses `version` and `sent_at`. The other fields are constant.
  std::stop_source released_;

  mutable absl::Mutex mu_;
  Duration valid_until_ ABSL_GUARDED_BY(mu_);
  bool ended_ ABSL_GUARDED_BY(mu_) = false;  // The lock was lost or released.
  std::thread thread_;
};

}  // namespace kvd::client
