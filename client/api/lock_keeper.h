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
#include "client/result.h"
#include "common/clock.h"
#include "common/types.h"

namespace kvd::client {

// A lock as it was last written.
struct Lease {
  std::string key;
  std::string value;  // No other holder has the same.
  std::chrono::milliseconds ttl{};
  Version token = 0;
  Version version = 0;

  // When that write was first sent. The answer to a repetition may tell of a write long ago.
  Duration sent_at{};

  [[nodiscard]] Duration renew_at() const { return sent_at + Duration(ttl) / 3; }
  [[nodiscard]] Duration valid_until() const { return sent_at + Duration(ttl) / 10 * 9; }
};

class LockKeeper {
 public:
  using OnLost = std::function<void(const std::string& why)>;

  LockKeeper(std::shared_ptr<Core> core, Lease lease, OnLost on_lost);

  // Calls Release().
  ~LockKeeper();
  LockKeeper(const LockKeeper&) = delete;
  LockKeeper& operator=(const LockKeeper&) = delete;

  // As Lock's.
  [[nodiscard]] Version token() const { return lease_.token; }
  [[nodiscard]] Duration time_left() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool AwaitLoss(Duration timeout) const ABSL_LOCKS_EXCLUDED(mu_);
  Result<bool> Release() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Run();

  // Tries for as long as the lock is held. Returns why it failed; nullopt: the lock is renewed.
  std::optional<std::string> Renew();

  // False: it is too late.
  bool Extend(Duration valid_until) ABSL_LOCKS_EXCLUDED(mu_);

  const std::shared_ptr<Core> core_;
  const OnLost on_lost_;
  Lease lease_;  // Only the thread uses `version` and `sent_at`. The rest is constant.
  std::stop_source released_;

  mutable absl::Mutex mu_;
  Duration valid_until_ ABSL_GUARDED_BY(mu_);
  bool ended_ ABSL_GUARDED_BY(mu_) = false;  // Lost or released.
  std::thread thread_;
};

}  // namespace kvd::client
