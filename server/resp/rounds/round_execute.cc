// How a Round reads keys and pages, and runs passes until one counts.

#include <algorithm>
#include <variant>

#include "common/check.h"
#include "common/hash.h"
#include "common/sabotage.h"
#include "server/resp/pubsub/broker.h"
#include "server/resp/rounds/round.h"

namespace kvd::resp {
namespace {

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

// Returns the time of an attempt, and sets aside a microsecond after it for each script and TIME.
// The cluster's time has only milliseconds. Random further digits keep the nodes apart.
uint64_t TakeMicros(const Workspace::Surroundings& around, const Round::Plan& plan,
                    uint64_t& last) {
  constexpr uint64_t kMostAhead = 100'000;  // Beyond that, the time was set back.
  uint64_t micros = around.now * 1000 + around.seed % 1000;
  if (last >= micros && last - micros < kMostAhead) micros = last + 1;
  last = micros;
  for (const Task* task : plan.tasks) {
    if (task->has(kRunsScript | kTellsTime)) last += task->calls.size();
  }
  return micros;
}

// A round of several users takes the turn of its first one.
Backend::Job JobOf(const Round::Plan& plan, Instant deadline) {
  const auto named =
      std::ranges::find_if(plan.tasks, [](const Task* task) { return task->caller.has_value(); });
  return {.deadline = deadline,
          .user = named != plan.tasks.end() ? Hash64((*named)->caller->uri) : 0,
          .writes = (plan.flags() & kWrites) != 0,
          .runs_scripts = (plan.flags() & kRunsScript) != 0};
}

// Stands for the plan's first script and its user. 0 if it has no script.
uint64_t HashOfFirstScript(const Round::Plan& plan) {
  for (const Task* task : plan.tasks) {
    for (const Call& call : task->calls) {
      if ((call.flags & kRunsScript) == 0) continue;
      return Hash64(call.words[1]) + (task->caller ? Hash64(task->caller->uri) : 0);
    }
  }
  return 0;
}

// Each of a crowd of looping scripts would otherwise hold the port for the full time.
Duration TimeOnPortFor(const Round::Plan& plan, const Round::Context& context) {
  constexpr uint32_t kCrowd = 8;
  if (context.offloaded.empty()) return Round::kTimeOnPort;
  const auto alike = context.offloaded.find(HashOfFirstScript(plan));
  const bool is_crowd = alike != context.offloaded.end() && alike->second >= kCrowd;
  return is_crowd ? Round::kTimeOnPort / 20 : Round::kTimeOnPort;
}

}  // namespace

Workspace::Surroundings SurroundingsIn(Round::Context& context, const security::Rules* rules) {
  Backend& backend = context.backend;
  const Settings& settings = backend.settings();
  const ClusterFacts cluster = backend.cluster();
  return {.now = backend.ClusterTime(),
          .seed = backend.Draw(),
          .max_key_bytes = settings.limits.max_key_bytes,
          .max_value_bytes = settings.limits.max_value_bytes,
          .max_work = settings.resp.max_command_bytes,
          .databases = backend.databases(),
          .knows_cluster = cluster.is_known(),
          .keeps_script_errors = settings.resp.script_errors == config::ScriptErrors::kKeep,
          .is_on_port = true,
          .sandbox = &backend.sandbox(),
          .audience = &context.broker.audience(),
          .rules = rules,
          .paging = {cluster.allows_parts, settings.resp.page_bytes,
                     settings.resp.hash_pages_above.value_or(settings.limits.max_value_bytes),
                     settings.limits.max_value_bytes, settings.max_large_bytes()},
          .page_cache = &backend.page_cache()};
}

void Round::BeginAttempt() {
  KVD_CHECK(!attempt_, "the previous attempt was dropped");
  attempt_ = Attempt{.began = backend_.Now(), .may_speculate = MaySpeculate()};
  reservation_.OnAttempt(attempt_->began);
  AddFirstReads(plan_, reads_);
  attempt_->is_speculative = attempt_->may_speculate && context_.recent.Load(reads_, table_);
  const auto unread = std::span(reads_).first(attempt_->is_speculative ? 0 : reads_.size());
  reader_.Begin(unread, (plan_.flags() & kReads) != 0 ? Extent::kValue : Extent::kHead);
  if (reader_.is_done())
    return backend_.After(Duration::zero(), Await(RoundPhase::kReading, &Round::RunPass));
  backend_.Ask(std::nullopt, reader_.Next(), Await(RoundPhase::kReading, &Round::OnRead));
}

// A pass looks at the keys of waiters without using them, so no commit would check those. The same
// holds for a key that is dropped from a listing because it seems to be absent.
bool Round::MaySpeculate() const {
  return passes_ == 0 && (plan_.flags() & (kWrites | kWalks)) == kWrites && plan_.lines.empty() &&
         !reservation_.is_wanted();
}

void Round::ReadOn() {
  if (MayGoOn())
    backend_.Ask(std::nullopt, reader_.Next(), Await(RoundPhase::kReading, &Round::OnRead));
}

void Round::OnRead(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    // Several tasks rather run alone, because a pass would use only the first few megabytes.
    const bool reads_in_parts =
        refusal->reason == Reason::kValueTooLarge && plan_.tasks.size() == 1;
    return reads_in_parts && reader_.Split() ? ReadOn() : OnRefused(*refusal);
  }
  reader_.Take(std::move(result));
  if (!reader_.is_done()) return ReadOn();
  attempt_->pass && !table_.has_guessed_wrong() ? Conclude() : RunPass();
}

void Round::RunPass() {
  if (!attempt_->around && !changed_pages_.empty()) {
    const bool has_asked_for_all = changed_pages_.AskFor(table_, backend_.page_cache());
    if (table_.lacks_pages()) return ReadPages();
    if (has_asked_for_all) ReleaseEarly();
  }
  if (!attempt_->around) {
    if ((plan_.flags() & kOpenEnded) != 0) attempt_->rules = backend_.access_rules();
    attempt_->around = SurroundingsIn(context_, attempt_->rules.get());
    attempt_->around->now_micros = TakeMicros(*attempt_->around, plan_, context_.last_micros);
  }
  ++passes_;
  attempt_->pass.reset();
  const auto tasks = std::span(plan_.tasks).first(std::min(plan_.tasks.size(), most_tasks_));
  const Pass::Input input{tasks, plan_.lines, *attempt_->around, TimeOnPortFor(plan_, context_)};
  if (is_slow_) return plan_.is_shared ? Dissolve() : Offload(input);
  table_.GuessFrom(attempt_->may_speculate ? &context_.recent : nullptr);
  attempt_->pass = Pass::Run(table_, input);
  const std::vector<std::string_view> guessed = table_.GuessFrom(nullptr);
  attempt_->is_speculative = attempt_->is_speculative || !guessed.empty();
  if (MustYieldFor(guessed)) return Yield();
  OnPassed(/*had_all_time=*/false);
}

void Round::Offload(Pass::Input input) {
  if (!MayGoOn()) return;
  ++context_.counts.slow_passes;
  ++context_.offloaded[HashOfFirstScript(plan_)];
  input.script_time = backend_.settings().resp.script_time;
  input.around.is_on_port = false;
  const Backend::Job job = JobOf(plan_, give_up_at_);
  // A reservation lapses sooner than a long script ends.
  reservation_.RenewWhile(
      [this, pass = passes_] { return phase_ == RoundPhase::kOnWorker && passes_ == pass; });
  auto work = [this, input, audience = context_.broker.FrozenAudience()](Sandbox& sandbox) mutable {
    input.around.sandbox = &sandbox;
    input.around.audience = audience.get();
    attempt_->pass = Pass::Run(table_, input);
  };
  backend_.Offload(job, std::move(work), Await(RoundPhase::kOnWorker, &Round::OnWorkerDone));
}

void Round::OnWorkerDone() {
  const uint64_t script = HashOfFirstScript(plan_);
  if (--context_.offloaded.at(script) == 0) context_.offloaded.erase(script);
  if (!attempt_->pass) return OnRefused(TimedOut("long scripts or commands kept this node busy"));
  OnPassed(/*had_all_time=*/!table_.is_guessing());
}

void Round::OnPassed(bool had_all_time) {
  if (attempt_->pass->needs_worker || (table_.lacks_pages() && table_.pages()->is_cut_short())) {
    is_slow_ = true;
    attempt_->pass.reset();  // A wrong guess may be why it was long, so noted keys are read first.
    return MustYieldFor(table_.unread().keys) ? Yield() : ReadNotedKeys();
  }
  // Each task may need passes of its own, which would repeat all the tasks before it.
  constexpr uint32_t kPassesForAll = 4;
  constexpr uint32_t kPageReadsForAll = 16;
  const bool runs_all = passes_ < kPassesForAll + std::min(page_reads_, kPageReadsForAll);
  most_tasks_ =
      std::max<size_t>(1, runs_all ? attempt_->pass->tasks_run : attempt_->pass->sure_tasks);
  if (attempt_->pass->is_out_of_time && !had_all_time) {
    is_slow_ = true;
    attempt_->pass.reset();
  }
  if (MustYieldFor(table_.unread().keys)) return Yield();
  table_.lacks_pages() ? ReadPages() : ReadNotedKeys();
}

void Round::ReadNotedKeys() {
  const auto& [unread, extent] = table_.unread();
  if (unread.empty()) return attempt_->pass ? Conclude() : RunPass();
  reader_.Add(unread, extent);
  ReadOn();
}

// While nodes take turns, a follower mostly lacks the pages of the last turn.
void Round::ReadPages() {
  ++page_reads_;
  attempt_->pass.reset();
  PageTable& pages = *table_.pages();
  if (pages.footprint() > Workspace::kMaxWork / 4) pages.ForgetUnused();
  if (!MayGoOn()) return;
  reservation_.RenewIfDue();
  context_.pages.Read(table_, /*asks_owner=*/reservation_.is_wanted(),
                      Await(RoundPhase::kFetchingPages, &Round::OnPagesRead));
}

// Pages are changed in place, so a reader too may have to make the writers wait.
void Round::OnPagesRead(const PageReader::Outcome& outcome) {
  constexpr uint32_t kTriesOfReaders = 3;
  if (outcome.refusal) return OnRefused(*outcome.refusal);
  if (!outcome.changed_key) return ReadNotedKeys();
  const std::string_view key = *outcome.changed_key;
  if ((plan_.flags() & kWrites) != 0) return OnConflict(key);
  changed_pages_.Remember(key, table_);
  reads_.push_back(key);  // A script may not have declared it.
  if (++conflicts_ >= kTriesOfReaders || !TryAgainAfter(Duration::zero())) OnConflict(key);
}

// A reader that has the changed pages lets writers go on during its passes. If these keep needing
// other changed pages, it keeps the reservation, or it would starve.
void Round::ReleaseEarly() {
  constexpr uint32_t kMostEarlyReleases = 3;
  if (!reservation_.is_wanted() || ++early_releases_ > kMostEarlyReleases) return;
  reservation_.Release();
}

// Takes the keys that a pass has found, unless another round has them. A task yields only once,
// because it may find other keys each time.
bool Round::MustYieldFor(std::span<const std::string_view> found) {
  if (found.empty() || !plan_.on_found || plan_.on_found(found)) return false;
  const auto has_found = [](const Pass::Outcome& outcome) { return !outcome.found.empty(); };
  return attempt_->pass && std::ranges::any_of(attempt_->pass->outcomes, has_found) &&
         std::ranges::none_of(plan_.tasks, [](const Task* task) { return task->has_yielded; });
}

// Ends without replies. The tasks then wait for the keys that they have found, and share a round.
void Round::Yield() {
  reservation_.Release();  // Its keys may be views of `recurring`.
  for (Pass::Outcome& outcome : attempt_->pass->outcomes) {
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
  if (std::ranges::none_of(attempt_->pass->outcomes, is_abandoned, &Pass::Outcome::task))
    return false;
  std::erase_if(plan_.tasks, is_abandoned);
  for (Waiters::Line& line : plan_.lines) std::erase_if(line.tasks, is_abandoned);
  return true;
}

bool Round::HasEffects() const {
  return table_.HasWrites() || !attempt_->pass->effects.messages.empty();
}

void Round::Conclude() {
  KVD_CHECK(attempt_->pass && reader_.is_done() && !table_.lacks_pages(),
            "a pass counts only if all that it used was read");
  // The work of one connection must not split the pipeline of another into two transactions.
  if (plan_.is_shared && attempt_->pass->tasks_run < plan_.tasks.size()) return Dissolve();
  if (WaitForUnreadReplies()) return;  // Pages of the cache have passed no other check.
  if (DropAbandoned()) return RunPass();
  if (!MayRelyOnListings()) return;
  for (const auto& [key, slot] : table_.slots()) {
    if (ValueCache::IsWorthKeeping(slot.stored)) context_.cache.Put(key, slot.version, slot.stored);
  }
  if (HasEffects()) return Commit();
  report_.is_contended = false;  // Or clients that poll a lock would keep its key hot.
  reader_.is_of_one_moment() && !attempt_->is_speculative ? CheckRangesAndDeliver() : Validate();
}

// This read also brings the values that have changed, so a further pass needs no other.
void Round::Validate() {
  reads_ = table_.UsedKeys(Extent::kHead);
  attempt_->may_speculate = false;
  const bool was_speculative = std::exchange(attempt_->is_speculative, false);
  if (reads_.size() <= (was_speculative ? 0 : 1) || IsBroken(Rule::kRedisSkipValidation))
    return CheckRangesAndDeliver();
  table_.ForgetUnused();
  reader_.Begin(reads_, Extent::kValue);
  ReadOn();
}

}  // namespace kvd::resp
