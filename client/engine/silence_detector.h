// Tracks when a node last responded on a connection, to distinguish a lost operation from a queued
// one. A busy node responds late, but it keeps responding. A client that retried every slow
// operation would multiply the load of nodes that are already overloaded.
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <algorithm>

#include "common/clock.h"

namespace kvd::client {

class SilenceDetector {
 public:
  void OnResponse(Instant sent_at, Instant now) {
    heard_at_ = std::max(heard_at_, now);
    answered_ = std::max(answered_, sent_at);
    unanswered_since_ = Instant::max();
  }

  // Returns the time at which an operation sent at `sent_at` counts as lost: after the node has
  // been silent for `limit`, or once it has answered an operation sent at least `limit` later. If
  // the result is after `now`, call again at that time. With a zero `limit`, nothing is ever lost.
  [[nodiscard]] Instant LostAt(Instant sent_at, Duration limit, Instant now) const {
    if (limit == Duration::zero()) return Instant::max();
    if (answered_ - limit >= sent_at) return now;
    return std::max(sent_at, heard_at_) + limit;
  }

  // Records that an attempt has timed out, and returns whether the node is silent. Operations with
  // short timeouts end before `limit`, so the silence counts from the oldest attempt since the last
  // response. With a zero `limit`, it is enough that nothing has arrived during this attempt.
  [[nodiscard]] bool OnTimeout(Instant sent_at, Duration limit, Instant now) {
    if (limit == Duration::zero()) return heard_at_ <= sent_at;
    unanswered_since_ = std::min(unanswered_since_, std::max(sent_at, heard_at_));
    return now - unanswered_since_ >= limit;
  }

 private:
  Instant heard_at_{};  // The time of the last response; the clock's epoch if none.
  Instant answered_{};  // The latest send time of any answered operation.
  Instant unanswered_since_ = Instant::max();
};

}  // namespace kvd::client
