// How a Round makes a large write: it keeps other writers away, and sends pages ahead into drafts.

#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/features.h"
#include "server/resp/rounds/round.h"

namespace kvd::resp {
namespace {

Refusal StagingNeedsUpgrade(uint64_t max_bytes) {
  return {.reason = Reason::kNodeTooOld,
          .message = fmt::format("changing more than {} of collections needs feature level {}; not "
                                 "written: finish the upgrade of all nodes, or send it in parts",
                                 FormatBytes(max_bytes), static_cast<uint32_t>(Feature::kStaging))};
}

}  // namespace

void Round::AllowTimeFor(uint64_t bytes) {
  constexpr uint64_t kBytesPerSecond = uint64_t{1} << 20U;
  const Duration extra = std::chrono::seconds(static_cast<int64_t>(bytes / kBytesPerSecond));
  if (extra > extra_time_) give_up_at_ += extra - std::exchange(extra_time_, extra);
}

void Round::MakeFirm() {
  if (reader_.is_firm() || !backend_.cluster().has_staging) return;
  reader_.MakeFirm();
  KeepFirmReservation();
}

// Another node's large write may take longer than kRetryTimeout, so this round's time begins anew.
// A shared round ends instead, or clients that write other keys would wait too.
bool Round::WaitForLargeWrite(Duration pause) {
  constexpr Duration kLongestWait = std::chrono::minutes(2);
  const Instant now = backend_.Now();
  if (plan_.is_shared || now >= began_ + kLongestWait) return false;
  has_met_large_write_ = true;
  give_up_at_ = now + kRetryTimeout + extra_time_;
  return TryAgainAfter(pause);
}

// A round that waits for memory, or for the end of an outage, lets its reservation lapse.
void Round::KeepFirmReservation() {
  constexpr Duration kInterval = std::chrono::milliseconds(150);
  backend_.After(kInterval, [round = weak_from_this()] {
    const auto self = round.lock();
    if (self == nullptr || self->phase_ == RoundPhase::kDone) return;
    if (self->attempt_ && self->phase_ != RoundPhase::kCommitting) self->RenewIfDue();
    self->KeepFirmReservation();
  });
}

// A renewal that ends after its round may have reserved the keys anew.
void Round::RenewFirmly(node::AtomicRead renewal) {
  auto then = [round = weak_from_this(), backend = &backend_,
               release = renewal](const node::Result&) mutable {
    const auto self = round.lock();
    if (self != nullptr && self->phase_ != RoundPhase::kDone) return;
    release.reserves = release.is_firm = false;
    backend->Ask(std::nullopt, std::move(release), [](const node::Result&) {});
  };
  backend_.Ask(std::nullopt, std::move(renewal), std::move(then));
}

// If no draft helps, the node's refusal of the commit names the limit.
void Round::SendOrStage(std::vector<node::KeyWrite> items) {
  const uint64_t max_bytes = backend_.settings().max_commit_bytes;
  const bool may_stage = backend_.cluster().has_staging;
  const auto chosen = Drafts::Choose(items, attempt_->trees, max_bytes, may_stage);
  if (!chosen && !may_stage &&
      Drafts::Choose(items, attempt_->trees, max_bytes, /*may_stage=*/true)) {
    return OnRefused(StagingNeedsUpgrade(max_bytes));
  }
  if (!chosen || chosen->empty()) return Send(std::move(items));
  attempt_->drafts = std::make_unique<Drafts>(std::move(items), max_bytes);
  uint64_t bytes = 0;
  for (const Drafts::Choice& choice : *chosen) {
    // These pages are not cached, because they would push out all others.
    attempt_->drafts->Add(choice.item, std::exchange(attempt_->trees[choice.tree].writes, {}));
    bytes += choice.page_bytes;
  }
  AllowTimeFor(bytes);
  MakeFirm();
  may_stage ? ReserveForDrafts() : BeginDrafts();
}

// This read also finds a conflict before any page is sent in vain.
void Round::ReserveForDrafts() {
  for (const node::KeyWrite& item : attempt_->drafts->items()) {
    if (item.if_version) attempt_->checked.push_back(table_.At(item.key).key);
  }
  if (attempt_->checked.empty()) return BeginDrafts();
  reader_.Reserve();
  reader_.Begin(attempt_->checked, Extent::kHead);
  backend_.Ask(std::nullopt, reader_.Next(),
               Await(RoundPhase::kReading, &Round::OnReservedForDrafts));
}

void Round::OnReservedForDrafts(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) return OnRefused(*refusal);
  reader_.Take(std::move(result));
  for (const node::KeyWrite& item : attempt_->drafts->items()) {
    if (!item.if_version) continue;
    const KeyTable::Slot& slot = table_.At(item.key);
    if (slot.known != Extent::kNothing && slot.version != *item.if_version)
      return OnConflict(slot.key);
  }
  BeginDrafts();
}

// Each attempt writes all pages again.
void Round::BeginDrafts() {
  constexpr uint32_t kMaxAttempts = 3;
  if (++drafted_attempts_ <= kMaxAttempts) return WriteDraft();
  OnRefused({.reason = Reason::kOverloaded,
             .message = "other clients kept changing the keys while a large collection "
                        "was stored; not written: stop its writers, or do it in parts"});
}

void Round::WriteDraft() {
  if (!reader_.is_firm()) RenewIfDue();
  if (auto write = attempt_->drafts->Next()) {
    return Write({.mutation = *std::move(write)},
                 Await(RoundPhase::kStaging, &Round::OnDraftWritten));
  }
  if (!DropAbandoned()) return Send(attempt_->drafts->TakeItems());
  DropAttempt();
  BeginAttempt();
}

void Round::OnDraftWritten(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    const bool is_lost = refusal->reason == Reason::kOutcomeUnknown || Drafts::HaveEnded(*refusal);
    return OnRefused(is_lost ? Drafts::Interrupted() : *refusal);
  }
  attempt_->drafts->OnWritten(std::get<node::Written>(result).version);
  WriteDraft();
}

void Round::DiscardDrafts() {
  if (!attempt_ || attempt_->drafts == nullptr) return;
  for (const node::KeyWrite& discard : attempt_->drafts->discards()) {
    backend_.Ask(std::nullopt, node::Command{.mutation = discard}, [](const node::Result&) {});
  }
}

}  // namespace kvd::resp
