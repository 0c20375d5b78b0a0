// Elections: timeouts, suspicion of the leader, campaigns and votes.
#include <algorithm>
#include <utility>

#include "common/sabotage.h"
#include "server/raft/state.h"

namespace kvd::raft {

void Replica::State::Advance() {
  if (leadership) {
    if (!leadership->Advance()) BecomeFollower(term, std::nullopt);
    return;
  }
  if (timer.now() < timer.campaign_at() || !CanCampaign()) return;
  // This candidate's vote for itself is still being written to disk. Keep waiting, because a new
  // election would have to wait for yet another write.
  if (own_vote.has_value()) return timer.Retry();
  StartPreVote();
}

Instant Replica::State::NextWakeAt() const {
  if (leadership) return leadership->NextWakeAt();
  return CanCampaign() ? timer.campaign_at() : Instant::max();
}

// A replica that is installing a snapshot has an outdated log and would lose. A voter that an
// uncommitted configuration removes must still campaign: it may be the only one with that entry,
// and the others may be unable to win without it. It does not count its own vote then (Ongaro's
// dissertation, 4.2.2). A learner only goes on with a campaign that OnVoteRequest() has begun.
bool Replica::State::CanCampaign() const {
  return (log.MayBeVoter(id()) || role != Role::kFollower) && !log.IsInstalling() &&
         log.KnowsConfiguration();
}

// Always true on a leader, which steps down by check-quorum if it loses its majority.
bool Replica::State::HearsLeader() const {
  return leadership || (leader.has_value() && timer.HearsLeader());
}

void Replica::State::Suspect(Duration delay) {
  if (leadership) return;
  timer.Suspect(role == Role::kFollower ? std::optional(delay) : std::nullopt);
}

void Replica::State::StartPreVote() {
  role = Role::kPreCandidate;
  leader.reset();
  ballot.Clear();
  timer.OnCampaign();
  ballot.Count(id(), true);
  AskVoters({.pre = true}, term + 1);
  CountVotes();
}

void Replica::State::StartElection(bool transfer_asked) {
  role = Role::kCandidate;
  leader.reset();
  ballot.Clear();
  ++term;
  vote = id();
  log.durability().HardStateChanged();
  election_begun = transfer_asked         ? ElectionCause::kTransfer
                   : timer.is_suspected() ? ElectionCause::kSuspicion
                                          : ElectionCause::kSilence;
  timer.OnVote();
  own_vote = log.durability().HardStateNumber();
  AskVoters({.transfer = transfer_asked}, term);
  CountOwnVote();
}

void Replica::State::BecomeLeader() {
  role = Role::kLeader;
  leader = options.self;
  timer.OnElected();
  own_vote.reset();
  ballot.Clear();
  leadership.emplace(options, timer, term, round, log, outbox, outcomes);
}

void Replica::State::AskVoters(const VoteRequest& request, Term in_term) {
  for (const ReplicaDescriptor& member : configuration().All()) {
    if (member.id == id()) continue;
    if (!configuration().IsVoter(member.id) && !IsBroken(Rule::kRaftLearnerCounted)) continue;
    AskVoter(member, request, in_term);
  }
}

void Replica::State::AskVoter(const ReplicaDescriptor& voter, VoteRequest request, Term in_term) {
  request.last_index = log.last();
  request.last_term = log.entries().last_term();
  if (request.pre) {
    request.configuration = EncodeConfiguration(configuration());
    request.since_index = std::max(log.commit(), log.configuration_index());
    request.since_term = log.entries().TermAt(request.since_index).value_or(0);
  }
  SendInTerm(in_term, voter.id, voter.node, std::move(request));
}

void Replica::State::CountOwnVote() {
  if (!own_vote.has_value()) return;
  if (!log.durability().IsDone(*own_vote) && !IsBroken(Rule::kRaftVoteBeforeSync)) return;
  own_vote.reset();
  ballot.Count(id(), true);
  CountVotes();
}

void Replica::State::CountVotes() {
  switch (ballot.OutcomeIn(configuration())) {
    case VoteOutcome::kOpen:
      return;
    case VoteOutcome::kLost:
      return BecomeFollower(term, std::nullopt);
    case VoteOutcome::kWon:
      return role == Role::kPreCandidate ? StartElection(false) : BecomeLeader();
  }
}

// Two logs that share an entry have the same configuration at that entry (Log Matching). A replica
// that lacks its configuration has no membership change in its log, so the candidate's
// configuration at any shared entry holds for this entire log.
void Replica::State::LearnConfiguration(const VoteRequest& request) {
  const bool shares_entry = log.entries().TermAt(request.last_index) == request.last_term ||
                            log.entries().TermAt(request.since_index) == request.since_term;
  if (!shares_entry) return;
  auto decoded = DecodeConfiguration(request.configuration);
  if (decoded.ok()) log.RestoreConfiguration(*std::move(decoded));
}

void Replica::State::OnVoteRequest(const VoteRequest& request, const Message& message,
                                   NodeId node) {
  const bool covered = log.entries().IsCoveredBy({request.last_index, request.last_term}) ||
                       IsBroken(Rule::kRaftVoteWithoutLogCheck);
  if (GoesBefore(request, message)) {
    timer.OnWentBefore();
    Send(message.from, node, VoteReply{.pre = true, .granted = false});
    // Ask the rival for its pre-vote again. It ignored the first request if it was still hearing
    // from a leader at that time.
    return AskVoter({message.from, node}, {.pre = true}, term + 1);
  }
  if (!covered || !MayVoteFor(request, message)) {
    Send(message.from, node, VoteReply{.pre = request.pre, .granted = false});
    // If the candidate was refused because its log is behind, this replica can do better and
    // campaigns at once. Only a voter's request triggers this, because a removed replica keeps
    // asking for votes and would make all voters campaign at the same time.
    const bool rival = configuration().IsVoter(message.from);
    const bool idle = role == Role::kFollower || role == Role::kPreCandidate;
    const bool leaderless = timer.is_suspected() || !leader.has_value();
    // A learner is asked only by a voter that has its promotion. If that entry was overwritten
    // here, the voter cannot win and may keep all others from it. The learner then leads until it
    // has committed an entry.
    const bool blocks = log.KnowsConfiguration() && !log.MayBeVoter(id()) &&
                        configuration().Contains(id()) && !log.IsInstalling() && !HearsLeader();
    const bool campaigns = blocks || (leaderless && CanCampaign());
    if (request.pre && !covered && rival && idle && campaigns) StartPreVote();
    return;
  }
  if (request.pre) {
    return SendInTerm(message.term, message.from, node, VoteReply{.pre = true, .granted = true});
  }
  if (vote != message.from) {
    vote = message.from;
    log.durability().HardStateChanged();
  }
  timer.OnVote();
  Send(message.from, node, VoteReply{.granted = true});
}

bool Replica::State::MayVoteFor(const VoteRequest& request, const Message& message) const {
  if (request.pre && message.term > term) return true;
  if (vote == message.from) return true;
  return vote == ReplicaId{} && !leader.has_value();
}

// Whether to refuse `rival`'s pre-vote to break a tie. Two replicas with equal logs that campaign
// at once would split the vote, so the one with the smaller id refuses the other. Between two
// elections it does so in only one of its campaigns. Otherwise a replica that reaches too few
// voters to win could block its rival forever.
bool Replica::State::GoesBefore(const VoteRequest& rival, const Message& message) const {
  const bool equal = rival.last_index == log.last() && rival.last_term == log.entries().last_term();
  return rival.pre && equal && message.term == term + 1 && role == Role::kPreCandidate &&
         timer.MayGoBefore() && id() < message.from && configuration().IsVoter(message.from);
}

void Replica::State::OnVoteReply(const VoteReply& reply, const Message& message) {
  const Role asker = reply.pre ? Role::kPreCandidate : Role::kCandidate;
  if (role != asker) return;
  const Term asked = reply.pre && reply.granted ? term + 1 : term;
  if (message.term != asked) return;
  ballot.Count(message.from, reply.granted);
  CountVotes();
}

void Replica::State::OnTimeoutNow(const Message& message) {
  if (!leader.has_value() || leader->id != message.from || !CanCampaign()) return;
  if (role != Role::kFollower) return;
  StartElection(true);
}

}  // namespace kvd::raft
