#include "server/node/transactions/coordinator.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <utility>
#include <variant>

#include "common/check.h"
#include "common/event_log.h"
#include "common/sabotage.h"
#include "server/node/barrier/range_turn.h"
#include "server/node/requests/refusals.h"
#include "server/partition/append.h"

namespace kvd::node {
namespace {

std::map<PartitionId, partition::Mutation> PartsOf(const Command& command, KeyPlacement placement) {
  std::map<PartitionId, partition::Mutation> parts;
  for (const KeyWrite& item : command.mutation.writes) {
    parts[placement.PartitionOf(item.key)].writes.push_back(item);
  }
  return parts;
}

// The answer of the whole transaction, if `vote` is one that its home has to record.
std::optional<partition::Decision> RejectionIn(ErrandReply& vote) {
  using Kind = partition::Decision::Kind;
  if (auto* mismatch = std::get_if<Mismatch>(&vote)) {
    return partition::Decision{
        .kind = Kind::kMismatch, .value = mismatch->actual, .bytes = std::move(mismatch->key)};
  }
  const auto* impossible = std::get_if<Impossible>(&vote);
  if (impossible == nullptr) return std::nullopt;
  return partition::Decision::Blaming(impossible->field, impossible->key);
}

bool ChecksRanges(const Request& request) {
  return std::ranges::any_of(RangesOf(request.operation),
                             [](const RangeCheck& check) { return !check.range.empty(); });
}

// Returns writes of those event keys of the logs of `appends` that others than `own` have locked.
// Only the applier knows which of them the appends need, so a Decide waits for all of them.
std::vector<KeyWrite> LockedEvents(const partition::Transactions& open,
                                   const partition::Mutation& appends, const Attempt& own) {
  std::vector<KeyWrite> locked;
  for (const auto& [vote, intent] : open.list().intents) {
    if (intent->attempt == own) continue;
    for (const KeyWrite& item : intent->items) {
      const auto has_event = [&item](const KeyWrite& append) {
        return EventPositionOf(item.key, append.key).has_value();
      };
      if (std::ranges::any_of(appends.writes, has_event)) locked.push_back({.key = item.key});
    }
  }
  return locked;
}

// Marks a participant's refusal, so that the asked node does not take it for one of the home.
Refusal OfParticipant(Refusal refusal, PartitionId partition) {
  refusal.metadata[kParticipant] = fmt::to_string(partition.value);
  return refusal;
}

}  // namespace

void Coordinator::Running::CheckState(State expected) const {
  KVD_CHECK_OP(==, static_cast<int>(state), static_cast<int>(expected));
}

void Coordinator::Execute(Ticket ticket, Request& request) {
  const PartitionId home = request.partition;
  const Instant now = shard_.context.now;
  if (!shard_.Reigns(home)) return shard_.router.Wait(ticket, now);
  const Command& command = std::get<Command>(request.operation);
  KVD_CHECK(command.id.has_value(), "all attempts of a transaction have one request id");
  if (Running* running = FindRunning(home, *command.id)) {
    if (shard_.router.Queue(ticket)) running->next.push_back(ticket);
    return;
  }
  const KeyPlacement placement = shard_.context.topology->key_placement();
  auto parts = PartsOf(command, placement);
  std::vector<PartitionId> needed = PartitionsOf(command.ranges, placement);
  for (const auto& [partition, items] : parts) needed.push_back(partition);
  std::optional<Refusal> refusal = RefuseMore(home);
  // At the Decide, a range check would have ended the caller's reservation for nothing.
  if (!refusal) refusal = writes_.RefuseBase(request);
  for (const PartitionId partition : needed) {
    // Locks in the other partitions would be taken in vain.
    if (refusal || !shard_.routes.LacksMajority(partition, /*may_relay=*/true, now)) continue;
    if (partition == home || shard_.routes.MayAwaitMajority(request, partition, now)) {
      return shard_.router.Wait(ticket, now);
    }
    refusal = OfParticipant(shard_.routes.NoMajority(partition, /*is_write=*/true), partition);
  }
  if (refusal) return writes_.Refuse(ticket, request, *std::move(refusal));
  if (shard_.router.Queue(ticket)) Begin(ticket, request, std::move(parts));
}

Coordinator::Running* Coordinator::FindRunning(PartitionId home, const RequestId& id) {
  for (auto at = attempts_.lower_bound({home}); at != attempts_.end() && at->first.home == home;
       ++at) {
    const RequestId& other = at->second.id;
    if (other.client == id.client && other.sequence == id.sequence) return &at->second;
  }
  return nullptr;
}

std::optional<Refusal> Coordinator::RefuseMore(PartitionId home) const {
  const auto running = std::distance(attempts_.lower_bound({home}),
                                     attempts_.lower_bound({PartitionId{home.value + 1}}));
  if (static_cast<size_t>(running) + shard_.locks.Of(home).counts().records < kMaxOpen) return {};
  Refusal refusal = RefusalOf(
      Reason::kOverloaded, home,
      fmt::format("partition {} decides {} transactions that are not finished; not written; try "
                  "again, and if it lasts run kvctl doctor",
                  home.value, kMaxOpen));
  refusal.retry_after = std::chrono::milliseconds(50);
  return refusal;
}

// A home whose keys are free need not prepare, which spares an entry. Only a first attempt tries
// that: an intent keeps a request's place among others that want the same keys. While ranges are
// checked, all keys must be locked. Otherwise appends are never prepared, because one lock on a
// counter would make all later appends prepare too, one after another.
void Coordinator::Begin(Ticket ticket, Request& request,
                        std::map<PartitionId, partition::Mutation> parts) {
  const PartitionId home = request.partition;
  const bool is_first = request.age.stamp == 0;
  shard_.locks.GiveAge(request);
  Running running{.ticket = ticket, .id = *request.id(), .term = shard_.TermOf(home)};
  running.is_first = is_first;
  const bool must_lock = !RangesOf(request.operation).empty() &&
                         (parts.size() == 1 || !IsBroken(Rule::kHomeDoesNotPrepare));
  if (parts.size() > 1 && (!must_lock || IsBroken(Rule::kCheckLeavesCounter))) {
    running.appends = partition::TakeAppends(parts.at(home));
  }
  if (parts.at(home).writes.empty() ||
      (is_first && !must_lock && writes_.IsUnhindered(request, parts.at(home)))) {
    running.unprepared = std::move(parts.extract(home).mapped());
  }
  const Attempt attempt{home, shard_.router.AppliedOf(home), ++last_number_};
  running.unsent = std::move(parts);
  const auto at = attempts_.emplace(attempt, std::move(running)).first;
  auto turn = TurnForCommit(std::get<Command>(request.operation), request.age,
                            shard_.context.topology->key_placement());
  if (!turn) return PrepareAll(at, request);
  at->second.end_of_range_turn = Errand{turn->partition, Release{.age = request.age}};
  shard_.Send(*std::move(turn), shard_.DeadlineOfErrands(request),
              [this, attempt](ErrandReply&& reply) { OnRangeTurn(attempt, std::move(reply)); });
}

// A turn only saves work, so the attempt also goes on if an older request has broken it.
void Coordinator::OnRangeTurn(const Attempt& attempt, ErrandReply&& reply) {
  const auto at = attempts_.find(attempt);
  if (at == attempts_.end() || at->second.state != State::kPreparing) return;
  const Request* request = shard_.Find(at->second.ticket);
  auto* refusal = std::get_if<Refusal>(&reply);
  if (request != nullptr && refusal == nullptr) return PrepareAll(at, *request);
  if (request != nullptr) {
    refusal->message = fmt::format(
        "the transaction got no turn at a range that it checks and writes, so nothing is written: "
        "{}",
        refusal->message);
    writes_.Refuse(at->second.ticket, *request, OfParticipant(std::move(*refusal), attempt.home));
  }
  Abort(at);
}

void Coordinator::PrepareAll(Attempts::iterator running, const Request& request) {
  for (auto& [partition, items] : std::exchange(running->second.unsent, {})) {
    Prepare(running, partition, std::move(items));
  }
  if (IsBroken(Rule::kCheckBeforeVotes) && ChecksRanges(request)) CheckRanges(running, request);
}

void Coordinator::Prepare(Attempts::iterator running, PartitionId partition,
                          partition::Mutation items) {
  const Attempt attempt = running->first;
  const Request& request = shard_.RequestOf(running->second.ticket);
  running->second.CheckState(State::kPreparing);
  const bool is_new = running->second.partitions.insert(partition).second;
  KVD_CHECK(is_new, fmt::format("an attempt prepares partition {} once", partition.value));
  shard_.Send({partition, partition::Prepare{attempt, request.age}, std::move(items),
               std::get<Command>(request.operation).uses_reserve},
              shard_.DeadlineOfErrands(request), [this, attempt, partition](ErrandReply&& vote) {
                OnVote(attempt, partition, std::move(vote));
              });
}

void Coordinator::OnVote(const Attempt& attempt, PartitionId partition, ErrandReply&& reply) {
  const auto* vote = std::get_if<Prepared>(&reply);
  const auto at = attempts_.find(attempt);
  // An attempt commits only with all votes, so one that went on without this vote is aborted.
  if (at == attempts_.end() || at->second.state != State::kPreparing) {
    if (vote != nullptr) shard_.SendAndForget({partition, partition::Finish{attempt}});
    return;
  }
  Running& running = at->second;
  const Request* request = shard_.Find(running.ticket);
  if (request == nullptr) return Abort(at);
  if (vote != nullptr) {
    running.votes.push_back({partition, vote->vote});
    KVD_CHECK_OP(<=, running.votes.size(), running.partitions.size());
    if (running.votes.size() == running.partitions.size()) OnAllVotes(at, *request);
    return;
  }
  if (auto rejection = RejectionIn(reply)) return Decide(at, *std::move(rejection));
  Refusal refusal = std::get<Refusal>(std::move(reply));
  if (partition != attempt.home) refusal = OfParticipant(std::move(refusal), partition);
  writes_.Refuse(running.ticket, *request, std::move(refusal));
  Abort(at);
}

void Coordinator::OnAllVotes(Attempts::iterator running, const Request& request) {
  if (ChecksRanges(request) && !running->second.is_checked) return CheckRanges(running, request);
  std::optional<partition::Mutation>& items = running->second.unprepared;
  if (items && !items->writes.empty() && !writes_.IsUnhindered(request, *items) &&
      !IsBroken(Rule::kDecideIgnoresHolds)) {
    return Prepare(running, running->first.home, *std::exchange(items, std::nullopt));
  }
  const partition::Mutation& appends = running->second.appends;
  const Attempt& attempt = running->first;
  if (appends.writes.empty() || !shard_.Reigns(attempt.home)) return Decide(running, {});
  // If a lock on an event's key has ended an attempt, the next one waits for such locks. Otherwise
  // attempts would follow one another for as long as it lasts, and could keep its holder from ever
  // finishing.
  std::vector<KeyWrite> locked;
  if (!running->second.is_first)
    locked = LockedEvents(shard_.locks.Of(attempt.home), appends, attempt);
  const bool must_wait = (!locked.empty() || !writes_.IsUnhindered(request, appends)) &&
                         !IsBroken(Rule::kDecideSkipsQueue);
  must_wait ? AwaitTurn(running, request, std::move(locked)) : Decide(running, {});
}

// The Decide queues like a write, with the age of its transaction. The attempt still yields to
// older ones meanwhile, so no cycle of waits lasts.
void Coordinator::AwaitTurn(Attempts::iterator running, const Request& request,
                            std::vector<KeyWrite> locked_events) {
  auto& [attempt, state] = *running;
  std::vector<KeyWrite> items = std::move(locked_events);
  std::ranges::copy(state.appends.writes, std::back_inserter(items));
  if (state.unprepared) std::ranges::copy(state.unprepared->writes, std::back_inserter(items));
  Claim claim = Claim::Of(Claim::Kind::kWrite, items);
  claim.attempt = attempt;
  state.turn = {request.age, state.ticket};
  shard_.locks.Enqueue(attempt.home, state.ticket, std::move(claim));
}

void Coordinator::OnTurn(Ticket ticket) {
  const Request& request = shard_.RequestOf(ticket);
  const auto running =
      attempts_.find(shard_.locks.Find(request.partition, {request.age, ticket})->attempt);
  KVD_CHECK(running != attempts_.end(), "an attempt that ends leaves the queue");
  LeaveQueue(running);
  writes_.Admits(ticket, request, running->second.appends) ? Decide(running, {}) : Abort(running);
}

void Coordinator::LeaveQueue(Attempts::iterator running) {
  if (const auto place = std::exchange(running->second.turn, std::nullopt)) {
    shard_.locks.Remove(running->first.home, *place);
  }
}

// The moment of the transaction is that of this check: its keys are locked, so their conditions
// hold, and nobody sees their old values from then on.
void Coordinator::CheckRanges(Attempts::iterator running, const Request& request) {
  const Attempt attempt = running->first;
  if (running->second.check) return;
  auto done = [this, attempt](RangeCheckPurpose::Outcome outcome) {
    OnChecked(attempt, std::move(outcome));
  };
  const auto& command = std::get<Command>(request.operation);
  const RangeCheckPurpose::Checker checker{request.age, attempt, command.reservation.stamp != 0};
  running->second.check =
      barrier_.Start(std::make_unique<RangeCheckPurpose>(shard_, command.ranges, checker, done),
                     shard_.DeadlineOfErrands(request));
}

void Coordinator::OnChecked(const Attempt& attempt, RangeCheckPurpose::Outcome outcome) {
  const auto at = attempts_.find(attempt);
  KVD_CHECK(at != attempts_.end(), "an attempt that ends cancels its check");
  Running& running = at->second;
  const Request* request = shard_.Find(running.ticket);
  if (request == nullptr) return Abort(at);
  if (auto* refusal = std::get_if<Refusal>(&outcome)) {
    writes_.Refuse(running.ticket, *request, OfParticipant(std::move(*refusal), attempt.home));
    return Abort(at);
  }
  if (auto& start = std::get<RangeCheckPurpose::Checked>(outcome).failed_start) {
    return Decide(at, {.kind = partition::Decision::Kind::kMismatch,
                       .value = partition::kRangeChanged,
                       .bytes = *std::move(start)});
  }
  running.is_checked = true;
  if (running.votes.size() < running.partitions.size()) return;  // Only with kCheckBeforeVotes.
  // A cut goes by Decide, so it could have a later write of the ranges, and lack this transaction.
  const partition::Intent* own = shard_.locks.Of(attempt.home).IntentOf(attempt);
  if (own == nullptr || pauses_.LastMark(attempt.home) < own->vote ||
      IsBroken(Rule::kDecideIgnoresMark)) {
    return Decide(at, {});
  }
  running.next.push_back(running.ticket);
  Abort(at);
}

void Coordinator::Decide(Attempts::iterator running, partition::Decision decision) {
  auto& [attempt, state] = *running;
  state.CheckState(State::kPreparing);
  const PartitionId home = attempt.home;
  if (!shard_.Reigns(home) || shard_.TermOf(home) != state.term) {
    state.next.push_back(state.ticket);
    return Abort(running);
  }
  const bool commits = decision.kind == partition::Decision::Kind::kWritten;
  const partition::Intent* own = shard_.locks.Of(home).IntentOf(attempt);
  partition::Decide entry{attempt, std::move(decision), {}, finisher_.TakeFinished(home)};
  partition::Mutation items;
  if (commits) {
    KVD_CHECK_OP(==, state.votes.size(), state.partitions.size());
    entry.votes = state.votes;
    partition::Mutation others =
        own != nullptr ? own->Names() : std::move(state.unprepared).value_or(items);
    items = std::move(state.appends);
    std::ranges::move(others.writes, std::back_inserter(items.writes));
    if (own != nullptr) {
      entry.decision.bytes = partition::PreparedPositions(
          WritesOf(shard_.RequestOf(state.ticket).operation), own->items);
    }
  }
  const Index index = writes_.Decide(state.ticket, std::move(entry), std::move(items));
  if (index != 0 && own != nullptr) state.partitions.erase(home);
  if (index == 0 || !commits) return Abort(running);
  state.decide = index;
  state.state = State::kDeciding;
}

void Coordinator::OnApplied(PartitionId home) {
  if (attempts_.empty() || !shard_.Reigns(home)) return;
  std::vector<Attempt> decided;
  for (auto at = attempts_.lower_bound({home}); at != attempts_.end() && at->first.home == home;
       ++at) {
    const Running& running = at->second;
    if (running.state == State::kDeciding && running.decide <= shard_.router.AppliedOf(home)) {
      decided.push_back(at->first);
    }
  }
  for (const Attempt& attempt : decided) {
    const partition::Record* record = shard_.locks.Of(home).RecordOf(attempt);
    if (record == nullptr) {
      Abort(attempts_.find(attempt));  // The Decide has not committed it.
      continue;
    }
    ++committed_;
    finisher_.Pursue(*record);
    End(attempts_.find(attempt));
  }
}

// A further attempt begins only when this one is gone everywhere, or attempts would pile up.
void Coordinator::Abort(Attempts::iterator running) {
  const Attempt attempt = running->first;
  KVD_CHECK(running->second.state != State::kAborting, "an attempt is aborted once");
  KVD_CHECK_OP(<=, running->second.decide, shard_.router.AppliedOf(attempt.home));
  KVD_CHECK(shard_.locks.Of(attempt.home).RecordOf(attempt) == nullptr,
            fmt::format("attempt {} of partition {} has not committed", attempt.number,
                        attempt.home.value));
  running->second.state = State::kAborting;
  LeaveQueue(running);
  if (running->second.check) barrier_.Cancel(*running->second.check);
  if (running->second.partitions.empty()) return End(running);
  for (const PartitionId partition : running->second.partitions) {
    shard_.Send({partition, partition::Finish{attempt}}, shard_.BackgroundDeadline(),
                [this, attempt, partition](const ErrandReply&) { OnAborted(attempt, partition); });
  }
}

void Coordinator::OnAborted(const Attempt& attempt, PartitionId partition) {
  const auto running = attempts_.find(attempt);
  if (running == attempts_.end()) return;
  running->second.CheckState(State::kAborting);
  running->second.partitions.erase(partition);
  if (running->second.partitions.empty()) End(running);
}

void Coordinator::End(Attempts::iterator running) {
  const std::vector<Ticket> next = std::move(running->second.next);
  LeaveQueue(running);
  if (running->second.check) barrier_.Cancel(*running->second.check);
  if (auto& release = running->second.end_of_range_turn) shard_.SendAndForget(*std::move(release));
  attempts_.erase(running);
  for (const Ticket ticket : next) shard_.router.RouteElsewhere(ticket, shard_.context.now);
}

TxnStatus Coordinator::Answer(const Ask& question) {
  const Attempt& attempt = question.attempt;
  if (!IsBroken(Rule::kAnswerBeforeCaughtUp)) {
    shard_.CheckReigns(attempt.home);
  }
  if (attempt.index > shard_.router.AppliedOf(attempt.home)) return Pending{};  // Of a later owner.
  const auto running = attempts_.find(attempt);
  if (running == attempts_.end()) {
    const partition::Record* record = shard_.locks.Of(attempt.home).RecordOf(attempt);
    const Index vote = record != nullptr ? record->VoteOf(question.from) : 0;
    if (vote == 0) return Aborted{};  // Presumed abort: not running, and not recorded.
    return Committed{.prepare_index = vote};
  }
  if (running->second.state == State::kPreparing && question.yield) {
    ++yields_;
    running->second.next.push_back(running->second.ticket);
    Abort(running);
  } else if (running->second.turn && shard_.Find(running->second.ticket) == nullptr) {
    Abort(running);  // The request has timed out or was refused in the queue.
  }
  return Pending{};
}

// Nobody is told to abort, because a Decide that was proposed may commit under the next owner.
void Coordinator::OnOwnershipLost(PartitionId home) {
  const bool aborts = IsBroken(Rule::kDeposedOwnerAborts);
  for (auto at = attempts_.lower_bound({home}); at != attempts_.end() && at->first.home == home;
       at = attempts_.lower_bound({home})) {
    Running& running = at->second;
    // A request whose claim is gone was refused, or was routed again when the queue was cleared.
    const bool has_left = running.turn && shard_.locks.Find(home, *running.turn) == nullptr;
    if (running.state == State::kPreparing && !has_left) running.next.push_back(running.ticket);
    for (const PartitionId partition : running.partitions) {
      if (aborts) shard_.SendAndForget({partition, partition::Finish{at->first}});
    }
    End(at);
  }
}

void Coordinator::AddTo(Counts& counts) const {
  counts.transactions = committed_;
  counts.transaction_yields = yields_;
}

}  // namespace kvd::node
