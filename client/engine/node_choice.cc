// How the NodeTable chooses the node for an attempt, and in which order it dials nodes.

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "client/engine/nobody_answered.h"
#include "client/engine/node_table.h"

namespace kvd::client {
namespace {

// How long a dial runs alone before the next address is dialled too. Once TCP has connected, a
// client without any connection gives the handshake longer, so that it keeps to the given order.
constexpr Duration kHeadStartOfDial = std::chrono::milliseconds(150);
constexpr Duration kHeadStartOfHandshake = std::chrono::milliseconds(500);

// How long a dial is awaited by a call that another node has already turned away.
constexpr Duration kLastChance = std::chrono::seconds(2);

// These limits grow by the round trips of the probe, TCP, TLS, HTTP/2 and the Ping.
constexpr int kRoundTripsOfDial = 5;

// How long an address is not dialled after a failure, with and without another open connection.
constexpr Duration kSpareReconnectDelay = std::chrono::milliseconds(500);
constexpr Duration kReconnectDelay = std::chrono::milliseconds(25);

}  // namespace

NodeTable::Choice NodeTable::Choose(const NodeSearch& search, Instant now) {
  if (search.owner != kNoNode) {
    if (RankOf(search.owner, search) == Rank::kServing) return Use(search.owner, search);
    // No call waits for the owner, whose address may be silent or lead to another cluster.
    DialIfDue(search.owner, search, now);
  }
  if (current_ != kNoNode && RankOf(current_, search) == Rank::kServing) {
    return Use(current_, search);
  }
  NodeIndex best = BestNode(search);
  if (RankOf(best, search) == Rank::kServing) return Use(best, search);
  const Instant head_start_ends = DialInOrder(search, now);
  best = BestNode(search);
  const Rank rank = RankOf(best, search);
  if (rank == Rank::kAvoided || (rank == Rank::kSilent && head_start_ends <= now)) {
    return Use(best, search);
  }
  return {.wait_until = head_start_ends};
}

NodeTable::Choice NodeTable::Use(NodeIndex node, const NodeSearch& search) {
  if (search.prefers_near_node) node = NearerThan(node, search);
  if (search.is_streamed) SlotOf(node, search.pool).has_stream = true;
  if (!search.is_streamed && search.pool == kCallPool) current_ = node;
  return {.connection = IdOf(node, search.pool)};
}

NodeTable::Rank NodeTable::RankOf(NodeIndex node, const NodeSearch& search) const {
  if (search.passed_over->contains(node)) return Rank::kUnusable;
  const Slot& slot = SlotOf(node, search.pool);
  if (slot.phase == Slot::Phase::kUnfounded) {
    // The node may join any cluster at any time, so each call needs a Ping of its own.
    const bool is_fresh = slot.dial_number > search.round_began;
    return is_fresh && !search.is_streamed ? Rank::kAvoided : Rank::kUnusable;
  }
  if (slot.phase != Slot::Phase::kOpen) return Rank::kUnusable;
  if (slot.silent_since) return Rank::kSilent;
  return IsAvoided(node) ? Rank::kAvoided : Rank::kServing;
}

// Avoided nodes take turns, the oldest failure first, so one that serves again is found.
NodeIndex NodeTable::BestNode(const NodeSearch& search) const {
  return std::ranges::min(listed_, {}, [&](NodeIndex node) {
    return std::tuple(RankOf(node, search), nodes_[node].avoided_at);
  });
}

// A get that a near replica forwards takes one long round trip. Sent straight to a distant owner,
// it takes two.
NodeIndex NodeTable::NearerThan(NodeIndex chosen, const NodeSearch& search) const {
  // A busy node must not pass for a distant one.
  constexpr Duration kMuchFarther = std::chrono::milliseconds(20);
  constexpr uint64_t kMinResponses = 4;
  const Slot& far = SlotOf(chosen, search.pool);
  if (far.responses < kMinResponses || far.shortest_response <= kMuchFarther) return chosen;
  Duration limit = std::min(far.shortest_response - kMuchFarther, far.shortest_response / 2);
  for (const NodeIndex node : listed_) {
    const Duration time = SlotOf(node, search.pool).shortest_response;
    if (time >= limit || RankOf(node, search) != Rank::kServing) continue;
    chosen = node;
    limit = time;
  }
  return chosen;
}

bool NodeTable::IsAnyOpen(PoolIndex pool) const {
  return std::ranges::any_of(
      listed_, [&](NodeIndex node) { return SlotOf(node, pool).phase == Slot::Phase::kOpen; });
}

// Returns when the head start of the first promising dial ends, or Instant::min() if there is none.
// A head start belongs to the dial and not to the call that began it, so a lost endpoint does not
// stop a program whose calls all end sooner.
Instant NodeTable::DialInOrder(const NodeSearch& search, Instant now) {
  const bool is_any_open = IsAnyOpen(search.pool);
  for (const NodeIndex node : listed_) {
    if (search.passed_over->contains(node)) continue;
    DialIfDue(node, search, now);
    const Slot& slot = SlotOf(node, search.pool);
    if (!slot.is_pending() || slot.failure || IsAvoided(node)) continue;
    const bool gets_longer = slot.tcp_round_trip && !is_any_open;
    const Instant ends = slot.dialled_at +
                         (gets_longer ? kHeadStartOfHandshake : kHeadStartOfDial) +
                         kRoundTripsOfDial * slot.tcp_round_trip.value_or(Duration::zero());
    if (now < ends) return ends;
  }
  return Instant::min();
}

void NodeTable::DialIfDue(NodeIndex node, const NodeSearch& search, Instant now) {
  ReplaceIfSilent(IdOf(node, search.pool), now);
  const Slot& slot = SlotOf(node, search.pool);
  if (slot.phase == Slot::Phase::kOpen || slot.is_pending()) return;
  if (slot.failure) {
    const bool is_fresh = slot.dial_number > search.round_began;
    if (is_fresh && !slot.failure->timed_out) return;
    // A call that may give up after one round needs a dial of its own. Streamed calls that will
    // wait for the cluster can be so many that they would dial without a pause.
    const bool needs_own_dial = search.is_first_round && (!search.is_streamed || !has_connected_);
    Duration delay = needs_own_dial ? Duration::zero() : kReconnectDelay;
    if (IsAnyOpen(search.pool)) delay = kSpareReconnectDelay;
    if (now < slot.failed_at + delay) return;
  }
  Dial(node, search.pool, slot.connect_timeout, now);
}

Instant NodeTable::LastChance(const NodeSearch& search) const {
  Instant until = Instant::min();
  for (const NodeIndex node : listed_) {
    const Slot& slot = SlotOf(node, search.pool);
    if (!slot.is_pending() || search.passed_over->contains(node)) continue;
    if (search.passed_over->empty() || slot.phase == Slot::Phase::kAwaitsSurvey) {
      return Instant::max();
    }
    until = std::max(until, slot.dialled_at + kLastChance +
                                kRoundTripsOfDial * slot.tcp_round_trip.value_or(Duration::zero()));
  }
  return until;
}

NodeTable::Unreachable NodeTable::Explain(const NodeSearch& search, Instant now) const {
  Unreachable unreachable;
  std::string whys;
  bool not_authenticated = false;
  for (const NodeIndex node : listed_) {
    const Slot& slot = SlotOf(node, search.pool);
    const bool is_passed_over = search.passed_over->contains(node);
    // A dial that has only just begun says less than the one before it.
    const bool has_begun = slot.is_pending() && now < slot.dialled_at + kHeadStartOfHandshake;
    std::string why;
    if (slot.failure && (has_begun || !slot.is_pending())) {
      why = slot.failure->why;
      not_authenticated |= slot.failure->not_authenticated;
      if (slot.failure->refusal && !slot.is_pending() && !is_passed_over) {
        unreachable.refusals.emplace_back(node, *slot.failure->refusal);
      }
    } else if (slot.is_pending()) {
      why = slot.progress;
    } else if (slot.serial == 0 && !is_passed_over && !whys.empty()) {
      why = "not tried, out of time";
    }
    if (why.empty()) continue;
    whys += fmt::format("{}{} {}", whys.empty() ? "" : ", ", endpoint(node).name, why);
  }
  unreachable.error = NobodyAnswered(whys, not_authenticated);
  return unreachable;
}

size_t NodeTable::CountExcept(const std::set<NodeIndex>& passed_over) const {
  return static_cast<size_t>(
      std::ranges::count_if(listed_, [&](NodeIndex node) { return !passed_over.contains(node); }));
}

}  // namespace kvd::client
