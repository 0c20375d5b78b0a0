// What time it is by the clock of each member, as far as this node knows. Only expiry asks.
//
// A node's clock is the wall clock at its start, and follows the monotonic clock from then on. It
// is drawn towards the wall clock by 1 % at most, so a wall clock that jumps moves nothing.
// Heartbeats carry it to the peers. The clock of a silent member is taken to run on, and is passed
// to nodes that have started since. Otherwise one failure would leave two clocks, and no way to
// tell which of them is wrong.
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

  // REQUIRES: founded, for these two.
  void OnHeartbeat(NodeId peer, const Incarnation& incarnation, const Heartbeat& heartbeat);
  void AddTo(Heartbeat& heartbeat) const;

  // nullopt, here and below: not known.
  [[nodiscard]] std::optional<UnixMillis> Of(NodeId member) const;

  // How far the member's clock is ahead of this node's.
  [[nodiscard]] std::optional<std::chrono::milliseconds> LeadOf(NodeId member) const;

  // The middle one of the members' clocks that are known, or the slower of two in the middle.
  // REQUIRES: founded.
  [[nodiscard]] std::optional<UnixMillis> Median() const;

  // How far the wall clock is ahead of this node's clock: by the time that the machine was
  // suspended, or that the wall clock was set.
  [[nodiscard]] std::chrono::milliseconds WallClockLead() const { return wall_clock_lead_; }

 private:
  struct Reading {
    std::chrono::microseconds offset{};  // Of the clock against this node's instants.
    Instant taken;
    std::optional<Incarnation> incarnation = {};  // Of a peer that told it itself.
  };

  [[nodiscard]] Reading ReadingOf(UnixMillis time) const;
  [[nodiscard]] UnixMillis TimeBy(const Reading& reading) const;

  const Context& context_;
  std::optional<Reading> own_;
  std::chrono::milliseconds wall_clock_lead_{};
  std::map<NodeId, Reading> peers_;
};

}  // namespace kvd::node
