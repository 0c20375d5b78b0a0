// Decides, from the errors of one operation's attempts, whether, where and when to retry. If there
// is no retry, it builds the final error of the operation.
//
// Once an attempt of a write has ended without a definite answer, the write's outcome is unknown.
// Only a definite answer to a retry with the same request id settles it. If a retry is refused, the
// outcome stays unknown, because the earlier attempt may still have been applied.
//
// Pure: it reads no clock. Threading: confined to its caller.
#pragma once

#include <optional>
#include <string>

#include "client/error.h"
#include "common/clock.h"
#include "common/random.h"

namespace kvd::client {

class Retry {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(5);
  static constexpr Duration kLongestPause = std::chrono::milliseconds(50);
  static constexpr Duration kLeastTime = std::chrono::milliseconds(50);

  // An attempt to read a page of a scan gets this multiple of the normal timeout.
  static constexpr int kPageTimeFactor = 5;

  // The same for a read that reserves its keys, and so waits for its turn at the node.
  static constexpr int kReserveTimeFactor = 10;

  struct Options {
    bool writes = false;

    // The user supplied the request id, so the write may have been sent and applied before.
    bool sent_before = false;

    // Try again until the deadline, not only once at each endpoint.
    bool persistent = false;

    Duration timeout{};      // The whole operation's time limit; only for error messages.
    Duration try_timeout{};  // The time limit of the first attempt; zero: no limit.
  };

  enum class Step {
    kStop,       // Give up, and call Conclude().
    kElsewhere,  // Retry at another endpoint, which may do better.
    kNeverHere,  // Do not retry at this endpoint.
    kHere,       // Retry at the same endpoint, after Pause().
    kNewBase,    // Retry with a newer RequestId::base (see bases.h). Nothing was applied.
  };

  Retry(const Options& options, uint64_t seed);

  [[nodiscard]] Step OnError(const Error& error);

  // Records why nothing could be sent. NODE_TOO_OLD, or else WRONG_CLUSTER, is kept, since it
  // explains the other errors.
  void OnUnreachable(const Error& error);

  // Records that the time ran out while the write waited in the SendWindow of `endpoint`.
  void OnNotSent(const std::string& endpoint);

  // Whether to start over after all endpoints have been tried. `has_connected`: the client has
  // reached an endpoint before, possibly for another operation.
  [[nodiscard]] bool MayAskAgain(bool has_connected) const;

  // Whether an attempt of the write may have been applied.
  [[nodiscard]] bool is_unanswered() const { return unanswered_; }

  // The delay before the next attempt: the node's retry_after, or else exponential backoff.
  [[nodiscard]] Duration Pause();

  // The timeout of the next attempt, which doubles after each attempt that timed out. Zero means no
  // limit.
  [[nodiscard]] Duration TryTimeout() const;

  // Returns how much time must be left before the deadline to start another attempt. A refused
  // write is known not to be applied, but a retry that times out would make its outcome unknown.
  [[nodiscard]] Duration LeastTime() const;

  // Returns the final error of a failed operation. `request_id` is its id as text, or empty.
  // REQUIRES: OnError(), OnUnreachable() or OnNotSent() was called.
  [[nodiscard]] Error Conclude(const std::string& request_id) const;

 private:
  [[nodiscard]] Step OnRefusal(const Error& error);
  [[nodiscard]] Error Outcome(const std::string& request_id) const;
  [[nodiscard]] Error Unknown(const std::string& request_id) const;

  const Options options_;
  Random random_;
  std::optional<Error> last_;          // The error of the last attempt that reached an endpoint.
  std::optional<Error> last_refusal_;  // The latest refusal; reported rather than a later timeout.
  std::optional<Error> unreachable_;
  std::optional<Error> not_admitted_;  // A node was too old, or in another cluster.
  bool unanswered_ = false;
  bool not_sent_ = false;
  bool stopped_ = false;  // An error ruled out further attempts.
  int timeouts_ = 0;
  Duration pause_ = kFirstPause;
  std::optional<Duration> asked_for_;
};

}  // namespace kvd::client
