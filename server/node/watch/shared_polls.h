// The polls of a node's watches. Equal lanes share one poll, and its page is kept for a moment for
// watchers that come to the same lane a little later. A thousand watchers of one prefix thus cost
// the owners as much as one.
//
// Polls that catch up may read the disk and bring large pages, so only a few run at a time. A poll
// that is refused is sent once more before its watches are told.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/lookup_map.h"
#include "server/node/core/context.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/subrequests.h"
#include "server/node/watch/lane.h"

namespace kvd::node {

class SharedPolls {
 public:
  static constexpr size_t kMaxCatchingUp = 16;
  static constexpr uint32_t kSmallPageBytes = 16U << 10U;  // The limit of a poll that waits.
  static constexpr uint64_t kMaxKeptBytes = 16U << 20U;
  static constexpr Duration kKeptFor = std::chrono::seconds(2);

  struct Ended {
    LanePtr lane;
    std::vector<WatchId> watches;
    std::variant<LaneStep, Refusal> result;  // A step is also kept, if it has moved.
  };
  using OnEnded = std::function<void(const Ended&)>;

  SharedPolls(const Context& context, const Admission& admission, Subrequests& subrequests,
              OnEnded on_ended)
      : context_(context),
        admission_(admission),
        subrequests_(subrequests),
        on_ended_(std::move(on_ended)) {}

  // The step behind `lane`, if it is kept; else nullptr. Valid until the next Trim().
  [[nodiscard]] const LaneStep* Find(const Lane& lane) const;

  // Has `lane` polled for `watch`, unless such a poll is there already.
  void Ask(const LanePtr& lane, WatchId watch);

  // Sends the polls that catch up, as far as their number allows, for pages of `max_bytes`. Those
  // without a watch for which `is_open` holds are dropped.
  void SendQueued(uint32_t max_bytes, const std::function<bool(WatchId)>& is_open);

  // Drops the oldest kept steps, down to the limits.
  void Trim();
  [[nodiscard]] Instant NextWakeAt() const {
    return order_.empty() ? Instant::max() : order_.front().until;
  }

  // The memory of the polls that are not answered.
  [[nodiscard]] uint64_t bytes() const { return bytes_; }

 private:
  struct Poll {
    LanePtr lane;
    std::vector<WatchId> watches = {};
    bool was_refused = false;
  };
  struct Kept {
    LanePtr lane;
    Instant until;
    uint64_t bytes = 0;
  };

  void Send(uint64_t number, uint32_t max_bytes);
  void OnResult(uint64_t number, Result result);
  [[nodiscard]] Poll Take(uint64_t number);
  void Keep(const LanePtr& lane, const LaneStep& step);

  const Context& context_;
  const Admission& admission_;
  Subrequests& subrequests_;
  const OnEnded on_ended_;

  // The keys of `numbers_` and `steps_` point into the lanes of `polls_` and `order_`.
  LookupMap<uint64_t, Poll> polls_;
  LookupMap<std::string_view, uint64_t> numbers_;
  uint64_t last_number_ = 0;
  uint64_t bytes_ = 0;
  std::deque<uint64_t> queued_;
  size_t catching_up_ = 0;

  LookupMap<std::string_view, LaneStep> steps_;
  std::deque<Kept> order_;
  uint64_t kept_bytes_ = 0;
};

}  // namespace kvd::node
