// The life of a Round: its start, its phases, its limits, its retries and its end.

#include "server/resp/rounds/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>

#include "common/bytes.h"
#include "common/check.h"
#include "common/reserved_keys.h"
#include "server/resp/rounds/commit.h"
#include "server/resp/rounds/delivery.h"

namespace kvd::resp {

std::ostream& operator<<(std::ostream& out, RoundPhase phase) {
  constexpr std::array kNames = {"executing",      "reading",   "on worker",
                                 "fetching pages", "staging",   "committing",
                                 "backing off",    "forbidden", "done"};
  return out << kNames.at(static_cast<size_t>(phase));
}

// Other rounds may end first, hence the margin.
bool Round::Context::HasRoomForReply(uint64_t page_bytes) const {
  const uint64_t budget = backend.settings().limits.max_inflight_bytes;
  return held_by_clients + std::min(3 * page_bytes, budget / 2) <= budget;
}

Flags Round::Plan::flags() const {
  Flags all = lines.empty() ? 0 : kRewrites | kBlocks;
  for (const Task* task : tasks) all |= task->flags;
  return all;
}

Round::Round(Context& context, Plan plan)
    : context_(context),
      backend_(context.backend),
      plan_(std::move(plan)),
      began_(backend_.Now()),
      give_up_at_(began_ + kRetryTimeout),
      most_tasks_(plan_.tasks.size()) {
  if (plan_.is_hot) reservation_.Reserve();
  if (plan_.tasks.size() == 1 && plan_.tasks.front()->range_reservation) {
    reservation_.Adopt(*std::exchange(plan_.tasks.front()->range_reservation, nullptr));
  }
}

// A round asks with all rights. Those of its tasks are judged at their arrival or in the pass, and
// again by MayWrite().
void Round::Start(Context& context, Plan plan) {
  const auto sum = SumOfSteps(plan.tasks);
  const auto round = std::make_shared<Round>(context, std::move(plan));
  if (!sum) return round->BeginAttempt();
  round->attempt_ = Attempt{};
  if (!round->MayWrite()) return;
  node::KeyWrite increment{.key = std::string(round->plan_.tasks.front()->keys.front()),
                           .action = node::KeyWrite::Action::kIncrement,
                           .by = *sum};
  context.recent.Forget(increment.key);
  round->Write(CommandOf({std::move(increment)}),
               round->Await(RoundPhase::kCommitting, &Round::OnAdded));
}

void Round::Enter(RoundPhase phase) {
  KVD_CHECK_OP(==, phase_, RoundPhase::kExecuting);
  KVD_CHECK(
      phase == RoundPhase::kDone || attempt_.has_value() == (phase != RoundPhase::kBackingOff),
      "a round has an attempt unless it backs off");
  phase_ = phase;
}

void Round::Leave(RoundPhase phase) {
  KVD_CHECK_OP(==, phase_, phase);
  phase_ = RoundPhase::kExecuting;
}

void Round::AllowTimeFor(uint64_t bytes) {
  constexpr uint64_t kBytesPerSecond = uint64_t{1} << 20U;
  const Duration extra = std::chrono::seconds(static_cast<int64_t>(bytes / kBytesPerSecond));
  if (extra > extra_time_) give_up_at_ += extra - std::exchange(extra_time_, extra);
}

// A round that waits for memory, or for the end of an outage, lets its reservation lapse.
void Round::MakeFirm() {
  reservation_.MakeFirm([this] { return attempt_ && phase_ != RoundPhase::kCommitting; });
}

// Another node's large write may take longer than kRetryTimeout, so this round's time begins anew.
bool Round::WaitForLargeWrite(Duration pause) {
  constexpr Duration kLongestWait = std::chrono::minutes(2);
  const Instant now = backend_.Now();
  if (now >= began_ + kLongestWait) return false;
  has_met_large_write_ = true;
  give_up_at_ = now + kRetryTimeout + extra_time_;
  return TryAgainAfter(pause);
}

// A crowd that reads large values would otherwise make the port close connections. Clients that
// never read must still be closed, so the wait ends.
bool Round::WaitForUnreadReplies() {
  if (table_.pages() != nullptr) page_bytes_ = std::max(page_bytes_, table_.pages()->footprint());
  if (page_bytes_ <= node::kMaxReadBytes / 4) return false;
  const Instant now = backend_.Now();
  if (context_.HasRoomForReply(page_bytes_) || now >= began_ + kRetryTimeout) return false;
  context_.memory.Release(share_);
  give_up_at_ = std::max(give_up_at_, now + kRetryTimeout);
  return TryAgainAfter(std::chrono::milliseconds(20));
}

Refusal Round::TimedOut(std::string_view why) const {
  return {.reason = Reason::kOverloaded,
          .message = fmt::format("{} for {} s; not written", why,
                                 Milliseconds(kRetryTimeout + extra_time_) / 1000)};
}

void Round::OnConflict(std::string_view key) {
  constexpr uint32_t kLongestPauseInAttempts = 8;
  context_.recent.Distrust(key);
  if (attempt_->is_speculative && TryAgainAfter(Duration::zero())) return;
  ++context_.counts.conflicts;
  if (plan_.is_shared) return Dissolve();
  report_.is_contended = true;
  // A large write has outlasted an ordinary reservation, so any steady writer would starve it.
  if (extra_time_ > Duration::zero() && reservation_.is_held()) MakeFirm();
  reservation_.Reserve();
  const Duration took =
      reservation_.is_wanted() ? Duration::zero() : backend_.Now() - attempt_->began;
  const auto longest = took * std::min(conflicts_++, kLongestPauseInAttempts);
  if (TryAgainAfter(Duration(backend_.Draw() % (longest.count() + 1)))) return;
  OnRefused(TimedOut("other clients kept changing the key " + Cited(NameInDatabase(key))));
}

// Nothing was written, so each session runs its tasks again in a round of their own.
void Round::Dissolve() {
  KVD_CHECK(plan_.is_shared && !reservation_.is_wanted(), "a shared round reserves no keys");
  report_.is_dissolved = true;
  End();
}

bool Round::MayGoOn() {
  const uint64_t bytes = table_.Footprint();
  if (const uint64_t limit = backend_.settings().resp.max_command_bytes; bytes > limit) {
    OnRefused({.reason = Reason::kValueTooLarge,
               .message = fmt::format("this would read more than {} (resp.max_command_bytes); "
                                      "nothing was written: send it in parts",
                                      FormatBytes(limit))});
    return false;
  }
  if (WaitForUnreadReplies()) return false;
  if (page_bytes_ >= node::kMaxReadBytes && (plan_.flags() & kWrites) != 0) AllowTimeFor(bytes);
  if (backend_.Now() >= give_up_at_) {
    OnRefused(TimedOut("the command kept finding new or changed keys"));
    return false;
  }
  is_slow_ = is_slow_ || bytes > uint64_t{2} * node::kMaxReadBytes;
  return Hold(bytes);
}

// Nothing is written yet, so a round without memory drops all, and begins again in its turn.
bool Round::Hold(uint64_t bytes) {
  constexpr uint64_t kSmallBytes = 16U << 10U;
  constexpr uint64_t kSmallReplyBytes = 1024;
  if (attempt_->pass) {
    for (const Pass::Outcome& outcome : attempt_->pass->outcomes) {
      bytes += FootprintOf(outcome.reply) + (outcome.pop != nullptr ? outcome.pop->bytes() : 0);
    }
  }
  if (bytes <= kSmallBytes + kSmallReplyBytes * plan_.tasks.size()) return true;
  if (context_.memory.TryGrow(share_, bytes)) return true;
  DropAttempt();
  context_.memory.Grow(share_, std::max(bytes, 2 * share_.bytes),
                       Await(RoundPhase::kBackingOff, &Round::OnMemoryGranted));
  return false;
}

void Round::OnMemoryGranted() {
  if (TryAgainAfter(Duration::zero())) return;
  OnRefused(TimedOut("other commands took this node's memory (limits.max_inflight_bytes)"));
}

bool Round::TryAgainAfter(Duration pause) {
  if (backend_.Now() + pause >= give_up_at_) return false;
  DropAttempt();
  backend_.After(pause, Await(RoundPhase::kBackingOff, &Round::BeginAttempt));
  return true;
}

void Round::DropAttempt() {
  KVD_CHECK_OP(==, phase_, RoundPhase::kExecuting);
  staging_.Discard();
  attempt_.reset();
  table_.ForgetAll();
}

void Round::OnRefused(const Refusal& refusal) {
  // The keys as they are may need no write, or a smaller one.
  const bool may_be_of_guess = attempt_ && attempt_->is_speculative &&
                               refusal.reason != Reason::kOutcomeUnknown &&
                               refusal.reason != Reason::kNoMajority && !refusal.retry_after;
  if (may_be_of_guess && TryAgainAfter(Duration::zero())) return;
  const bool passes = refusal.reason == Reason::kOverloaded && refusal.retry_after &&
                      (!refusal.metadata.contains(node::kBusy) ||
                       refusal.metadata.contains(node::kQueue) || has_met_large_write_);
  if (passes) {
    if (plan_.is_shared) return Dissolve();
    const Duration pause = *refusal.retry_after;
    const bool is_shut_out = refusal.metadata.contains(node::kLargeWrite);
    if (is_shut_out ? WaitForLargeWrite(pause) : TryAgainAfter(pause)) return;
  }
  if (refusal.reason == Reason::kDiskFull && !uses_reserve_ && !plan_.is_shared) {
    uses_reserve_ = context_.credit.TrySpend(plan_.tasks, backend_.Now());
    if (uses_reserve_ && TryAgainAfter(Duration::zero())) return;
  }
  if (refusal.reason != Reason::kOutcomeUnknown) staging_.Discard();
  report_.is_refused = true;
  reservation_.Release();
  if (plan_.is_shared && refusal.reason != Reason::kOutcomeUnknown) return End();
  DeliverRefusal(refusal, plan_.tasks, plan_.lines,
                 attempt_ && attempt_->pass ? &*attempt_->pass : nullptr);
  End();
}

void Round::Deliver() {
  if (page_bytes_ > node::kMaxReadBytes / 4) context_.held_by_clients += page_bytes_;
  reservation_.Release();
  context_.counts.undone_scripts += attempt_->pass->effects.undone_scripts;
  LogEffects(attempt_->pass->effects, backend_);
  for (Task* waiter : attempt_->pass->unserved) waiter->blocking->tried_at = attempt_->began;
  for (const size_t line : attempt_->pass->drained) plan_.lines[line].is_drained = true;
  if (attempt_->pass->moves_elements) context_.notes.BeforeDelivery(MovesOf(*attempt_->pass));
  for (Pass::Outcome& outcome : attempt_->pass->outcomes) {
    if (outcome.pop != nullptr)
      context_.credit.Earn(*outcome.pop, outcome.popped_bytes, backend_.Now());
    context_.recurring.Learn(*outcome.task, std::move(outcome.found));
    DeliverOutcome(std::move(outcome), attempt_->began);
  }
  End();
}

void Round::End() {
  Enter(RoundPhase::kDone);
  reservation_.End();
  context_.memory.Release(share_);
  plan_.ended(report_);
}

}  // namespace kvd::resp
