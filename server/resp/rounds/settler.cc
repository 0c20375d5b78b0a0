#include "server/resp/rounds/settler.h"

#include <cstdlib>
#include <limits>
#include <string>
#include <utility>
#include <variant>

#include "common/check.h"
#include "common/sabotage.h"

namespace kvd::resp {
namespace {

// The first key decides which partition records the id. No key ever has this version.
node::Command FenceFor(const node::Command& commit) {
  const node::KeyWrite check{.key = commit.mutation.writes.front().key,
                             .action = node::KeyWrite::Action::kCheck,
                             .if_version = std::numeric_limits<int64_t>::max()};
  return {.id = commit.id, .mutation = partition::Mutation(std::vector{check})};
}

// Whether the partition has recorded `result` under the id. Only its own BAD_REQUEST names it.
bool IsRecorded(const node::Result& result) {
  const auto* refusal = std::get_if<Refusal>(&result);
  return refusal == nullptr ||
         (refusal->reason == Reason::kBadRequest && refusal->metadata.contains("partition"));
}

// Whether each repetition would be refused again. Limits may have been lowered meanwhile, or the
// keys may have become a standby.
bool IsPermanent(Reason reason) {
  return reason == Reason::kBaseTooOld || reason == Reason::kStaleRequest ||
         reason == Reason::kRequestIdReused || reason == Reason::kBadRequest ||
         reason == Reason::kKeyTooLarge || reason == Reason::kValueTooLarge ||
         reason == Reason::kPermissionDenied;
}

uint64_t BytesAtStake(const node::Command& commit, const Stakes& stakes) {
  uint64_t bytes = 0;
  for (const auto& write : commit.mutation.writes) bytes += node::kOverheadPerKey + write.bytes();
  for (const node::RangeCheck& check : commit.ranges) {
    constexpr uint64_t kBytesPerDigest = 64;
    bytes +=
        check.range.start.size() + check.range.end.size() + kBytesPerDigest * check.expected.size();
  }
  for (const Pop& pop : stakes.if_applied) bytes += pop.bytes();
  for (const Pop& pop : stakes.if_not_applied) bytes += pop.bytes();
  return bytes;
}

}  // namespace

void Settler::Commit(node::Command command, const PopNotes::Moves& moves, Callbacks round) {
  const uint64_t sequence = ++last_sequence_;
  if (client_ == 0) {
    client_ = backend_.Draw() | 1U;
    first_sequence_ = sequence;
  }
  const auto place =
      open_.emplace_hint(open_.end(), sequence,
                         Open{std::move(command), std::move(round), backend_.Now() + kWaitTimeout});
  place->second.command.id = {.client = client_,
                              .sequence = sequence,
                              .done_below = open_.lower_bound(first_sequence_)->first,
                              .base = base_};
  place->second.notes = notes_.BeforeCommit(place->second.command, moves);
  Send(place);
}

void Settler::Resume(NoteMemory& memory, uint64_t cluster, uint64_t salt) {
  auto [commits, owed, doubtful, doubt] = notes_.Open(memory, cluster, salt);
  for (const Pop& pop : doubtful) put_backs_.GiveUp(pop, doubt);
  if (commits.empty() && owed.empty()) return;
  backend_.Log("resume", {LogLevel::kInfo,
                          "resp",
                          "settling the pops that were unanswered when this node last ended",
                          {{"pops", owed.size()}, {"commits_in_doubt", commits.size()}}});
  for (Pop& pop : owed) put_backs_.Add(std::move(pop));
  for (PopNotes::OpenCommit& commit : commits) {
    const auto place = open_.emplace_hint(open_.end(), ++last_sequence_,
                                          Open{.command = std::move(commit.command),
                                               .round = {},
                                               .wait_until = Instant::min(),
                                               .state = State::kFencing,
                                               .stakes = std::move(commit.stakes),
                                               .notes = std::move(commit.notes)});
    if (HoldMemory(place)) Send(place);
  }
  client_ = 0;  // These commits must not hold back the `done_below` of new ones.
}

void Settler::Send(Place place) {
  const Open& open = place->second;
  node::Command command = open.state == State::kFencing ? FenceFor(open.command) : open.command;
  backend_.Ask(std::nullopt, std::move(command), [this, place](node::Result result) {
    if (place->second.state == State::kFirstTry) return OnFirstAnswer(place, std::move(result));
    OnLaterAnswer(place, std::move(result));
  });
}

void Settler::OnFirstAnswer(Place place, node::Result result) {
  Open& open = place->second;
  auto* refusal = std::get_if<Refusal>(&result);
  if (refusal != nullptr && refusal->reason == Reason::kBaseTooOld) {
    open.command.id->base = std::strtoull(refusal->metadata["base"].c_str(), nullptr, 10);
    if (backend_.Now() < open.wait_until) return Send(place);
    *refusal = {Reason::kOverloaded, "the partition kept forgetting requests; not written"};
  }
  if (refusal == nullptr || refusal->reason != Reason::kOutcomeUnknown) {
    return Settle(place, std::move(result));
  }
  // This commit would hold back `done_below`, and all partitions would keep the records of later
  // commits. So those get another client id.
  if (open.command.id->client == client_) client_ = 0;
  if (IsBroken(Rule::kRedisRepeatUnderNewId)) open.command.id->client = backend_.Draw();
  open.state = State::kRepeating;
  open.unknown = std::move(*refusal);
  open.round.on_delay();
  Retry(place);
}

void Settler::OnLaterAnswer(Place place, node::Result result) {
  if (IsRecorded(result)) return Settle(place, std::move(result));
  Open& open = place->second;
  const Reason reason = std::get<Refusal>(result).reason;
  if (open.state == State::kFencing && reason == Reason::kRequestIdReused) {
    open.state = State::kFetching;
    open.command.access_revision = 0;
    return Send(place);
  }
  // An owner also refuses a base while its clock is behind, as after a pause. If that lasts, the
  // base 0 is safe, needs no clock, and still finds a recorded outcome.
  if (reason == Reason::kBaseTooOld && open.command.id->base != 0) {
    constexpr uint32_t kMaxBaseRefusals = 20;
    if (++open.base_refusals == kMaxBaseRefusals) open.command.id->base = 0;
    return Retry(place);
  }
  if (!IsPermanent(reason)) return Retry(place);
  GiveUp(place, "the outcome of its commit cannot be learned: " + std::string(ReasonName(reason)));
}

void Settler::Retry(Place place) {
  constexpr Duration kPause = std::chrono::milliseconds(100);
  Open& open = place->second;
  const bool is_late = backend_.Now() >= open.wait_until;
  const uint32_t revision = open.command.access_revision;
  const bool has_access_changed = revision != 0 && revision < backend_.access_rules()->revision();
  if (open.state == State::kRepeating && (is_late || has_access_changed)) {
    open.state = State::kFencing;
  }
  if (is_late && open.round.answered != nullptr) {
    ReleaseRound(open);
    if (IsBroken(Rule::kRedisForgetCommit)) open.stakes = {};
    if (!HoldMemory(place)) return;
  }
  backend_.After(kPause, [this, place] { Send(place); });
}

void Settler::ReleaseRound(Open& open) {
  KVD_CHECK_OP(==, open.unknown.reason, Reason::kOutcomeUnknown);
  Callbacks round = std::exchange(open.round, {});
  open.stakes = round.take_stakes();
  round.answered(open.unknown);
}

// Returns false if it has given up on the commit instead.
bool Settler::HoldMemory(Place place) {
  Open& open = place->second;
  const uint64_t bytes = sizeof open + BytesAtStake(open.command, open.stakes);
  if (!put_backs_.TryHold(bytes)) {
    GiveUp(place, PutBacks::kNoMemory);
    return false;
  }
  open.held_bytes = bytes;
  return true;
}

void Settler::Settle(Place place, node::Result outcome) {
  const auto taken = open_.extract(place);
  Open& open = taken.mapped();
  const bool is_applied =
      !std::holds_alternative<Refusal>(outcome) && !std::holds_alternative<node::Mismatch>(outcome);
  notes_.OnOutcome(open.notes, is_applied);
  if (open.round.answered != nullptr) return open.round.answered(std::move(outcome));
  put_backs_.Release(open.held_bytes);
  if (is_applied) put_backs_.CountDone(open.stakes.if_not_applied.size());
  for (Pop& pop : is_applied ? open.stakes.if_applied : open.stakes.if_not_applied) {
    put_backs_.Add(std::move(pop));
  }
}

void Settler::GiveUp(Place place, std::string_view why) {
  Open& open = place->second;
  if (open.round.answered != nullptr) ReleaseRound(open);
  for (const Pop& pop : open.stakes.if_applied) put_backs_.GiveUp(pop, why);
  for (const Pop& pop : open.stakes.if_not_applied) put_backs_.GiveUp(pop, why);
  notes_.Erase(open.notes.id);
  put_backs_.Release(open.held_bytes);
  open_.erase(place);
}

void Settler::StopWaiting() {
  for (auto& [sequence, open] : open_) open.wait_until = Instant::min();
}

void Settler::Stop() {
  for (auto& [sequence, open] : open_) {
    if (open.round.answered != nullptr) open.stakes = open.round.take_stakes();
    const Stakes stakes = std::exchange(open.stakes, {});
    for (const Pop& pop : stakes.if_applied) put_backs_.LeaveToNextStart(pop);
    for (const Pop& pop : stakes.if_not_applied) put_backs_.LeaveToNextStart(pop);
  }
}

}  // namespace kvd::resp
