// A client of an atomic watch in a World.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {

// A client that keeps a map, and changes it only at the end of an update.
class AtomicMirror {
 public:
  AtomicMirror(World& world, NodeId node, WatchRequest request)
      : world_(world), node_(node), id_{++last_id} {
    request.atomic = true;
    world_.at(node_).OnWatch(id_, request, world_.now());
    world_.Settle();
  }

  // Reads for `time`. Returns the new states, each as the beginnings of its values by key.
  std::vector<std::string> Read(Duration time = std::chrono::milliseconds(200)) {
    for (const Instant until = world_.now() + time; world_.now() < until;) {
      if (!ReadOnce()) world_.Pass(std::chrono::milliseconds(5));
    }
    return std::exchange(states, {});
  }

  bool ReadOnce() {
    const std::vector<WatchUpdate> updates = world_.TakeUpdates(node_, id_);
    for (const WatchUpdate& update : updates) Apply(update);
    if (updates.empty() || end) return false;
    world_.at(node_).OnWatchSent(id_, world_.now());
    world_.Settle();
    return true;
  }

  std::optional<WatchUpdate> last;  // Without `more`.
  std::optional<Refusal> end;
  std::map<PartitionId, UnixMillis> times;
  std::vector<std::string> states;  // Since the last Read().
  int parts = 0;
  size_t events = 0;

 private:
  void Apply(const WatchUpdate& update) {
    end = update.end;
    for (const auto& page : update.pages) {
      for (const WatchEvent& event : page->events) held_.push_back(event);
    }
    parts += update.more ? 1 : 0;
    if (update.more || end) return;
    EXPECT_TRUE(update.atomic && update.caught_up);
    last = update;
    for (const auto& [partition, time] : update.times) times[partition] = time;
    if (held_.empty()) return;
    events += held_.size();
    for (const WatchEvent& event : std::exchange(held_, {})) {
      if (event.kind == WatchEvent::Kind::kRestart) continue;  // No test deletes a key before one.
      values_.erase(event.key);
      if (event.kind == WatchEvent::Kind::kPut)
        values_[event.key] = event.value.view().substr(0, 2);
    }
    std::string& state = states.emplace_back();
    for (const auto& [key, value] : values_) state += (state.empty() ? "" : " ") + value;
  }

  static inline uint64_t last_id = 1000;
  World& world_;
  NodeId node_;
  WatchId id_;
  std::vector<WatchEvent> held_;
  std::map<std::string, std::string> values_;
};

}  // namespace kvd::node
