// Keeps one watch without values for each key that commands wait for, and for a few seconds longer,
// because workers soon wait again. A watch begins with the key's state, and so does one that has
// restarted, so no write is missed.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "common/lookup_map.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class KeyWatches {
 public:
  static constexpr Duration kLinger = std::chrono::seconds(3);

  using OnKey = std::function<void(const std::string& key)>;

  // They are called when a key may have got a new value, and when it may have been deleted.
  KeyWatches(Backend& backend, OnKey on_write, OnKey on_deletion)
      : backend_(backend), on_write_(std::move(on_write)), on_deletion_(std::move(on_deletion)) {}

  // Adding a key twice is a no-op. All below requires that the key was added and not removed.
  void Add(const std::string& key);
  void Remove(const std::string& key);

  // Whether a read that began at `time` may have missed the key's value.
  [[nodiscard]] bool IsWrittenSince(const std::string& key, Instant time) const {
    return watches_.at(key).written_at >= time;
  }

  // The same for its deletion or expiry.
  [[nodiscard]] bool IsDeletedSince(const std::string& key, Instant time) const {
    return watches_.at(key).deleted_at >= time;
  }

  // The key was absent at some moment after `time`, so the writes before then do not matter.
  void OnAbsent(const std::string& key, Instant time);

 private:
  struct Watch {
    node::WatchId id = {};
    Instant written_at = Instant::min();  // When the last write was reported.
    Instant deleted_at = Instant::min();
    std::optional<Instant> removed_at = {};
    bool has_timer = false;
    bool has_caught_up = false;
  };

  void Open(const std::string& key);
  void OnUpdate(const std::string& key, const node::WatchUpdate& update);
  void CloseIfIdle(const std::string& key);

  Backend& backend_;
  const OnKey on_write_;
  const OnKey on_deletion_;
  LookupMap<std::string, Watch> watches_;
};

}  // namespace kvd::resp
