// Grants, in the first shard, all turns that the shards of a node take. Those with one key are
// granted in the order of their requests.
//
// - The turn for a snapshot lasts until its holder releases it.
// - The turn to acknowledge a chunk comes when its cost and all earlier costs have passed. One rate
//   thus holds for the node, however many peers send.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <deque>
#include <map>

#include "server/node/core/context.h"
#include "server/node/core/shard_message.h"

namespace kvd::node {

class Turns {
 public:
  Turns(const Context& context, ShardMail& mail) : context_(context), mail_(mail) {}

  void OnRequest(const TurnRequest& request);
  void OnRelease(const TurnRelease& release);

  void Advance();
  [[nodiscard]] Instant NextWakeAt() const {
    return paced_.empty() ? Instant::max() : paced_.front().at;
  }

 private:
  struct Paced {
    Instant at;
    uint32_t shard = 0;
  };

  void Pace(const TurnRequest& request);

  const Context& context_;
  ShardMail& mail_;
  std::map<TurnKey, std::deque<uint32_t>> queues_;  // The holder, and then the shards that wait.
  std::deque<Paced> paced_;                         // By ascending time.
  Instant paid_until_ = Instant::min();  // When all chunks so far would have arrived at the rate.
};

}  // namespace kvd::node
