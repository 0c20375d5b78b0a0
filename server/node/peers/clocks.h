// Estimates the clock of every member. Only expiry uses these clocks.
//
// A node's clock starts at the wall clock and then follows the monotonic clock. It is slewed
// towards the wall clock by at most 1 %, so it does not jump with the wall clock. Heartbeats carry
// the clock to the peers. When a member falls silent, the others keep estimating its clock, and
// pass the estimate to nodes that start later. Otherwise one failure among three replicas would
// leave two clocks, and no way to decide which of them is wrong.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "common/clock.h"
#include "common/incarnation.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"

namespace kvd::node {

class Clocks {
 public:
  explicit Clocks(const Context& context) : context_(context) {}

  void OnWallClock(UnixMillis wall);

  // OnHeartbeat() records the clocks that a peer reports. AddTo() puts this node's clock, and its
  // estimates for silent members, into an outgoing heartbeat. REQUIRES: the node has a topology.
  void OnHeartbeat(NodeId peer, const Incarnation& incarnation, const Heartbeat& heartbeat);
  void AddTo(Heartbeat& heartbeat) const;
  void ForgetPeer(NodeId peer) { peers_.erase(peer); }

  // The estimated time on `member`'s clock. nullopt if unknown, as in the next two methods.
  [[nodiscard]] std::optional<UnixMillis> Of(NodeId member) const;

  // How far the member's clock is ahead of this node's.
  [[nodiscard]] std::optional<std::chrono::milliseconds> LeadOf(NodeId member) const;

  // The median of the known clocks of members; for an even count, the earlier of the middle two.
  // REQUIRES: founded.
  [[nodiscard]] std::optional<UnixMillis> Median() const;

  // How far the wall clock is ahead of this node's clock, because the machine was suspended or the
  // wall clock was set.
  [[nodiscard]] std::chrono::milliseconds WallClockLead() const { return wall_clock_lead_; }

 private:
  struct Reading {
    std::chrono::microseconds offset{};  // The member's clock minus this node's monotonic time.
    Instant taken;
    std::optional<Incarnation> incarnation = {};  // Set if the peer itself reported the time.
  };

  [[nodiscard]] Reading ReadingOf(UnixMillis time) const;
  [[nodiscard]] UnixMillis TimeBy(const Reading& reading) const;

  const Context& context_;
  std::optional<Reading> own_;
  std::chrono::milliseconds wall_clock_lead_{};
  std::map<NodeId, Reading> peers_;
};

}  // namespace kvd::node
