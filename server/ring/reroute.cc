#include "server/ring/reroute.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::ring {

Reroute::Reroute(const MemberTable& table, std::span<const std::vector<MemberIndex>> before,
                 Quotas& quotas, Assignment& assignment)
    : members_(table), before_(before), quotas_(quotas), assignment_(assignment) {}

void Reroute::Relieve(MemberIndex member) {
  if (BorrowQuota(member)) return;
  Clear();
  root_ = member;
  reached_[member] = Step{.cost = 0};
  ExpandMember(member);
  FollowToSpareQuota();
}

void Reroute::Complete(uint32_t partition) {
  Clear();
  for (ZoneIndex zone = 0; zone < members_.zones(); ++zone) {
    if (!assignment_.AdmitsZone(partition, zone)) continue;
    ExpandZone(zone, Step{.cost = 0, .partition = partition});
  }
  FollowToSpareQuota();
}

void Reroute::Clear() {
  root_.reset();
  reached_.assign(members_.size(), std::nullopt);
  freed_.assign(assignment_.partitions(), std::nullopt);
  frontier_ = {};
}

void Reroute::FollowToSpareQuota() {
  while (!frontier_.empty()) {
    const auto [cost, full, member] = frontier_.top();
    frontier_.pop();
    if (cost > reached_[member]->cost) continue;  // A stale queue entry.
    if (HasSpareQuota(member) || BorrowQuota(member)) return Apply(member);
    ExpandMember(member);
  }
  KVD_UNREACHABLE("fair shares can always be met");
}

bool Reroute::HasSpareQuota(MemberIndex member) const {
  return assignment_.CountOf(member) < quotas_.Of(member);
}

// Raises the quota of `member` by taking one unit from a member that is below its own quota.
bool Reroute::BorrowQuota(MemberIndex member) {
  for (MemberIndex other = 0; other < members_.size(); ++other) {
    if (!HasSpareQuota(other) || !quotas_.Shiftable(other, member)) continue;
    quotas_.Shift(other, member);
    return true;
  }
  return false;
}

// Records `step` if it is the cheapest way to reach `member` so far. On a tie the earlier step is
// kept, so that paths contain no cycles.
void Reroute::Reach(MemberIndex member, const Step& step) {
  auto& reached = reached_[member];
  if (reached && reached->cost <= step.cost) return;
  reached = step;
  frontier_.emplace(step.cost, !HasSpareQuota(member), member);
}

// Explores giving each replica of `member` away: within its zone, or to another zone if allowed.
void Reroute::ExpandMember(MemberIndex member) {
  const uint32_t cost = reached_[member]->cost;
  const ZoneIndex zone = members_.ZoneOf(member);
  for (const uint32_t partition : assignment_.HeldBy(member)) {
    const Step step{.cost = cost + (HadBefore(partition, member) ? 1 : 0),
                    .partition = partition,
                    .from = member};
    ExpandZone(zone, step);
    if (!assignment_.CanLeaveZone(partition, zone)) continue;
    auto& freed = freed_[partition];
    if (freed && *freed <= step.cost) continue;
    freed = step.cost;
    for (ZoneIndex other = 0; other < members_.zones(); ++other) {
      if (other != zone && assignment_.CanEnterZone(partition, other)) ExpandZone(other, step);
    }
  }
}

void Reroute::ExpandZone(ZoneIndex zone, const Step& step) {
  for (const MemberIndex member : members_.MembersOf(zone)) {
    if (assignment_.Holds(step.partition, member)) continue;
    Step next = step;
    next.cost += HadBefore(step.partition, member) ? 0 : 1;
    Reach(member, next);
  }
}

// Carries out the moves of the path that was found, backwards from its final member `last`.
void Reroute::Apply(MemberIndex last) {
  for (MemberIndex to = last; to != root_;) {
    const Step& step = *reached_[to];
    if (!step.from) return assignment_.Add(step.partition, to);
    assignment_.Exchange(step.partition, *step.from, to);
    to = *step.from;
  }
}

bool Reroute::HadBefore(uint32_t partition, MemberIndex member) const {
  const auto& list = before_[partition];
  return std::find(list.begin(), list.end(), member) != list.end();
}

}  // namespace kvd::ring
