// The leader's view of one follower: how much of the log it has, and what may be sent to it now.
//
//   probe      the match index is unknown: one request at a time
//   replicate  the match index is known: requests are pipelined, up to a window in bytes
//   snapshot   the entries that the follower needs are compacted: it gets a snapshot first
//
// Heartbeats (beats) detect lost messages. The reply to a beat that was sent after a request shows
// whether the request arrived.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/clock.h"
#include "common/types.h"
#include "server/raft/messages.h"

namespace kvd::raft {

inline constexpr Duration kPinTimeout = std::chrono::minutes(1);

class Progress {
 public:
  enum class Mode : uint8_t { kProbe, kReplicate, kSnapshot };

  // What the leader must do after the reply to a beat.
  enum class Repair : uint8_t {
    kNone,
    kSend,         // Entries were lost: resend from next().
    kConfirm,      // The entries arrived, but the reply was lost: ask again.
    kInstallAgain  // Resend the InstallRequest.
  };

  // `presumed`: how much of the log the follower probably has; see needs_after().
  Progress(Index next, Instant now, Index match = 0, Index presumed = 0)
      : match_(match), next_(next), presumed_(presumed), heard_at_(now) {}

  [[nodiscard]] Mode mode() const { return mode_; }
  [[nodiscard]] Index match() const { return match_; }
  [[nodiscard]] Index next() const { return next_; }
  // The time of the follower's last reply, or of construction if there was none.
  [[nodiscard]] Instant heard_at() const { return heard_at_; }
  [[nodiscard]] bool was_heard() const { return was_heard_; }
  [[nodiscard]] bool link_down() const { return link_down_; }

  // The follower will need the entries after this index. That is its match index once that is
  // known, and the index of its snapshot during a transfer. Only log retention depends on it.
  [[nodiscard]] Index needs_after() const { return std::max(match_, presumed_); }

  // Whether the follower has just said that it lacks entry next(). Otherwise next() is a guess.
  [[nodiscard]] bool lacks_next() const { return lacks_next_; }

  void Heard(Instant now);

  // Asks anew where the logs match, beginning with the entry before `next`.
  void ProbeAt(Index next);

  // True while nothing may be sent until the follower replies, because its link may be down.
  [[nodiscard]] bool is_paused() const { return mode_ == Mode::kProbe && probing_; }

  [[nodiscard]] bool CanSend(uint64_t window_bytes) const;

  // Records that an append was sent whose last entry is `last`, or next() - 1 if it has no entries.
  // `round` is the number of the latest heartbeat sent before it.
  void Sent(Index last, uint64_t bytes, uint64_t round);

  // Records that the follower has the log up to `index` on disk. `first` is the first index of the
  // leader's log. Returns whether match() advanced.
  bool Accepted(Index index, Index first);

  // Records that the follower rejected the request with previous_index `previous`. The logs may
  // match at `agreed` or below. Returns false if the rejection is stale.
  bool Rejected(Index previous, Index agreed);

  // Treats the requests in flight as lost, then pauses as Pause() does.
  void LinkDown(uint64_t round);

  // Nothing is sent while entries for this follower are being read from disk.
  void BeginFetch() { fetching_ = true; }
  void EndFetch() { fetching_ = false; }
  [[nodiscard]] bool fetching() const { return fetching_; }

  // Stops sending until the follower answers a heartbeat with a number above `round`.
  void Pause(uint64_t round);

  void BeginSnapshot();
  void SnapshotSent(SnapshotPoint snapshot, uint64_t round);
  void SnapshotFailed(uint64_t round);

  // A transfer pins the log after `index`, which only the first call sets. `bytes` have arrived.
  // The pin lasts until Unpin(), or until the follower has made no progress for kPinTimeout.
  void SnapshotAdvanced(Index index, uint64_t bytes, Instant now);
  void RenewPin(Instant now) { pinned_until_ = now + kPinTimeout; }
  void Unpin() { pinned_until_ = Instant::min(); }
  [[nodiscard]] bool IsPinned(Instant now) const { return now < pinned_until_; }
  [[nodiscard]] uint64_t snapshot_bytes() const { return snapshot_bytes_; }

  // The snapshot that was sent and is to be installed.
  [[nodiscard]] const std::optional<SnapshotPoint>& snapshot() const { return snapshot_; }
  void InstallSent(uint64_t round) { sent_round_ = round; }

  // Records that beat `round` was sent with the commit index `commit`. BeatAnswered() records the
  // reply, in which `last` is the follower's last index.
  void BeatSent(uint64_t round, Index commit) {
    beat_round_ = round;
    beat_commit_ = commit;
  }
  [[nodiscard]] uint64_t beat_round() const { return beat_round_; }
  [[nodiscard]] Repair BeatAnswered(uint64_t round, Index last);
  [[nodiscard]] uint64_t answered_round() const { return answered_round_; }

  // Whether the follower has all entries up to `last`, knows that they are committed, and has
  // answered the latest beat. Further beats then only prove that the leader is alive.
  [[nodiscard]] bool HasHeardAll(Index last) const {
    return mode_ == Mode::kReplicate && !link_down_ && match_ == last && beat_commit_ == last &&
           answered_round_ == beat_round_;
  }

 private:
  struct InFlight {
    Index last = 0;
    uint64_t bytes = 0;
  };

  void BecomeProbe() { ProbeAt(match_ + 1); }
  void ClearInFlight();

  Mode mode_ = Mode::kProbe;
  Index match_ = 0;
  Index next_;
  Index presumed_;
  Instant heard_at_;
  Instant pinned_until_ = Instant::min();
  bool lacks_next_ = false;
  bool was_heard_ = false;
  bool link_down_ = false;
  bool probing_ = false;  // A probe is in flight.
  bool fetching_ = false;
  std::deque<InFlight> in_flight_;
  uint64_t in_flight_bytes_ = 0;
  std::optional<SnapshotPoint> snapshot_;
  uint64_t snapshot_bytes_ = 0;
  uint64_t sent_round_ = 0;  // The number of the last heartbeat before the latest request.
  uint64_t beat_round_ = 0;
  Index beat_commit_ = 0;
  uint64_t answered_round_ = 0;
};

}  // namespace kvd::raft
