// The page cache of a port. A long script finds pages in it too, instead of running again for each.
//
// Threading: thread-safe, for the port's thread and the worker's.
#pragma once

#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "server/resp/collections/page_cache.h"

namespace kvd::resp {

class SharedPageCache final : public PageCache {
 public:
  void Forget(std::string_view key) override {
    const absl::MutexLock lock(&mu_);
    PageCache::Forget(key);
  }

  void SetCapacity(size_t bytes) override {
    const absl::MutexLock lock(&mu_);
    PageCache::SetCapacity(bytes);
  }

 private:
  StoredPage Load(std::string_view name) override {
    const absl::MutexLock lock(&mu_);
    return PageCache::Load(name);
  }

  void Store(std::string_view name, StoredPage entry) override {
    const absl::MutexLock lock(&mu_);
    PageCache::Store(name, std::move(entry));
  }

  absl::Mutex mu_;  // Guards the base class.
};

}  // namespace kvd::resp
