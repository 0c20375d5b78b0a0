// Remembers the keys on which a client's transactions have lately met other writers. Transactions
// reserve such keys when they read them.
//
// The time comes from the caller. Threading: thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/net/resolve.h"
#include "common/clock.h"

namespace kvd::client {

class HotKeys {
 public:
  static constexpr size_t kMaxKeys = 1024;  // Beyond these, the oldest are forgotten.
  static constexpr Duration kHotFor = std::chrono::seconds(10);

  void Add(const std::vector<std::string>& keys, Deadline now) ABSL_LOCKS_EXCLUDED(mu_);
  void Forget(const std::vector<std::string>& keys) ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool HasAny(const std::vector<std::string>& keys, Deadline now) const
      ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Hot {
    std::string key;
    Deadline until;
  };

  void ForgetLocked(std::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  std::list<Hot> oldest_first_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<std::string_view, std::list<Hot>::iterator> by_key_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client
