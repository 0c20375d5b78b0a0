#include "server/raft/replica.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/cpu_cache.h"
#include "common/sabotage.h"
#include "server/raft/state.h"

namespace kvd::raft {
namespace {

uint64_t SeedOf(const Replica::Options& options) {
  Random mixed(options.seed + options.group.value);
  return mixed.Next() ^ options.self.id.value;
}

bool IsAnswer(const Message& message) {
  return std::holds_alternative<VoteReply>(message.body) ||
         std::holds_alternative<AppendReply>(message.body) ||
         std::holds_alternative<BeatReply>(message.body);
}

}  // namespace

Replica::State::State(Options given, const Restored& restored, Instant start)
    : options(std::move(given)),
      timer(options, SeedOf(options), start),
      term(restored.hard_state.term),
      vote(restored.hard_state.voted_for),
      log(options, restored) {
  KVD_CHECK_OP(>=, term, log.entries().last_term());
  const auto is_self = [this](ReplicaId member) { return member == id(); };
  if (configuration().HasMajority(is_self)) {
    timer.CampaignNow();
  } else {
    timer.Restart();
  }
}

void Replica::State::Step(const Message& message, NodeId node) {
  if (message.to != id() || message.from == id() || !IsWellFormed(message)) return;
  if (IsAnswer(message) && !configuration().Contains(message.from)) return;

  if (const auto* request = std::get_if<VoteRequest>(&message.body);
      request != nullptr && !log.KnowsConfiguration()) {
    LearnConfiguration(*request);
  }
  if (const auto* reply = std::get_if<BeatReply>(&message.body);
      reply != nullptr && leadership && IsBroken(Rule::kRaftConfirmationAcrossTerms)) {
    leadership->OnBeatReply(*reply, message.from);
  }
  if (message.term > term) return StepHigherTerm(message, node);
  if (message.term < term) return AnswerLowerTerm(message, node);
  Dispatch(message, node);
}

void Replica::State::StepHigherTerm(const Message& message, NodeId node) {
  if (const auto* request = std::get_if<VoteRequest>(&message.body)) {
    // Ignore vote requests while the leader is heard, so that a candidate that has merely lost
    // contact with a healthy leader cannot depose it.
    if (!request->transfer && HearsLeader()) return;
    if (request->pre) return Dispatch(message, node);  // A pre-vote does not change the term.
  }
  if (const auto* reply = std::get_if<VoteReply>(&message.body);
      reply != nullptr && reply->pre && reply->granted) {
    return Dispatch(message, node);  // A granted pre-vote carries the prospective term.
  }
  if (IsFromLeader(message)) {
    BecomeFollower(message.term, ReplicaDescriptor{message.from, node});
  } else {
    BecomeFollower(message.term, std::nullopt);
  }
  Dispatch(message, node);
}

// Replies to a message of an older term with the current term, so that an outdated leader steps
// down. If only this replica's term ran ahead, the resulting election brings the group up to that
// term, which lets this replica rejoin.
void Replica::State::AnswerLowerTerm(const Message& message, NodeId node) {
  if (const auto* request = std::get_if<VoteRequest>(&message.body)) {
    Send(message.from, node, VoteReply{.pre = request->pre, .granted = false});
  } else if (const auto* beat = std::get_if<Beat>(&message.body)) {
    Send(message.from, node, BeatReply{.round = beat->round, .last = log.last()});
  } else if (IsFromLeader(message)) {
    Send(message.from, node, AppendReply{.accepted = false, .hint_index = log.commit()});
  }
}

void Replica::State::Dispatch(const Message& message, NodeId node) {
  if (const auto* vote_request = std::get_if<VoteRequest>(&message.body)) {
    OnVoteRequest(*vote_request, message, node);
  } else if (const auto* vote_reply = std::get_if<VoteReply>(&message.body)) {
    OnVoteReply(*vote_reply, message);
  } else if (const auto* append = std::get_if<AppendRequest>(&message.body)) {
    OnAppendRequest(*append, message, node);
  } else if (const auto* append_reply = std::get_if<AppendReply>(&message.body)) {
    if (leadership && !leadership->OnAppendReply(*append_reply, message.from)) {
      BecomeFollower(term, std::nullopt);
    }
  } else if (const auto* install = std::get_if<InstallRequest>(&message.body)) {
    OnInstallRequest(*install, message, node);
  } else if (const auto* beat = std::get_if<Beat>(&message.body)) {
    OnBeat(*beat, message, node);
  } else if (const auto* beat_reply = std::get_if<BeatReply>(&message.body)) {
    if (leadership) leadership->OnBeatReply(*beat_reply, message.from);
  } else {
    OnTimeoutNow(message);
  }
}

void Replica::State::BecomeFollower(Term new_term, std::optional<ReplicaDescriptor> new_leader) {
  if (new_term > term) {
    term = new_term;
    vote = {};
    log.durability().HardStateChanged();
  }
  if (leadership) {
    leadership->Leave();
    round = leadership->followers().round();
    leadership.reset();
    timer.Restart();
  }
  role = Role::kFollower;
  leader = new_leader;
  unacknowledged.clear();
  own_vote.reset();
  ballot.Clear();
}

void Replica::State::OnDurable(uint64_t number) {
  log.durability().OnDurable(number);
  outbox.Release(number, term);
  CountOwnVote();
  if (leadership && !leadership->CommitByCounting()) BecomeFollower(term, std::nullopt);
}

void Replica::State::OnLinkDown(NodeId node) {
  if (leader.has_value() && leader->node == node) timer.OnLeaderLost();
  if (leadership) leadership->followers().OnLinkDown(node);
}

void Replica::State::Send(ReplicaId to, NodeId node, decltype(Message::body) body,
                          uint64_t number) {
  SendInTerm(term, to, node, std::move(body), number);
}

void Replica::State::SendInTerm(Term in_term, ReplicaId to, NodeId node,
                                decltype(Message::body) body, uint64_t number) {
  Outgoing outgoing{node, {.from = id(), .to = to, .term = in_term, .body = std::move(body)}};
  if (!IsBroken(Rule::kRaftVoteBeforeSync)) {
    number = std::max(number, log.durability().HardStateNumber());
  }
  if (log.durability().IsDone(number)) {
    outbox.Put(std::move(outgoing));
  } else {
    outbox.Hold(number, std::move(outgoing));
  }
}

bool Replica::State::HasEffects() const {
  return log.durability().IsDirty() || outbox.HasReady() ||
         log.HasCommitted(role == Role::kFollower) || !outcomes.confirmed.empty() ||
         !outcomes.lost.empty() || log.HasInstall() ||
         (leadership && leadership->followers().HasEffects());
}

// Most fields of the result are usually empty, so each is checked before it is moved.
ReplicaEffects Replica::State::TakeEffects() {
  ReplicaEffects effects;
  if (leadership && leadership->followers().HasEffects()) {
    Followers& followers = leadership->followers();
    followers.SendAll();
    effects.fetches = followers.TakeFetches();
    effects.snapshots = followers.TakeSnapshots();
  }
  effects.election = std::exchange(election_begun, std::nullopt);
  if (log.durability().IsDirty()) effects.write = log.TakeWrite({term, vote});
  if (outbox.HasReady()) effects.messages = outbox.TakeReady();
  const bool is_follower = role == Role::kFollower;
  if (log.HasCommitted(is_follower)) effects.committed = log.TakeCommitted(is_follower);
  if (!outcomes.confirmed.empty()) effects.reads = std::exchange(outcomes.confirmed, {});
  if (!outcomes.lost.empty()) effects.lost_reads = std::exchange(outcomes.lost, {});
  if (log.HasInstall()) effects.install = log.TakeInstall();
  return effects;
}

Replica::Replica(Options options, const Restored& restored, Instant now)
    : state_(std::make_unique<State>(std::move(options), restored, now)) {}
Replica::~Replica() = default;
Replica::Replica(Replica&&) noexcept = default;
Replica& Replica::operator=(Replica&&) noexcept = default;

void Replica::Advance(Instant now) {
  state_->timer.Advance(now);
  state_->Advance();
}

Instant Replica::NextWakeAt() const {
  return state_->NextWakeAt();
}

void Replica::LoadIntoCpuCache() const {
  kvd::LoadIntoCpuCache(*state_);
}

void Replica::SetRoundTrip(Duration round_trip) {
  state_->timer.SetRoundTrip(round_trip);
}

void Replica::Step(const Message& message, NodeId from, Instant now) {
  state_->timer.Advance(now);
  state_->Step(message, from);
}

void Replica::OnLeaderSuspected(Duration delay, Instant now) {
  state_->timer.Advance(now);
  state_->Suspect(delay);
}

void Replica::OnLinkDown(NodeId node) {
  state_->OnLinkDown(node);
}

bool Replica::HoldBack(NodeId node, bool held) {
  return state_->leadership && state_->leadership->followers().HoldBack(node, held);
}

std::variant<Replica::Proposed, Replica::Refused> Replica::Propose(std::string payload) {
  if (!state_->leadership) return Refused::kNotLeader;
  return state_->leadership->Propose(std::move(payload));
}

bool Replica::Read(ReadId id) {
  if (!state_->leadership) return false;
  state_->leadership->Read(id);
  return true;
}

std::optional<Index> Replica::ReadIndexIf(IsInTerm is_in_term) const {
  return state_->leadership ? state_->leadership->ReadIndexIf(is_in_term) : std::nullopt;
}

void Replica::OnCommitted(Index index, Term term) {
  state_->OnCommitted({index, term});
}

std::optional<Message> Replica::BeatFor(NodeId node, Instant now) {
  return state_->leadership ? state_->leadership->BeatFor(node, now) : std::nullopt;
}

std::optional<Instant> Replica::ConfirmedAt(Instant now) const {
  return state_->leadership ? state_->leadership->ConfirmedAt(now) : std::nullopt;
}

bool Replica::WantsBeat() const {
  return state_->leadership && state_->leadership->WantsBeat();
}

bool Replica::IsQuietWith(NodeId node) const {
  return state_->leadership && state_->leadership->IsQuietWith(node);
}

bool Replica::IsQuiet() const {
  return state_->leadership && state_->leadership->IsQuiet();
}

Lag Replica::LagOn(NodeId node) const {
  return state_->leadership ? state_->leadership->LagOn(node) : Lag{};
}

std::optional<Index> Replica::NeededAfter() const {
  if (state_->leadership) return state_->leadership->followers().NeededAfter();
  return IsBroken(Rule::kRaftOnlyLeaderRetains) ? std::nullopt : state_->log.NeededAfter();
}

std::optional<Index> Replica::PinnedAfter(Instant now) const {
  return state_->leadership ? state_->leadership->followers().PinnedAfter(now) : std::nullopt;
}

bool Replica::Transfer(ReplicaId to, Instant now) {
  state_->timer.Advance(now);
  return state_->leadership && state_->leadership->Transfer(to);
}

std::variant<Replica::Proposed, Replica::ChangeRefused> Replica::ProposeChange(const Change& change,
                                                                               Instant now) {
  state_->timer.Advance(now);
  if (!state_->leadership) return ChangeRefused::kNotLeader;
  return state_->leadership->ProposeChange(change);
}

void Replica::OnDurable(uint64_t number, Instant now) {
  state_->timer.Advance(now);
  state_->OnDurable(number);
}

bool Replica::OnApplied(Index index) {
  state_->log.OnApplied(index);
  return !state_->unacknowledged.empty() && state_->AcknowledgeApplied();
}

void Replica::OnTruncated(Index through) {
  state_->log.OnTruncated(through);
}

void Replica::OnFetched(ReplicaId follower, std::vector<storage::LogEntry> entries) {
  if (state_->leadership) state_->leadership->followers().OnFetched(follower, std::move(entries));
}

void Replica::OnSnapshotAdvanced(ReplicaId follower, uint64_t bytes, Instant now) {
  if (state_->leadership) state_->leadership->followers().OnSnapshotAdvanced(follower, bytes, now);
}

void Replica::OnSnapshotSent(ReplicaId follower, std::optional<SnapshotPoint> sent) {
  if (state_->leadership) state_->leadership->followers().OnSnapshotSent(follower, std::move(sent));
}

void Replica::OnInstalled(const SnapshotPoint& snapshot) {
  state_->OnInstalled(snapshot);
}

void Replica::OnInstallFailed() {
  state_->OnInstallFailed();
}

bool Replica::HasEffects() const {
  return state_->HasEffects();
}

ReplicaEffects Replica::TakeEffects() {
  return state_->TakeEffects();
}

GroupId Replica::group() const {
  return state_->options.group;
}
const ReplicaDescriptor& Replica::self() const {
  return state_->options.self;
}
Role Replica::role() const {
  return state_->role;
}
Term Replica::term() const {
  return state_->term;
}
std::optional<ReplicaDescriptor> Replica::leader() const {
  return state_->leader;
}
bool Replica::MayBeLedBy(NodeId node) const {
  if (state_->leader.has_value()) return state_->leader->node == node;
  const std::vector<ReplicaDescriptor> members = state_->configuration().All();
  const auto voted_for = std::ranges::find(members, state_->vote, &ReplicaDescriptor::id);
  return voted_for != members.end() && voted_for->node == node;
}
bool Replica::IsServing() const {
  return state_->leadership && state_->leadership->IsServing();
}
bool Replica::IsTransferring() const {
  return state_->leadership && state_->leadership->IsTransferring();
}
Index Replica::commit() const {
  return state_->log.commit();
}
Index Replica::last() const {
  return state_->log.last();
}
Index Replica::first() const {
  return state_->log.entries().first();
}
std::optional<Term> Replica::TermAt(Index index) const {
  return state_->log.entries().TermAt(index);
}
const Configuration& Replica::configuration() const {
  return state_->configuration();
}
bool Replica::KnowsConfiguration() const {
  return state_->log.KnowsConfiguration();
}
Index Replica::configuration_index() const {
  return state_->log.configuration_index();
}

std::optional<Replica::Progress> Replica::ProgressOf(ReplicaId member) const {
  return state_->leadership ? state_->leadership->ProgressOf(member) : std::nullopt;
}

}  // namespace kvd::raft
