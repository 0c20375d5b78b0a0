// How long answers have taken lately, the quickest of them. This shows how far away the asked node
// and the nodes behind it are. If a near node is silent for that long, the operation may be lost;
// with a far node it need not be. A queue at the node hardly matters, because a quicker answer
// corrects the value at once.
//
// Threading: thread-safe.
#pragma once

#include <atomic>

#include "common/clock.h"

namespace kvd::client {

class AnswerTime {
 public:
  void Note(Duration took) {
    const Duration known = time_;
    time_ = took < known ? took : known + (took - known) / 16;
  }

  // `limit` is for who is near; zero: there is none.
  [[nodiscard]] Duration Extend(Duration limit) const {
    return limit == Duration::zero() ? limit : limit + 2 * time_.load();
  }

 private:
  // Before the first answer it may be another continent. Who is frozen is found by connecting,
  // before anything is asked.
  static constexpr Duration kUnknown = std::chrono::milliseconds(500);

  std::atomic<Duration> time_{kUnknown};
};

}  // namespace kvd::client
