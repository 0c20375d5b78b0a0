// Tracks when a node last responded on a stream, to distinguish a lost operation from a queued one.
// A busy node responds late, but it keeps responding. A client that retried every slow operation
// would multiply the load of nodes that are already overloaded.
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <algorithm>

#include "client/net/resolve.h"
#include "common/clock.h"

namespace kvd::client {

class Hearing {
 public:
  void OnAnswer(Deadline sent_at, Deadline now) {
    heard_at_ = std::max(heard_at_, now);
    answered_ = std::max(answered_, sent_at);
  }

  // Returns the time at which an operation sent at `sent_at` counts as lost: after the node has
  // been silent for `limit`, or once it has answered an operation sent at least `limit` later. If
  // the result is after `now`, call again at that time. With a zero `limit`, nothing is ever lost.
  [[nodiscard]] Deadline TooLongAt(Deadline sent_at, Duration limit, Deadline now) const {
    if (limit == Duration::zero()) return Deadline::max();
    if (answered_ - limit >= sent_at) return now;
    return std::max(sent_at, heard_at_) + limit;
  }

  // Whether the node has sent no response since `sent_at`, or none during the last `limit`. A zero
  // `limit` disables the second test.
  [[nodiscard]] bool IsSilent(Deadline sent_at, Duration limit, Deadline now) const {
    return heard_at_ <= sent_at || (limit > Duration::zero() && now - heard_at_ >= limit);
  }

 private:
  Deadline heard_at_{};  // The time of the last response; the clock's epoch if none.
  Deadline answered_{};  // The latest send time of any answered operation.
};

}  // namespace kvd::client
