// Decides whether this node is slow, by comparing its disk and its link with those of its peers.
// A slow node hands its partitions over (node/replicas/leadership.h).
//
// The disk is measured by the time of a write to the log, and the link by the time of a probe, a
// large message that a peer sends back. A follower has both times too, and a handover shortens
// neither, so a node does not look healthy just because it has stepped back.
//
// The caller reports once per kPeriod. A period is bad if the node's time is at least 50 ms, and
// at least four times that of most nodes that have measured one, two at the least. A bad period
// scores 1 and a good one -2, and the node becomes slow at a score of 8. Both limits are then
// halved, and it stays slow until the bad periods have ceased for 20 s. Each relapse doubles that
// time, up to 10 minutes.
//
// Only a minority of the members is slow. If too many have decided so at the same moment, those
// with the higher ids withdraw.
//
// Pure. Threading: confined to one shard.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/slowness.h"
#include "common/types.h"

namespace kvd::heartbeat {

// The size of a probe, and of its echo.
inline constexpr size_t kProbeBytes = 32U << 10U;

// A slow disk or link has recovered if its time is below this. A probe takes so long at 10 Mbit/s.
inline constexpr Duration kRecoveredBelow = std::chrono::milliseconds(25);

// What a node has measured lately. A time is nullopt if there was nothing to measure.
struct Speed {
  std::optional<Duration> log_write = {};  // The quickest write to the log in one period.
  std::optional<Duration> probe = {};      // How much longer a probe took than a small message.

  friend bool operator==(const Speed&, const Speed&) = default;
};

class SlownessJudge {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(1);
  static constexpr Duration kFirstWait = std::chrono::seconds(20);
  static constexpr Duration kLongestWait = std::chrono::minutes(10);

  struct Peer {
    NodeId id;
    Speed speed = {};
    bool is_slow = false;
  };

  struct Period {
    NodeId self;
    size_t members = 0;  // All members, including this node and those that are down.
    Speed own = {};
    std::vector<Peer> peers = {};  // The peers that are reachable.

    // The longest delay of this node's timers. A busy machine lengthens all that the node measures,
    // so twice this delay is excused.
    Duration late{};

    // The replicated data that this node sends or receives, whichever is more. A full link only
    // counts as slow if the links of the peers could carry four times as much.
    uint64_t bytes_per_second = 0;

    // True if the node lacks many entries. A slow link then is still the bottleneck, though it may
    // be too full for any probe to come back.
    bool is_behind = false;
  };

  void Judge(const Period& period, Instant now);

  // Why this node is slow, with the times that decided it; nullopt if it is not slow.
  [[nodiscard]] const std::optional<Slowness>& verdict() const { return verdict_; }

  // True after a bad period of the link. Further probes are then needed to reach a verdict.
  [[nodiscard]] bool SuspectsLink() const { return link_.points > 0; }

 private:
  struct Score {
    int points = 0;
    Instant changed_at = {};
  };

  void JudgePart(Slowness::Part part, const Period& period, Instant now);
  void StepBack(const Slowness& why, Instant now);

  Score disk_;
  Score link_;
  std::optional<Slowness> verdict_;
  Instant last_bad_at_ = {};
  std::optional<Instant> recovered_at_;
  Duration wait_ = kFirstWait;
};

}  // namespace kvd::heartbeat
