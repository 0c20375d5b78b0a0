// The large collections that this node has lately read or written. An entry is used only when the
// key's owner has named its version, so it never has to be invalidated.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <string_view>

#include "server/resp/collections/lru_map.h"
#include "server/resp/commands/value.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class ValueCache {
 public:
  struct Entry {
    Version version = 0;
    Value value = {};
  };

  // The cache has an eighth of limits.max_inflight_bytes.
  explicit ValueCache(Backend& backend) : backend_(backend) {}

  [[nodiscard]] static bool IsWorthKeeping(const Value& value) {
    constexpr size_t kMinBytes = 2048;
    return value.is_set() && value.size() >= kMinBytes && !value.is_string();
  }

  // Version 0 if there is none.
  [[nodiscard]] Entry Find(std::string_view key) {
    const Entry* entry = entries_.Find(key);
    return entry != nullptr ? *entry : Entry();
  }

  // REQUIRES: if `value` is decoded, it was not changed since.
  void Put(std::string_view key, Version version, const Value& value) {
    const size_t decoded = value.collection() != nullptr ? value.collection()->footprint() : 0;
    entries_.Put(key, {version, value}, value.size() + decoded,
                 backend_.settings().limits.max_inflight_bytes / 8);
  }

  void Forget(std::string_view key) { entries_.Remove(key); }

 private:
  Backend& backend_;
  LruMap<Entry> entries_;
};

}  // namespace kvd::resp
