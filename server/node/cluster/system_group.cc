#include "server/node/cluster/system_group.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/check.h"
#include "server/topology/job_progress.h"
#include "server/topology/voters.h"

namespace kvd::node {

using topology::Topology;

void SystemGroup::OnLeading(Term term) {
  OnDeposed();
  term_ = term;
  reports_.emplace(term);
  effects_.read = ++number_;
}

void SystemGroup::OnDeposed() {
  ++number_;
  term_.reset();
  topology_.reset();
  writing_.reset();
  reports_.reset();
  liveness_reports_ = {};
  pass_ = {};
  asked_.clear();
  budget_ = TransferBudget(options_.bytes_per_second);
  joiners_.clear();
  commands_.clear();
  admin_.OnDeposed();
  halted_.clear();
  pass_at_ = Instant::max();
  effects_.read.reset();
  effects_.write.reset();
}

void SystemGroup::OnRead(uint64_t number, const Result& result, const Topology& own, Instant now) {
  if (number != number_ || !term_ || topology_) return;
  if (std::holds_alternative<Absent>(result)) {
    topology_ = own;
    version_ = 0;
  } else if (const auto* found = std::get_if<Found>(&result)) {
    auto held = topology::DecodeStoredTopology(found->value);
    KVD_CHECK(held.ok(), "the system group holds a topology: " + Message(held.status()));
    topology_ = *std::move(held);
    version_ = found->version;
    if (topology_->epoch > own.epoch) effects_.decided = topology_;
    // After a cold start the group holds the level of an older release. A leader that runs
    // kLowestRelease would not lift it, and would lower the cluster's level with its next write.
    // The new epoch makes an absent member fetch it, if that returns with kLowestRelease.
    if (topology::EncodeTopology(*topology_) != found->value) {
      Topology lifted = *topology_;
      ++lifted.epoch.value;
      Propose(std::move(lifted));
    }
  } else {
    effects_.read = ++number_;  // The read failed or timed out: retry.
    return;
  }
  pass_at_ = now;
}

// A write may complete after this node has lost leadership and regained it, even in the same term.
// Checking `number` keeps that old result from being taken for the result of the current write.
void SystemGroup::OnWritten(uint64_t number, const Result& result, Instant now) {
  if (number != number_ || !writing_) return;
  Topology next = *std::exchange(writing_, std::nullopt);
  if (const auto* written = std::get_if<Written>(&result)) {
    topology_ = std::move(next);
    version_ = written->version;
    effects_.decided = topology_;
    pass_at_ = now;
    return admin_.OnWritten(Known(), now);
  }
  // The outcome is unknown, or another leader has written. Read the stored topology again.
  admin_.OnNotWritten();
  topology_.reset();
  effects_.read = ++number_;
}

void SystemGroup::OnLivenessReport(NodeId from, LivenessReport liveness_report,
                                   std::vector<GroupReport> reports, Instant now) {
  if (!term_ || liveness_report.asked_in != *term_) return;
  for (GroupReport& report : reports) {
    if (report.leader.node == from) (void)reports_->Take(*term_, std::move(report));
  }
  liveness_reports_.Take(from, std::move(liveness_report), now);
}

void SystemGroup::OnAnnounced(const topology::NodeCard& card, Instant now) {
  if (!topology_) return;
  const auto decision = topology::DecideReturn(*topology_, card, AgreedSilences(now), pass_);
  if (const auto* refusal = std::get_if<Refusal>(&decision)) {
    effects_.join_answers.emplace_back(card.uuid, *refusal);
    return;
  }
  effects_.join_answers.emplace_back(card.uuid, WhyNotYet());
  if (const auto* moved = std::get_if<topology::NoteCard>(&decision)) {
    Follow(*moved);
  } else if (const auto* wiped = std::get_if<topology::ReplaceWiped>(&decision)) {
    Follow(*wiped);
  } else if (std::holds_alternative<topology::Stranger>(decision)) {
    if (auto replacement = admin_.ReplacementBy(card, *topology_, now)) {
      return Follow(*std::move(replacement));
    }
    const auto is_same = [&](const Joiner& one) { return one.card.uuid == card.uuid; };
    if (std::ranges::none_of(joiners_, is_same)) joiners_.push_back({card, now});
  }
}

void SystemGroup::OnRenewalRequest(NodeId from, const RenewalRequest& request) {
  if (!topology_) return;
  if (request.withdraws) return Follow(topology::CancelRenewal{from, request.epoch});
  Follow(topology::StartRenewal{from, request.epoch});
}

// Returns why joins and address changes must wait, or nullopt. The waiting requests stay queued.
std::optional<Refusal> SystemGroup::WhyNotYet() const {
  if (version_ != 0 || halted_.empty()) return std::nullopt;
  return Refusal{.reason = Reason::kUnsafeChange, .message = halted_};
}

// Queues `command` unless it is already queued, because nodes repeat their announcements.
void SystemGroup::Follow(topology::Command command) {
  if (std::ranges::find(commands_, command) != commands_.end()) return;
  commands_.push_back(std::move(command));
}

void SystemGroup::OnAsked(Ticket ticket, Administer asked, Instant now) {
  KVD_CHECK(term_, "operators are answered by whoever leads");
  if (admin_.Add(ticket, std::move(asked), now)) effects_.poll = term_;
}

SystemGroup::Effects SystemGroup::TakeEffects() {
  Effects taken = std::exchange(effects_, {});
  taken.told = admin_.TakeAnswers();
  return taken;
}

bool SystemGroup::HasEffects() const {
  return effects_.read || effects_.write || effects_.decided || effects_.poll ||
         !effects_.steps.empty() || !effects_.join_answers.empty() || admin_.HasAnswers() ||
         !effects_.log.empty();
}

Instant SystemGroup::NextWakeAt() const {
  if (!topology_ || writing_) return Instant::max();
  const Instant ask_at = admin_.NextWakeAt();
  if (version_ == 0) return std::min(ask_at, pass_at_);
  if (!commands_.empty()) return Instant::min();
  const Instant join_at =
      joiners_.empty() ? Instant::max() : joiners_.front().since + options_.join_window;
  return std::min({ask_at, pass_at_, join_at});
}

void SystemGroup::Advance(const std::set<NodeId>& silent, UnixMillis time, Instant now,
                          const topology::Health& health) {
  time_ = time;
  if (!topology_ || writing_) return;
  if (version_ == 0 && IsFoundingHeld(now)) return Propose(*topology_);
  while (version_ != 0 && !commands_.empty()) {
    const topology::Command command = std::move(commands_.front());
    commands_.pop_front();
    if (Decide(command)) return;
  }
  const auto undecidable =
      version_ == 0 ? std::optional(WhyNothingIsDecided(silent)) : std::nullopt;
  if (auto next = admin_.Answer(Known(), silent, undecidable, now)) {
    return Propose(*std::move(next));
  }
  if (version_ != 0 && DecideJoin(now)) return;
  if (now >= pass_at_) Pass(silent, health, now);
}

// Whether all founding nodes have stored the first topology; no change is decided until then. A
// founder that received a later topology first would never start its initial replicas, and its
// groups would be one replica short. A liveness report proves that its sender has the topology. Two
// kinds of nodes are not waited for: those that return with an empty disk and are about to be
// replaced, and those that have been silent for so long that they may be removed.
bool SystemGroup::IsFoundingHeld(Instant now) const {
  const topology::Silences silences = AgreedSilences(now);
  return std::ranges::all_of(topology_->members, [&](const topology::Member& member) {
    if (liveness_reports_.HasReported(member.id) || IsToBeReplaced(member.id)) return true;
    const auto silence = silences.find(member.id);
    return silence != silences.end() && silence->second >= LostAfter();
  });
}

Duration SystemGroup::LostAfter() const {
  const Duration remove_after = options_.removal.remove_after;
  return remove_after > Duration::zero() ? remove_after : topology::RemovalRules{}.remove_after;
}

// Returns a message that names the unreachable nodes that may not have stored the first topology.
// It is empty if there are none, because the missing liveness reports will then arrive soon.
std::string SystemGroup::WhyNothingIsDecided(const std::set<NodeId>& silent) const {
  std::string names;
  for (const NodeId node : silent) {
    const topology::Member* member = topology_->Find(node);
    if (member == nullptr || liveness_reports_.HasReported(node)) continue;
    names += fmt::format("{}{}", names.empty() ? "" : ", ", member->card.name);
  }
  if (names.empty()) return names;
  return fmt::format(
      "nobody joins, moves or is replaced yet: {} may not have stored the cluster's first "
      "topology; start it, or wait until it has been silent for {} s",
      names, std::chrono::duration_cast<std::chrono::seconds>(LostAfter()).count());
}

bool SystemGroup::IsToBeReplaced(NodeId member) const {
  return std::ranges::any_of(commands_, [&](const topology::Command& command) {
    const auto* wiped = std::get_if<topology::ReplaceWiped>(&command);
    return wiped != nullptr && wiped->old == member;
  });
}

void SystemGroup::Propose(Topology next) {
  next = topology::WithJobTimes(*topology_, std::move(next), time_);
  effects_.write =
      Write{.record = topology::EncodeTopology(next), .if_version = version_, .number = ++number_};
  writing_ = std::move(next);
}

// Proposes the topology that `command` produces. Returns false if it changes nothing. A new job
// records the log index that created it, which is not known yet. The next epoch is passed instead,
// because it is just as unique if the write succeeds.
bool SystemGroup::Decide(const topology::Command& command) {
  auto decision = topology::Decide(*topology_, topology_->epoch.value + 1, command);
  auto* next = std::get_if<Topology>(&decision);
  if (next == nullptr) return false;
  Propose(std::move(*next));
  return true;
}

bool SystemGroup::DecideJoin(Instant now) {
  if (joiners_.empty() || now < joiners_.front().since + options_.join_window) return false;
  topology::AddMembers add{.cards = {}, .asked_by = "the nodes themselves"};
  for (Joiner& joiner : std::exchange(joiners_, {})) add.cards.push_back(std::move(joiner.card));
  if (Decide(add)) return true;
  // Try the joiners one by one, so that a rejected node does not block the others.
  bool decided = false;
  for (topology::NodeCard& card : add.cards) {
    const topology::AddMembers alone{.cards = {card}, .asked_by = add.asked_by};
    if (decided) {
      joiners_.push_back({std::move(card), now});
      continue;
    }
    auto decision = topology::Decide(*topology_, topology_->epoch.value + 1, alone);
    if (const auto* why = std::get_if<topology::Rejection>(&decision)) {
      effects_.join_answers.emplace_back(card.uuid, topology::Explain(*why, *topology_));
    } else {
      decided = Decide(alone);
    }
  }
  return decided;
}

// Decides the changes that need no operator, one at a time. Returns whether one was proposed.
bool SystemGroup::DecideWhatIsDue(Instant now) {
  const topology::Silences silences = AgreedSilences(now);
  for (const NodeId down : topology::DownNodes(silences)) {
    if (Decide(topology::CancelRenewal{down, topology_->epoch})) return true;
  }
  if (auto voters = topology::VotersDue(*topology_, topology::DownNodes(silences))) {
    if (Decide(topology::SetVoters{*std::move(voters)})) return true;
  }
  for (const topology::Command& due : topology::CommandsDue(*topology_, *reports_)) {
    if (Decide(due)) return true;
  }
  for (const topology::Member& member : topology_->members) {
    if (member.maintenance_until == 0 || member.maintenance_until > time_) continue;
    Say(LogLevel::kInfo, fmt::format("the maintenance of {} has expired", member.card.name));
    return Decide(topology::ChangeMaintenance{.node = member.id});
  }
  liveness_reports_.KeepOnly(*topology_);
  if (const auto rise = topology::RiseDue(*topology_, liveness_reports_.feature_levels())) {
    Say(LogLevel::kInfo, fmt::format("every node knows feature level {}: the cluster begins to use "
                                     "it, and nodes of older releases are not let in any more",
                                     rise->level));
    return Decide(*rise);
  }
  const auto decision =
      topology::DecideRemoval(*topology_, silences, liveness_reports_.disks(),
                              reports_->Sizes(topology_->partitions()), options_.removal);
  const auto* halted = std::get_if<topology::RemovalHalted>(&decision);
  NoteHalted(halted != nullptr ? topology::Describe(*halted, *topology_) : std::string());
  const auto* remove = std::get_if<topology::StartRemove>(&decision);
  if (remove == nullptr) return false;
  Say(LogLevel::kWarn,
      fmt::format("{} has been silent for {} s, which is past topology.remove_after: removing it",
                  topology_->Find(remove->node)->card.name,
                  silences.at(remove->node) / std::chrono::seconds(1)));
  return Decide(*remove);
}

// Returns for how long a majority of the system group's voters has not heard each member. It counts
// the current voters, not those that the topology wants. Too many of the wanted ones may have died
// before they became voters, and the rest would then never be a majority.
topology::Silences SystemGroup::AgreedSilences(Instant now) const {
  std::vector<NodeId> voters;
  if (const GroupReport* report = reports_->Of(topology::kSystemPartition)) {
    for (const raft::ReplicaDescriptor& voter : report->configuration.voters) {
      voters.push_back(voter.node);
    }
  } else {
    for (const raft::ReplicaDescriptor& desired : topology_->system_voters) {
      voters.push_back(desired.node);
    }
  }
  return liveness_reports_.Agreed(*topology_, voters, now);
}

void SystemGroup::NoteHalted(std::string why) {
  if (why == halted_) return;
  halted_ = std::move(why);
  if (!halted_.empty()) Say(LogLevel::kWarn, halted_);
}

void SystemGroup::Pass(const std::set<NodeId>& silent, const topology::Health& health,
                       Instant now) {
  effects_.poll = term_;
  pass_at_ = now + options_.busy_every;
  if (version_ == 0) return NoteHalted(WhyNothingIsDecided(silent));
  if (DecideWhatIsDue(now)) return;
  budget_.Account(*reports_, silent);
  const uint32_t receivers = std::max(CountReceivers(), 1U);
  const topology::ReconcilerLimits limits{.transfers = options_.transfers * receivers,
                                          .bytes = budget_.At(now, receivers)};
  pass_ = topology::Reconcile(*topology_, *reports_, silent, limits, health);
  admin_.WatchJobs(Known(), now);
  if (options_.reconciles) {
    for (const Step& step : pass_.steps) AskFor(step, now);
  }
  const bool has_jobs = std::ranges::any_of(
      topology_->jobs, [](const topology::Job& job) { return !job.HasEnded(); });
  if (pass_.IsDone() && !has_jobs) pass_at_ = now + options_.idle_every;
}

// Asks a group's leader to make the membership change `step`. The group's reports show the change
// only with a delay, so the same step is not sent again before `repeat_after` has passed.
void SystemGroup::AskFor(const Step& step, Instant now) {
  budget_.Expect(step, *reports_->Of(step.partition));
  Asked& asked = asked_[step.partition];
  const bool is_same = asked.term == step.term && asked.if_index == step.if_index;
  if (is_same && now < asked.at + options_.repeat_after) return;
  asked = {.term = step.term, .if_index = step.if_index, .at = now};
  effects_.steps.emplace_back(reports_->Of(step.partition)->leader.node, step);
}

// Counts the nodes that still lack a voting replica that the ring assigns to them.
uint32_t SystemGroup::CountReceivers() const {
  std::set<NodeId> receivers;
  for (uint32_t p = 0; p < topology_->partitions(); ++p) {
    const GroupReport* report = reports_->Of(PartitionId{p});
    if (report == nullptr) continue;
    for (const raft::ReplicaDescriptor& desired : topology_->ring[p]) {
      const auto& voters = report->configuration.voters;
      if (std::ranges::find(voters, desired.node, &raft::ReplicaDescriptor::node) == voters.end()) {
        receivers.insert(desired.node);
      }
    }
  }
  return static_cast<uint32_t>(receivers.size());
}

void SystemGroup::Say(LogLevel level, std::string message) {
  effects_.log.push_back({level, "topology", std::move(message), {}});
}

}  // namespace kvd::node
