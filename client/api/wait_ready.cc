#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "client/api/time_limit.h"
#include "client/client.h"
#include "client/core/core.h"

namespace kvd::client {
namespace {

constexpr Duration kReadinessPause = std::chrono::milliseconds(50);

// The owner does not count: a node without a replica names a dead one until it forwards a request.
bool HasOwnerAndMajority(const Ring& ring, const RingPartition& partition) {
  const auto is_up = [&](uint32_t node) {
    const NodeState state = ring.nodes[node].state;
    return state == NodeState::kUp || state == NodeState::kDraining;
  };
  return !partition.leaderless &&
         2 * std::ranges::count_if(partition.replicas, is_up) > std::ssize(partition.replicas);
}

// A linearizable scan needs every partition. The prefix only keeps it from reading any data.
std::optional<Error> ProbeByScan(const Client& client, Duration timeout) {
  const auto page =
      client.Scan({.prefix = "kvd-readiness-probe"},
                  {.timeout = timeout, .want = Want::kKeys, .limit = 1, .atomic = false});
  return page.ok() ? std::nullopt : std::optional(page.error());
}

// The ring is only the opinion of one node, but every client may see it.
std::optional<Error> ProbeByRing(const Client& client, Duration timeout) {
  const auto ring = client.GetRing({timeout});
  if (!ring.ok()) return ring.error();
  const auto unserved = std::ranges::count_if(
      ring->partitions, [&](const auto& each) { return !HasOwnerAndMajority(*ring, each); });
  if (unserved == 0) return std::nullopt;
  return Error{
      .kind = ErrorKind::kRefused,
      .reason = Reason::kNoMajority,
      .message = fmt::format("{} of {} partitions have no owner with a majority; see kvctl status",
                             unserved, ring->partitions.size()),
      .endpoint = ring->endpoint};
}

}  // namespace

Result<Duration> Client::WaitReady(CallOptions options) const {
  const TimeLimit limit(options.timeout.value_or(core_->timeout()));
  bool may_scan = true;
  std::optional<Error> cause;
  while (auto error = (may_scan ? ProbeByScan : ProbeByRing)(*this, limit.left())) {
    if (may_scan && error->reason == Reason::kPermissionDenied) {
      may_scan = false;
      continue;
    }
    if (!IsOutage(*error)) return *error;
    // A probe that the time limit has cut short says less than the one before it.
    if (!cause || error->kind != ErrorKind::kTimedOut) cause = error;
    if (!limit.Allows(Duration::zero())) return *cause;
    std::this_thread::sleep_for(kReadinessPause);
  }
  return limit.elapsed();
}

}  // namespace kvd::client
