#include "server/node/watch/watches.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <variant>

#include "common/bytes.h"
#include "common/check.h"
#include "common/features.h"
#include "server/node/core/unaccepted_parts.h"
#include "server/node/watch/watch_token.h"

namespace kvd::node {
namespace {

Refusal Busy(const Context& context, std::string message) {
  return {.reason = Reason::kOverloaded,
          .message = std::move(message),
          .metadata = {{"node", context.card.name}},
          .retry_after = std::chrono::seconds(1)};
}

}  // namespace

std::optional<Refusal> Watches::RefuseOneMore(WatchId id) const {
  const RequestLimits& limits = admission_.limits();
  const std::string& self = context_.card.name;
  const size_t open = id >= kFirstPortWatch ? port_watches_ : watches_.size() - port_watches_;
  if (open >= limits.max_watches) {
    return Busy(context_, fmt::format("{} has {} watches open (limits.max_watches); ask another "
                                      "node, or watch one prefix instead of many keys",
                                      self, open));
  }
  // The polls of closed watches count until they are answered.
  if (polls_.bytes() <= limits.max_inflight_bytes) return std::nullopt;
  return Busy(context_, fmt::format("the watches at {} take {} (limits.max_inflight_bytes); ask "
                                    "another node, or keep watches open instead of repeating them",
                                    self, FormatBytes(polls_.bytes())));
}

void Watches::Open(WatchId id, const WatchRequest& request) {
  KVD_CHECK(!watches_.contains(id), fmt::format("watch {} is opened once", id.value));
  const auto refuse = [&](Refusal why) {
    effects_.updates.push_back({.id = id, .end = std::move(why)});
  };
  if (auto refusal = admission_.Refuse(request)) return refuse(*std::move(refusal));
  auto cursors = FirstCursors(request, *context_.topology);
  if (auto* refusal = std::get_if<Refusal>(&cursors)) return refuse(std::move(*refusal));
  if (auto refusal = RefuseOneMore(id)) return refuse(*std::move(refusal));
  const uint32_t shards = context_.shard.count;
  Watcher watcher(
      FirstLanes(id, request, std::get<0>(std::move(cursors)), shards, /*confirm=*/true),
      TokenHead(request.query, *context_.topology), shards);
  Watch& watch = watches_[id] = {std::move(watcher), request.progress, context_.now};
  watch.refuses_parts = !request.accepts_parts && !request.query.omit_values;
  if (request.atomic) {
    watch.aligner.emplace(moments_.last_number(), request.snapshot_for_parts);
    watch.interval = request.interval;
    watch.awaits_first_page =
        first_pages_.Read(request, [this, id, request](std::optional<WatchPage> state) {
          OnFirstPage(id, request, std::move(state));
        });
  }
  if (id >= kFirstPortWatch) ++port_watches_;
  SetTimer(id, watch, context_.now);
  MarkReady(id, watch);
}

// If the budget has no room for the page, the state is polled for like any other.
void Watches::OnFirstPage(WatchId id, const WatchRequest& request, std::optional<WatchPage> state) {
  Watch* watch = FindOpen(id);
  if (watch == nullptr) return;
  watch->awaits_first_page = false;
  MarkReady(id, *watch);
  if (!state || unread_ >= budget()) return;
  const uint64_t bytes = state->bytes();
  watch->unread += bytes;
  unread_ += bytes;
  const auto lanes = FirstLanes(id, request, std::exchange(state->cursors, {}),
                                context_.shard.count, /*confirm=*/false);
  watch->watcher->BeginBehind(std::make_shared<const WatchPage>(*std::move(state)), lanes);
  watch->aligner->OnFirstPage();
}

void Watches::OnSent(WatchId id) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  Watch& watch = found->second;
  KVD_CHECK_OP(<=, watch.unread, unread_);
  unread_ -= std::exchange(watch.unread, 0);
  watch.is_sending = false;
  MarkReady(id, watch);
}

void Watches::Close(WatchId id) {
  const auto closed = watches_.extract(id);
  if (!closed) return;
  if (id >= kFirstPortWatch) --port_watches_;
  unread_ -= closed.mapped().unread;
  timers_.erase({closed.mapped().timer, id});
}

Watches::Watch* Watches::FindOpen(WatchId id) {
  const auto found = watches_.find(id);
  return found != watches_.end() && found->second.watcher ? &found->second : nullptr;
}

void Watches::MarkReady(WatchId id, Watch& watch) {
  if (!std::exchange(watch.is_ready, true)) ready_.push_back(id);
}

void Watches::End(WatchId id, Watch& watch, Refusal why) {
  KVD_CHECK(watch.watcher.has_value(), fmt::format("watch {} ends once", id.value));
  watch.watcher.reset();
  watch.aligner.reset();  // Its target may keep a snapshot.
  effects_.updates.push_back({.id = id, .end = std::move(why)});
}

void Watches::OnPolled(const SharedPolls::Ended& ended) {
  const auto* step = std::get_if<LaneStep>(&ended.result);
  for (const WatchId id : ended.watches) {
    Watch* watch = FindOpen(id);
    const auto asked = watch != nullptr ? watch->watcher->EndWait(*ended.lane) : std::nullopt;
    if (!asked) continue;
    if (step == nullptr) {
      End(id, *watch, std::get<Refusal>(ended.result));
      continue;
    }
    Watcher::Slot& slot = watch->watcher->slots()[asked->place];
    const bool is_next = !watch->aligner || asked->is_toward ||
                         (!watch->asked_after && watch->aligner->target() == nullptr &&
                          slot.lane->name == ended.lane->name);
    if (is_next && !step->has_moved) watch->Take(asked->place, *step);  // Serve() finds the others.
    if (!is_next && step->page->events.empty() && !step->page->behind && !step->left_out)
      slot.as_of = std::max(slot.as_of, step->page->as_of);
    MarkReady(id, *watch);
  }
}

// The lanes have stood still since the watch asked. They are beyond a moment whose hold began later
// only if the cluster has lost changes, and the poll of a resumed watch finds that out.
void Watches::OnMoment(WatchId id, Watch& watch, const SharedMoments::Ended& ended) {
  const uint64_t asked_after = *std::exchange(watch.asked_after, std::nullopt);
  const auto* moment = std::get_if<MomentPtr>(&ended.result);
  if (moment == nullptr) return End(id, watch, std::get<Refusal>(ended.result));
  if (!watch.aligner->AimAt(*moment, *watch.watcher, NeedOf(watch)) &&
      (*moment)->number > asked_after && HasPassed(**moment, *watch.watcher)) {
    return End(
        id, watch,
        Busy(context_, "the watch is ahead of a partition's log; resume with the last token"));
  }
  MarkReady(id, watch);
}

void Watches::Settle() {
  if (ready_.empty() && held_.empty() && polls_.bytes() == 0 && !moments_.HasWork()) return;
  for (const SharedMoments::Ended& ended : moments_.TakeEnded()) {
    for (const WatchId id : ended.watches) {
      if (Watch* watch = FindOpen(id)) OnMoment(id, *watch, ended);
    }
  }
  for (const WatchId id : ready_) {
    Watch* watch = FindOpen(id);
    if (watch == nullptr) continue;
    watch->is_ready = false;
    Serve(id, *watch);
  }
  ready_.clear();
  while (!held_.empty() && unread_ < budget()) {
    const WatchId id = held_.front();
    held_.pop_front();
    Watch* watch = FindOpen(id);
    if (watch == nullptr) continue;
    watch->is_held = false;
    Serve(id, *watch);
  }
  const auto is_open = [this](WatchId id) { return FindOpen(id) != nullptr; };
  if (moments_.HasWork()) moments_.Settle(is_open);
  polls_.SendQueued(PageBytes(), is_open);
  polls_.Trim();
}

uint32_t Watches::PageBytes() const {
  return unread_ < budget() / 2 ? kMaxPollBytes : SharedPolls::kSmallPageBytes;
}

// Takes the steps that are kept, and asks for the next ones before the update is sent.
void Watches::Serve(WatchId id, Watch& watch) {
  if (watch.is_sending || watch.awaits_first_page) return;
  std::vector<Watcher::Slot>& slots = watch.watcher->slots();
  for (size_t place = 0; place < slots.size();) {
    if (watch.aligner && AwaitsMoment(id, watch)) break;
    const LaneStep* step = FindOrAsk(id, watch, slots[place]);
    if (step == nullptr || !MayTake(id, watch, *step)) {
      ++place;
      continue;
    }
    watch.unread += step->bytes;
    unread_ += step->bytes;
    const size_t before = slots.size();
    watch.Take(place, *step);
    // A step of an atomic watch may set or end its target, which concerns all lanes.
    if (step->left_out || slots.size() != before || watch.aligner) place = 0;
  }
  if (watch.aligner) return ServeAligned(id, watch);
  if (watch.watcher->HasNews()) Send(id, watch);
}

Aligner::Need Watches::NeedOf(const Watch& watch) const {
  return watch.aligner->Needs(*watch.watcher, context_.topology->Permits(Feature::kWatchSnapshots));
}

bool Watches::AwaitsMoment(WatchId id, Watch& watch) {
  if (watch.asked_after) return true;
  const Aligner::Need need = NeedOf(watch);
  if (need == Aligner::Need::kNothing) return false;
  const WatchQuery& query = watch.watcher->query();
  if (watch.aligner->AimAt(moments_.Find(query, watch.interval), *watch.watcher, need))
    return false;
  watch.asked_after = moments_.last_number();
  moments_.Ask(query, watch.interval, need == Aligner::Need::kMomentWithSnapshot, id);
  return true;
}

// Returns the slot's next step, if it is kept. Otherwise it is asked for, unless none is needed.
const LaneStep* Watches::FindOrAsk(WatchId id, const Watch& watch, Watcher::Slot& slot) {
  const Moment* target = watch.aligner ? watch.aligner->target() : nullptr;
  LanePtr& asked = target != nullptr ? slot.asked_toward : slot.asked;
  if (asked) return nullptr;
  LanePtr lane = target != nullptr ? Toward(*target, *slot.lane) : slot.lane;
  if (!lane) return nullptr;
  if (const LaneStep* step = polls_.Find(*lane)) return step;
  if (target != nullptr) moments_.OnUsed(*target);
  polls_.Ask(lane, id);
  asked = std::move(lane);
  return nullptr;
}

// An update that may take no further page is sent in parts.
void Watches::ServeAligned(WatchId id, Watch& watch) {
  if (watch.aligner->has_only_renewals() && !std::exchange(watch.is_renewed, true)) {
    renewed_.push_back(id);
    renewals_due_at_ = std::min(renewals_due_at_, context_.now + kRenewalsWait);
  }
  const bool is_full = watch.unread >= PageBytes() || (watch.is_held && watch.unread > 0);
  if (is_full || watch.aligner->HasArrived(*watch.watcher)) Send(id, watch);
}

void Watches::EndRenewalsWait() {
  renewals_due_at_ = Instant::max();
  for (const WatchId id : std::exchange(renewed_, {})) {
    Watch* watch = FindOpen(id);
    if (watch == nullptr) continue;
    watch->is_renewed = false;
    watch->aligner->MakeDue();
    MarkReady(id, *watch);
  }
}

bool Watches::MayTake(WatchId id, Watch& watch, const LaneStep& step) {
  if (watch.unread >= PageBytes()) return false;
  if (step.bytes <= 2 * SharedPolls::kSmallPageBytes || unread_ < budget()) return true;
  if (!std::exchange(watch.is_held, true)) held_.push_back(id);
  end_unread_at_ = std::min(end_unread_at_, context_.now + kUnreadFor / 4);
  return false;
}

void Watches::Send(WatchId id, Watch& watch) {
  KVD_CHECK(!watch.is_sending, fmt::format("watch {} has one update in flight", id.value));
  WatchUpdate update =
      watch.aligner ? watch.aligner->TakeUpdate(*watch.watcher) : watch.watcher->TakeUpdate();
  if (watch.refuses_parts) {
    if (auto refusal = RefuseIfHasParts(update)) return End(id, watch, *std::move(refusal));
  }
  update.id = id;
  update.cluster_id = context_.topology->cluster_id;
  for (const auto& page : update.pages) {
    events_ += page->events.size();
    if (!page->events.back().catching_up) continue;
    restarts_ += std::ranges::count(page->events, WatchEvent::Kind::kRestart, &WatchEvent::kind);
  }
  effects_.updates.push_back(std::move(update));
  watch.is_sending = true;
  watch.sent_at = context_.now;
}

void Watches::SetTimer(WatchId id, Watch& watch, Instant from) {
  watch.timer = watch.DueAfter(from);
  timers_.emplace(watch.timer, id);
}

void Watches::Advance() {
  polls_.Trim();
  while (!timers_.empty() && timers_.begin()->first <= context_.now) {
    const WatchId id = timers_.extract(timers_.begin()).value().second;
    Watch* watch = FindOpen(id);
    if (watch == nullptr) continue;
    if (!watch->is_sending && watch->DueAfter(watch->sent_at) <= context_.now) Send(id, *watch);
    SetTimer(id, *watch, watch->is_sending ? context_.now : watch->sent_at);
  }
  if (context_.now >= end_unread_at_) EndUnread();
  if (context_.now >= renewals_due_at_) EndRenewalsWait();
}

void Watches::EndUnread() {
  end_unread_at_ = held_.empty() ? Instant::max() : context_.now + kUnreadFor / 4;
  if (held_.empty()) return;
  for (const auto& [at, id] : timers_) {
    Watch* watch = FindOpen(id);
    if (watch == nullptr || !watch->is_sending || context_.now < watch->sent_at + kUnreadFor ||
        watch->unread <= 2 * SharedPolls::kSmallPageBytes) {
      continue;
    }
    End(id, *watch,
        Busy(context_, fmt::format("the watcher does not read, and {} needs the memory for others; "
                                   "resume with the last token",
                                   context_.card.name)));
  }
}

Instant Watches::NextWakeAt() const {
  const Instant timer = timers_.empty() ? Instant::max() : timers_.begin()->first;
  return std::min(
      {timer, end_unread_at_, renewals_due_at_, polls_.NextWakeAt(), moments_.NextWakeAt()});
}

void Watches::AddTo(Counts& counts) const {
  counts.watches = watches_.size();
  counts.watch_events = events_;
  counts.watch_restarts = restarts_;
  counts.watch_unread_bytes = unread_;
}

}  // namespace kvd::node
