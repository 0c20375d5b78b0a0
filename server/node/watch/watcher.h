// One watch of a client: its lanes, and the update that is being collected for it.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/node/watch/lane.h"

namespace kvd::node {

class Watcher {
 public:
  struct Slot {
    LanePtr lane;
    // The lanes whose polls it waits for: its own, and its part Toward() a moment. The first goes
    // on waiting while the second moves `lane`, because polls cannot be cancelled.
    LanePtr asked = nullptr;
    LanePtr asked_toward = nullptr;
    bool is_exact = false;   // As in LaneStep.
    bool is_placed = false;  // Owners have found its cursors in their logs, and named their reigns.
    UnixMillis as_of = 0;    // When the lane last had all events.
    std::pair<NodeId, uint32_t> owner = {};  // The node and shard that served it last; 0: none.
  };

  // `token_head`: from TokenHead().
  Watcher(const std::vector<LanePtr>& lanes, std::string token_head, uint32_t shards);

  // Begins anew with `lanes`, and adds `state`, which has all keys up to their cursors, to the next
  // update. REQUIRES: no lane was polled yet.
  void BeginBehind(std::shared_ptr<const WatchPage> state, const std::vector<LanePtr>& lanes);

  [[nodiscard]] std::vector<Slot>& slots() { return slots_; }
  [[nodiscard]] const std::vector<Slot>& slots() const { return slots_; }
  [[nodiscard]] const WatchQuery& query() const { return slots_.front().lane->poll.query; }

  // Ends the wait for the poll of `lane`, and returns the place in slots() that waited; nullopt if
  // the lane was joined since.
  struct Asked {
    size_t place = 0;
    bool is_toward = false;
  };
  [[nodiscard]] std::optional<Asked> EndWait(const Lane& lane);

  // Moves the slot at `place` on, and adds the events to the next update. May add a slot at the
  // end, or remove one.
  void Take(size_t place, const LaneStep& step);

  // Likewise for a StepOfWhole(), which leaves the other slots as they are.
  void TakePart(size_t place, const LaneStep& step);

  // Whether the client should be sent an update at once.
  [[nodiscard]] bool HasNews() const {
    return !pages_.empty() || (!was_caught_up_ && IsCaughtUp());
  }

  // Returns the next update, without its id and its cluster's.
  [[nodiscard]] WatchUpdate TakeUpdate();

  // Returns only its events.
  [[nodiscard]] std::vector<std::shared_ptr<const WatchPage>> TakePages();

 private:
  [[nodiscard]] bool IsCaughtUp() const;
  void JoinSameOwner(size_t place);

  std::vector<Slot> slots_;
  std::string token_head_;
  uint32_t shards_;
  std::vector<std::shared_ptr<const WatchPage>> pages_;
  bool was_caught_up_ = false;
};

}  // namespace kvd::node
