#include "server/resp/rounds/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <variant>

#include "common/bytes.h"
#include "common/key_placement.h"
#include "common/reserved_keys.h"
#include "server/resp/pubsub/broker.h"
#include "server/resp/rounds/commit.h"
#include "server/resp/rounds/delivery.h"

namespace kvd::resp {
namespace {

// A reservation lapses after twice this.
constexpr Duration kRenewEvery = std::chrono::milliseconds(150);

Flags FlagsOfPlan(const Round::Plan& plan) {
  Flags flags = plan.lines.empty() ? 0 : kRewrites | kBlocks;
  for (const Task* task : plan.tasks) flags |= task->flags;
  return flags;
}

// The oldest waiter of a line is likely to be served, and the others mostly have the same keys.
void AddFirstReads(const Round::Plan& plan, std::vector<std::string_view>& reads) {
  constexpr size_t kFewKeys = 16;
  const auto add = [&](const auto& keys) { reads.insert(reads.end(), keys.begin(), keys.end()); };
  for (const Task* task : plan.tasks) {
    add(task->reads);
    if (task->recurring != nullptr && !task->runs_alone) add(*task->recurring);
  }
  for (const Waiters::Line& line : plan.lines) {
    reads.push_back(line.key);
    if (!line.tasks.empty() && line.tasks[0]->reads.size() <= kFewKeys) add(line.tasks[0]->reads);
  }
  SortUnique(reads);
}

// Returns the time of an attempt, and sets aside a microsecond after it for each script. The
// cluster's time has only milliseconds. Random further digits keep the nodes apart.
uint64_t TakeMicros(const Workspace::Surroundings& around, const Round::Plan& plan,
                    uint64_t& last) {
  constexpr uint64_t kMostAhead = 100'000;  // Beyond that, the time was set back.
  uint64_t micros = around.now * 1000 + around.seed % 1000;
  if (last >= micros && last - micros < kMostAhead) micros = last + 1;
  last = micros;
  for (const Task* task : plan.tasks) {
    if (task->has(kRunsScript)) last += task->calls.size();
  }
  return micros;
}

Workspace::Surroundings SurroundingsIn(Round::Context& context, const security::Rules* rules) {
  Backend& backend = context.backend;
  const Settings& settings = backend.settings();
  const ClusterFacts cluster = backend.cluster();
  return {.now = backend.ClusterTime(),
          .seed = backend.Draw(),
          .max_key_bytes = settings.limits.max_key_bytes,
          .max_value_bytes = settings.limits.max_value_bytes,
          .databases = backend.databases(),
          .knows_cluster = cluster.partitions > 0,
          .has_collections = cluster.has_collections,
          .keeps_script_errors = settings.resp.script_errors == config::ScriptErrors::kKeep,
          .sandbox = &backend.sandbox(),
          .audience = &context.broker.audience(),
          .rules = rules,
          .paging = {cluster.allows_parts, settings.resp.page_bytes,
                     settings.resp.hash_pages_above.value_or(settings.limits.max_value_bytes),
                     settings.limits.max_value_bytes},
          .page_cache = &backend.page_cache()};
}

void DiscardDrafts(const Drafts& drafts, Backend& backend) {
  for (const node::KeyWrite& discard : drafts.discards()) {
    backend.Ask(std::nullopt, node::Command{.mutation = discard}, [](const node::Result&) {});
  }
}

Refusal OutOfPatience(std::string_view why) {
  return {.reason = Reason::kOverloaded,
          .message =
              fmt::format("{} for {} s; not written", why, Milliseconds(Round::kPatience) / 1000)};
}

}  // namespace

Round::Round(Context& context, Plan plan)
    : context_(context),
      backend_(context.backend),
      plan_(std::move(plan)),
      give_up_at_(backend_.Now() + kPatience),
      reader_(table_, context.cache),
      most_tasks_(plan_.tasks.size()) {
  if (plan_.is_hot && backend_.cluster().has_reservations) reader_.Reserve();
}

// A round asks with all rights. Those of its tasks are judged at their arrival or in the pass, and
// again by MayWrite().
void Round::Start(Context& context, Plan plan) {
  const auto sum = SumOfSteps(plan.tasks);
  const auto round = std::make_shared<Round>(context, std::move(plan));
  if (!sum) return round->BeginAttempt();
  if (!round->MayWrite()) return;
  node::KeyWrite increment{.key = std::string(round->plan_.tasks.front()->keys.front()),
                           .action = node::KeyWrite::Action::kIncrement,
                           .by = *sum};
  round->Write(CommandOf({std::move(increment)}), round->Then(&Round::OnAdded));
}

// If some tasks have lost their rights, the others are run again without them.
bool Round::MayWrite() {
  if (const auto revision = JudgeAgain(plan_.tasks, backend_)) {
    access_revision_ = rules_ != nullptr ? rules_->revision() : *revision;
    return true;
  }
  AskAndForget(reader_.Release());
  report_.is_refused = true;
  backend_.After(Duration::zero(), [self = shared_from_this()] { self->End(); });
  return false;
}

void Round::Write(node::Command&& command, Backend::Answered then) {
  command.access_revision = access_revision_;
  backend_.Ask(std::nullopt, std::move(command), std::move(then));
}

Backend::Answered Round::Then(Step step) {
  return
      [self = shared_from_this(), step](node::Result result) { (*self.*step)(std::move(result)); };
}

void Round::AskAndForget(std::optional<node::AtomicRead> read) {
  if (read) backend_.Ask(std::nullopt, *std::move(read), [](const node::Result&) {});
}

void Round::OnAdded(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    // The value is no number or would overflow. The commands themselves find out which fail.
    return refusal->reason == Reason::kBadRequest ? BeginAttempt() : OnRefused(*refusal);
  }
  int64_t number = *std::get<node::Written>(result).number - *SumOfSteps(plan_.tasks);
  for (Task* task : plan_.tasks) {
    task->reply = Reply::Integer(number += *StepOf(task->calls.front()));
  }
  End();
}

void Round::BeginAttempt() {
  attempt_began_ = backend_.Now();
  AddFirstReads(plan_, reads_);
  reader_.Begin(reads_, (FlagsOfPlan(plan_) & kReads) != 0 ? Extent::kValue : Extent::kHead);
  if (!reader_.is_done()) return backend_.Ask(std::nullopt, reader_.Next(), Then(&Round::OnRead));
  backend_.After(Duration::zero(), [self = shared_from_this()] { self->RunPass(); });
}

void Round::ReadOn() {
  if (MayGoOn()) backend_.Ask(std::nullopt, reader_.Next(), Then(&Round::OnRead));
}

void Round::OnRead(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    // Several tasks rather run alone, because a pass would use only the first few megabytes.
    const bool reads_in_parts = refusal->reason == Reason::kValueTooLarge &&
                                plan_.tasks.size() == 1 && backend_.cluster().has_collections;
    return reads_in_parts && reader_.Split() ? ReadOn() : OnRefused(*refusal);
  }
  reader_.Take(std::move(result));
  if (!reader_.is_done()) return ReadOn();
  pass_ && !table_.has_guessed_wrong() ? Conclude() : RunPass();
}

void Round::RunPass() {
  if (!around_) {
    if ((FlagsOfPlan(plan_) & kOpenEnded) != 0) rules_ = backend_.access_rules();
    around_ = SurroundingsIn(context_, rules_.get());
    around_->now_micros = TakeMicros(*around_, plan_, context_.last_micros);
  }
  ++passes_;
  pass_.reset();
  const auto tasks = std::span(plan_.tasks).first(std::min(plan_.tasks.size(), most_tasks_));
  const Pass::Input input{tasks, plan_.lines, *around_, kTimeOnPort};
  if (is_slow_) return Offload(input);
  pass_ = Pass::Run(table_, input);
  OnPassed(/*had_all_time=*/false);
}

void Round::Offload(Pass::Input input) {
  if (!MayGoOn()) return;
  ++context_.counts.slow_passes;
  input.script_time = backend_.settings().resp.script_time;
  is_offloaded_ = true;
  KeepReservation(passes_);
  auto work = [this, input, audience = context_.broker.FrozenAudience()](Sandbox& sandbox) mutable {
    input.around.sandbox = &sandbox;
    input.around.audience = audience.get();
    pass_ = Pass::Run(table_, input);
  };
  backend_.Offload(give_up_at_, std::move(work), [self = shared_from_this()] {
    self->is_offloaded_ = false;
    if (!self->pass_) return self->OnRefused(OutOfPatience("long scripts kept this node busy"));
    self->OnPassed(/*had_all_time=*/!self->table_.is_guessing());
  });
}

// A reservation lapses sooner than a long script ends.
void Round::KeepReservation(uint32_t during_pass) {
  if (!reader_.reserves()) return;
  backend_.After(kRenewEvery, [round = weak_from_this(), during_pass] {
    const auto self = round.lock();
    if (self == nullptr || !self->is_offloaded_ || self->passes_ != during_pass) return;
    self->AskAndForget(self->reader_.Renewal());
    self->KeepReservation(during_pass);
  });
}

void Round::OnPassed(bool had_all_time) {
  if (table_.lacks_pages() && table_.pages()->is_cut_short()) {
    is_slow_ = true;
    return RunPass();
  }
  // Each task may need passes of its own, which would repeat all the tasks before it.
  constexpr uint32_t kPassesForAll = 4;
  constexpr uint32_t kPageReadsForAll = 16;
  const bool runs_all = passes_ < kPassesForAll + std::min(page_reads_, kPageReadsForAll);
  most_tasks_ = std::max<size_t>(1, runs_all ? pass_->tasks_run : pass_->sure_tasks);
  if (pass_->is_out_of_time && !had_all_time) {
    is_slow_ = true;
    pass_.reset();
  }
  const std::vector<std::string_view>& found = table_.unread().keys;
  if (!found.empty() && plan_.on_found && !plan_.on_found(found) && MayYield()) return Yield();
  table_.lacks_pages() ? ReadPages() : ReadNotedKeys();
}

void Round::ReadNotedKeys() {
  const auto& [unread, extent] = table_.unread();
  if (unread.empty()) return pass_ ? Conclude() : RunPass();
  reader_.Add(unread, extent);
  ReadOn();
}

// While nodes take turns, a follower mostly lacks the pages of the last turn.
void Round::ReadPages() {
  ++page_reads_;
  pass_.reset();
  PageTable& pages = *table_.pages();
  if (pages.footprint() > Workspace::kMaxWork / 4) pages.ForgetUnused();
  if (!MayGoOn()) return;
  RenewIfDue();
  context_.pages.Read(table_, /*asks_owner=*/reader_.reserves(),
                      [self = shared_from_this()](const auto& read) { self->OnPagesRead(read); });
}

// Pages are changed in place, so a reader too may have to make the writers wait.
void Round::OnPagesRead(const PageReader::Outcome& outcome) {
  constexpr uint32_t kTriesOfReaders = 3;
  if (outcome.refusal) return OnRefused(*outcome.refusal);
  if (!outcome.changed_key) return ReadNotedKeys();
  const bool races = (FlagsOfPlan(plan_) & kWrites) == 0 && ++conflicts_ < kTriesOfReaders;
  if (!races || !TryAgainAfter(Duration::zero())) OnConflict(*outcome.changed_key);
}

void Round::RenewIfDue() {
  if (backend_.Now() < std::max(attempt_began_, renewed_at_) + kRenewEvery / 2) return;
  renewed_at_ = backend_.Now();
  AskAndForget(reader_.Renewal());
}

// A task yields only once, because it may find other keys each time.
bool Round::MayYield() const {
  const auto has_found = [](const Pass::Outcome& outcome) { return !outcome.found.empty(); };
  return pass_ && std::ranges::any_of(pass_->outcomes, has_found) &&
         std::ranges::none_of(plan_.tasks, [](const Task* task) { return task->has_yielded; });
}

// Ends without replies. The tasks then wait for the keys that they have found, and share a round.
void Round::Yield() {
  AskAndForget(reader_.Release());  // Its keys may be views of `recurring`.
  for (Pass::Outcome& outcome : pass_->outcomes) {
    std::vector<std::string_view>& found = outcome.found;
    if (found.empty()) continue;
    found.resize(std::min(found.size(), RecurringKeys::kMostKeys));
    outcome.task->recurring = std::make_shared<RecurringKeys::Keys>(found.begin(), found.end());
    outcome.task->has_yielded = true;
  }
  report_.is_contended = report_.is_contended || plan_.is_hot;
  End();
}

// Returns whether the pass has served a blocking command whose client is gone.
bool Round::DropAbandoned() {
  const auto is_abandoned = [](const Task* task) { return task->is_abandoned(); };
  if (std::ranges::none_of(pass_->outcomes, is_abandoned, &Pass::Outcome::task)) return false;
  std::erase_if(plan_.tasks, is_abandoned);
  for (Waiters::Line& line : plan_.lines) std::erase_if(line.tasks, is_abandoned);
  return true;
}

void Round::Conclude() {
  if (DropAbandoned()) return RunPass();
  for (const auto& [key, slot] : table_.slots()) {
    if (ValueCache::IsWorthKeeping(slot.stored)) context_.cache.Put(key, slot.version, slot.stored);
  }
  if (table_.HasWrites() || !pass_->effects.messages.empty()) return Commit();
  report_.is_contended = false;  // Or clients that poll a lock would keep its key hot.
  reader_.is_of_one_moment() ? Deliver() : Validate();
}

// This read also brings the values that have changed, so a further pass needs no other.
void Round::Validate() {
  reads_ = table_.UsedKeys(Extent::kHead);
  if (reads_.size() <= 1) return Deliver();
  table_.ForgetUnused();
  reader_.Begin(reads_, Extent::kValue);
  ReadOn();
}

void Round::Commit() {
  if (!MayWrite()) return;
  const std::vector<Message> messages = std::move(pass_->effects.messages);
  auto [items, trees] = table_.Seal(/*may_patch=*/around_->has_collections, around_->seed);
  trees_ = std::move(trees);
  if (!messages.empty()) items.insert(items.begin(), ItemOfMessages(messages, backend_));
  if (!Hold(KeepWritten(items.front().key))) return;
  committed_reads_ = std::ranges::count_if(items, &node::KeyWrite::has_condition);
  report_.is_contended = conflicts_ > 0 || reader_.has_met_writers();
  // A next attempt reads the keys that were found at once.
  if ((FlagsOfPlan(plan_) & kOpenEnded) != 0) reads_ = table_.UsedKeys(Extent::kValue);
  table_.ForgetAll();
  const bool needs_drafts = !trees_.empty() && Drafts::AreNeededFor(items);
  needs_drafts ? BeginDrafts(std::move(items)) : Send(std::move(items));
}

// Each attempt writes all pages again, and may outlast its reservation.
void Round::BeginDrafts(std::vector<node::KeyWrite> items) {
  constexpr uint32_t kMaxAttempts = 3;
  if (++drafted_attempts_ > kMaxAttempts) {
    return OnRefused({.reason = Reason::kOverloaded,
                      .message = "other clients kept changing the keys while a large collection "
                                 "was stored; not written: stop its writers, or do it in parts"});
  }
  for (KeyTable::Tree& tree : trees_) tree.writes.clear();  // They would flush the cache.
  drafts_ = std::make_unique<Drafts>(std::move(items));
  WriteDraft();
}

void Round::WriteDraft() {
  RenewIfDue();
  if (auto write = drafts_->Next()) {
    return Write({.mutation = *std::move(write)}, Then(&Round::OnDraftWritten));
  }
  if (!DropAbandoned()) return Send(drafts_->TakeItems());
  DropAttempt();
  BeginAttempt();
}

void Round::OnDraftWritten(node::Result result) {
  if (auto* refusal = std::get_if<Refusal>(&result)) {
    if (refusal->reason != Reason::kOutcomeUnknown) return OnRefused(*refusal);
    return OnRefused(
        {.reason = Reason::kOverloaded,
         .message = "a large collection could not be sent ahead in time; not written"});
  }
  drafts_->OnWritten(std::get<node::Written>(result).version);
  WriteDraft();
}

void Round::Send(std::vector<node::KeyWrite> items) {
  Backend::Answered then = Then(&Round::OnCommitted);
  if (pass_->effects.message_bytes > 0)
    then = context_.broker.AfterDelivery(items.front().key, std::move(then));
  Write(CommandOf(std::move(items), reader_.reservation()), std::move(then));
}

// A commit tells its version only for the partition of its first key.
uint64_t Round::KeepWritten(std::string_view first_key) {
  uint64_t bytes = 0;
  for (const KeyTable::Tree& tree : trees_) {
    for (const PageWrite& page : tree.writes) bytes += page.part ? page.part->size() : 0;
  }
  for (auto& [key, slot] : table_.slots()) {
    if (!slot.is_changed() || !ValueCache::IsWorthKeeping(slot.value())) continue;
    const ClusterFacts cluster = backend_.cluster();
    if (cluster.partitions == 0) break;
    const KeyPlacement placement{cluster.partitions, cluster.has_key_tags};
    if (placement.PartitionOf(key) != placement.PartitionOf(first_key)) continue;
    bytes += written_.emplace_back(key, slot.value().Encoded()).second.size();
  }
  return bytes;
}

void Round::OnCommitted(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) return OnRefused(*refusal);
  if (const auto* conflict = std::get_if<node::Mismatch>(&result)) return OnConflict(conflict->key);
  if (const auto* written = std::get_if<node::Written>(&result)) {
    for (const auto& [key, value] : written_) context_.cache.Put(key, written->version, value);
  }
  for (const auto& [key, writes, needs_sweep] : trees_) {
    for (const PageWrite& page : writes) backend_.page_cache().Put(key, page.number, page.part);
    if (needs_sweep) report_.unswept.push_back(key);
  }
  reader_.OnCommitted(committed_reads_);
  Deliver();
}

void Round::OnConflict(std::string_view key) {
  constexpr uint32_t kLongestPauseInAttempts = 8;
  ++context_.counts.conflicts;
  report_.is_contended = true;
  if (backend_.cluster().has_reservations) reader_.Reserve();
  const Duration took = reader_.reserves() ? Duration::zero() : backend_.Now() - attempt_began_;
  const auto longest = took * std::min(conflicts_++, kLongestPauseInAttempts);
  if (TryAgainAfter(Duration(backend_.Draw() % (longest.count() + 1)))) return;
  OnRefused(OutOfPatience("other clients kept changing the key " + Cited(NameInDatabase(key))));
}

bool Round::MayGoOn() {
  const uint64_t bytes = table_.Footprint();
  if (bytes > Workspace::kMaxWork) {
    OnRefused({.reason = Reason::kValueTooLarge,
               .message = fmt::format("this would read more than {}; nothing was written: send it "
                                      "in parts",
                                      FormatBytes(Workspace::kMaxWork))});
    return false;
  }
  if (backend_.Now() >= give_up_at_) {
    OnRefused(OutOfPatience("the command kept finding new or changed keys"));
    return false;
  }
  is_slow_ = is_slow_ || bytes > uint64_t{2} * node::kMaxReadBytes;
  return Hold(bytes);
}

// Nothing is written yet, so a round without memory drops all, and begins again in its turn.
bool Round::Hold(uint64_t bytes) {
  constexpr uint64_t kSmallBytes = 16U << 10U;
  constexpr uint64_t kSmallReplyBytes = 1024;
  if (pass_) {
    for (const Pass::Outcome& outcome : pass_->outcomes) bytes += FootprintOf(outcome.reply);
  }
  if (bytes <= kSmallBytes + kSmallReplyBytes * plan_.tasks.size()) return true;
  if (context_.memory.TryGrow(share_, bytes)) return true;
  DropAttempt();
  context_.memory.Grow(share_, std::max(bytes, 2 * share_.bytes), [self = shared_from_this()] {
    if (self->TryAgainAfter(Duration::zero())) return;
    self->OnRefused(
        OutOfPatience("other commands took this node's memory (limits.max_inflight_bytes)"));
  });
  return false;
}

bool Round::TryAgainAfter(Duration pause) {
  if (backend_.Now() + pause >= give_up_at_) return false;
  DropAttempt();
  backend_.After(pause, [self = shared_from_this()] { self->BeginAttempt(); });
  return true;
}

void Round::DropAttempt() {
  around_.reset();
  pass_.reset();
  written_.clear();
  trees_.clear();
  if (drafts_ != nullptr) DiscardDrafts(*drafts_, backend_);
  drafts_.reset();
  table_.ForgetAll();
}

void Round::OnRefused(const Refusal& refusal) {
  const bool passes =
      refusal.reason == Reason::kOverloaded && refusal.retry_after &&
      (!refusal.metadata.contains(node::kBusy) || refusal.metadata.contains(node::kQueue));
  if (passes && TryAgainAfter(*refusal.retry_after)) return;
  if (drafts_ != nullptr && refusal.reason != Reason::kOutcomeUnknown) {
    DiscardDrafts(*drafts_, backend_);
  }
  report_.is_refused = true;
  AskAndForget(reader_.Release());
  if (plan_.is_shared && refusal.reason != Reason::kOutcomeUnknown) return End();
  DeliverRefusal(refusal, plan_.tasks, plan_.lines, pass_ ? &*pass_ : nullptr);
  End();
}

void Round::Deliver() {
  AskAndForget(reader_.Release());
  context_.counts.undone_scripts += pass_->effects.undone_scripts;
  LogEffects(pass_->effects, backend_);
  for (Task* waiter : pass_->unserved) waiter->blocking->tried_at = attempt_began_;
  for (const size_t line : pass_->drained) plan_.lines[line].is_drained = true;
  for (Pass::Outcome& outcome : pass_->outcomes) {
    context_.recurring.Learn(*outcome.task, std::move(outcome.found));
    DeliverOutcome(std::move(outcome), attempt_began_);
  }
  End();
}

void Round::End() {
  context_.memory.Release(share_);
  plan_.ended(report_);
}

}  // namespace kvd::resp
