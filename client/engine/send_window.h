// Limits the bytes of the large writes that one node has not answered, and decides which waiting
// write is sent next. proto/README.md states the rule, which the clients in all languages keep.
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "client/error.h"
#include "common/clock.h"

namespace kvd::client {

class SendWindow {
 public:
  struct Write {
    uint64_t tag = 0;  // Unique among the writes that have not left.
    size_t bytes = 0;
    Instant deadline = Instant::max();
    bool is_unanswered = false;  // An earlier attempt may have been applied.
  };

  // What the end of an attempt says about the node and the link to it.
  enum class Feedback { kNone, kAnswered, kCongested };
  [[nodiscard]] static Feedback FeedbackOf(const Error& error);

  // Smaller writes neither count nor wait.
  [[nodiscard]] static bool IsLarge(size_t bytes) { return bytes > size_t{8} << 10U; }

  // Returns true if the write is admitted at once. Otherwise it waits for AdmitNext().
  [[nodiscard]] bool Enter(const Write& write, Instant now);

  // Admits a waiting write, if one may be sent, and returns its tag. Call it after every change.
  [[nodiscard]] std::optional<uint64_t> AdmitNext(Instant now);

  // Ends the wait or the attempt of a write. REQUIRES: it has entered.
  void Leave(uint64_t tag, Feedback feedback, Instant now);

  // How long the admitted writes may delay an answer; zero if there are none.
  [[nodiscard]] Duration delay() const;

 private:
  struct Admitted {
    size_t bytes = 0;
    size_t load = 0;  // The bytes in flight, with this write.
    Instant at;
  };

  [[nodiscard]] bool Fits(size_t bytes) const {
    return in_flight_ == 0 || in_flight_ + bytes <= size_;
  }
  [[nodiscard]] Duration ExpectedTime(size_t load) const;
  void Admit(const Write& write, Instant now);
  void OnAnswered(const Admitted& write, Instant now);
  void OnCongested(const Admitted& write, Instant now);

  size_t size_ = size_t{4} << 20U;
  size_t in_flight_ = 0;
  std::deque<Write> waiting_;
  std::map<uint64_t, Admitted> admitted_;  // By tag.
  size_t usual_load_ = size_;              // At which write_time_ was measured.
  Duration write_time_ = std::chrono::milliseconds(500);
  std::optional<Duration> shortest_;  // Of the answers since halved_at_.
  Instant halved_at_ = Instant::min();
};

}  // namespace kvd::client
