// Changes of the configuration: joint consensus, one at a time (Ongaro's dissertation, 4.3).
#include <algorithm>
#include <set>

#include "common/check.h"
#include "common/sabotage.h"
#include "server/raft/leader.h"

namespace kvd::raft {
namespace {

std::vector<ReplicaDescriptor> Ordered(std::vector<ReplicaDescriptor> members) {
  std::ranges::sort(members);
  return members;
}

}  // namespace

std::variant<Replica::Proposed, Replica::ChangeRefused> Leader::ProposeChange(
    const Replica::Change& change) {
  const Configuration& present = log_.configuration();
  Configuration next{
      .voters = Ordered(change.voters), .outgoing = {}, .learners = Ordered(change.learners)};
  if (next.voters != present.voters) next.outgoing = present.voters;
  if (const auto why = WhyNot(change, next)) return *why;
  CheckChange(change);
  return Append(storage::EntryKind::kConfiguration, EncodeConfiguration(next));
}

std::optional<Replica::ChangeRefused> Leader::WhyNot(const Replica::Change& change,
                                                     const Configuration& next) const {
  using ChangeRefused = Replica::ChangeRefused;
  if (IsTransferring()) return ChangeRefused::kTransferring;
  if (!HasCommittedInTerm()) return ChangeRefused::kNoEntryOfOwnTerm;
  if (change.if_index != log_.configuration_index()) return ChangeRefused::kOtherConfiguration;
  const bool is_in_progress =
      log_.configuration_index() > log_.commit() || log_.configuration().IsJoint();
  if (is_in_progress && !IsBroken(Rule::kRaftTwoChangesAtOnce))
    return ChangeRefused::kChangeInProgress;
  if (change.voters.empty()) return ChangeRefused::kNoVoters;
  if (next.IsJoint() && !IsCaughtUp(next) && !IsBroken(Rule::kRaftPromoteUnfilled)) {
    return ChangeRefused::kNotCaughtUp;
  }
  return std::nullopt;
}

// Every new voter must be active and have been sent all committed entries. The active members must
// be a majority of both the old and the new voters. Otherwise the change would stall the group.
bool Leader::IsCaughtUp(const Configuration& next) const {
  const auto is_ready = [this](const ReplicaDescriptor& member) {
    if (log_.configuration().IsVoter(member.id)) return true;
    const Progress* progress = followers_.Find(member.id);
    if (progress == nullptr || !IsActive(member.id)) return false;
    return progress->mode() == Progress::Mode::kReplicate && progress->next() > log_.commit();
  };
  if (!std::ranges::all_of(next.voters, is_ready)) return false;
  return next.HasMajority([this](ReplicaId member) { return IsActive(member); });
}

void Leader::CheckChange(const Replica::Change& change) const {
  std::set<ReplicaId> named;
  for (const auto* members : {&change.voters, &change.learners}) {
    for (const ReplicaDescriptor& member : *members) {
      KVD_CHECK(member.id != ReplicaId{} && named.insert(member.id).second,
                "a change names every replica once");
      const ReplicaDescriptor* present = log_.configuration().Find(member.id);
      KVD_CHECK(present == nullptr || present->node == member.node, "a replica stays on its node");
    }
  }
  for (const ReplicaDescriptor& learner : change.learners) {
    KVD_CHECK(!log_.configuration().IsVoter(learner.id), "a voter does not become a learner");
  }
}

void Leader::LeaveJoint() {
  Configuration next = log_.configuration();
  next.outgoing.clear();
  Append(storage::EntryKind::kConfiguration, EncodeConfiguration(next));
}

// Before a removed leader steps down, it asks the active voter with the longest log to campaign.
void Leader::TransferToSuccessor() {
  const ReplicaDescriptor* successor = nullptr;
  for (const ReplicaDescriptor& voter : log_.configuration().voters) {
    if (!IsActive(voter.id)) continue;
    if (successor == nullptr || MatchOf(voter.id) > MatchOf(successor->id)) successor = &voter;
  }
  if (successor != nullptr) followers_.Send(*successor, TimeoutNow{});
}

}  // namespace kvd::raft
