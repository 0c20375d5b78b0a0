#include "server/resp/rounds/scheduler.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "common/hash.h"

namespace kvd::resp {
namespace {

std::vector<std::string_view> KeysOf(const Scheduler::Group& group) {
  std::vector<std::string_view> keys;
  for (const Task* task : group.tasks) {
    keys.insert(keys.end(), task->keys.begin(), task->keys.end());
    if (task->recurring) keys.insert(keys.end(), task->recurring->begin(), task->recurring->end());
  }
  return keys;
}

bool RunsAlone(const Scheduler::Group& group) {
  return group.tasks.front()->runs_alone;
}

}  // namespace

void Scheduler::Run(Group group) {
  for (Task* task : group.tasks) {
    if (!task->has(kRunsScript) || task->has_yielded) continue;
    task->recurring = context_.recurring.Predict(*task);
  }
  if (NeedsTurn(group)) {
    const size_t keys = group.bulk_keys = GroupCommit::CountKeys(group.tasks);
    waiting_.push_back(std::move(group));
    if (keys == 0) return DispatchSoon();
    group_commit_.OnArrived(keys, context_.backend.cluster().partitions);
    const bool waits = group_commit_.MustWait(context_.backend.Now()) && MayShare(waiting_.back());
    if (!waits) DispatchSoon();
    return;
  }
  auto ended = [ended = std::move(group.ended)](const Round::Report&) mutable { ended(); };
  Round::Start(context_, {.tasks = std::move(group.tasks), .ended = std::move(ended)});
}

// An owner takes any number of puts of one key per commit, so a lone put waits only if it would
// make a round lose.
bool Scheduler::NeedsTurn(const Group& group) const {
  // The round that has its key may itself be waiting for this reservation to end.
  if (group.tasks.front()->range_reservation != nullptr) return false;
  const auto writes = [](const Task* task) { return task->has(kWrites); };
  if (std::ranges::none_of(group.tasks, writes)) return false;
  const Task& first = *group.tasks.front();
  const bool is_lone_put = std::ranges::all_of(group.tasks, [&](const Task* task) {
    return !task->has(kReads | kReadsHeads) && task->reads.empty() &&
           task->keys.size() <= (task == &first ? 1 : 0);
  });
  const auto is_in_use = [this](std::string_view key) {
    return in_use_.contains(std::string(key));
  };
  return !is_lone_put || (!in_use_.empty() && std::ranges::any_of(first.keys, is_in_use));
}

// A key that other nodes want would fail a shared round, and a key's waiters would pop in it.
bool Scheduler::MayShare(const Group& group) const {
  const auto is_wanted_by_others = [this](std::string_view key) {
    return waiters_.IsAwaited(key) || (!hot_.empty() && hot_.contains(Hash64(key)));
  };
  return group.bulk_keys > 0 && std::ranges::none_of(group.tasks, [&](const Task* task) {
           return std::ranges::any_of(task->keys, is_wanted_by_others);
         });
}

void Scheduler::Wake(const std::string& key) {
  auto name = std::make_unique<std::string>(key);
  auto task =
      std::make_unique<Task>(Task{.kind = Task::Kind::kWake, .keys = {*name}, .flags = kRewrites});
  std::vector<Task*> tasks = {task.get()};
  Run({std::move(tasks),
       [this, name = std::move(name), task = std::move(task)] { waiters_.OnWoken(*name); }});
}

// If the sweep is refused or this node stops, the key's next write begins another.
void Scheduler::Sweep(std::string_view key, bool runs_alone) {
  auto name = std::make_unique<std::string>(key);
  if (!sweeping_.insert(*name).second) return;
  auto task = std::make_unique<Task>(
      Task{.kind = Task::Kind::kSweep, .keys = {*name}, .reads = {*name}, .flags = kRewrites});
  task->runs_alone = runs_alone;
  std::vector<Task*> tasks = {task.get()};
  auto ended = [this, name = std::move(name), task = std::move(task)] {
    sweeping_.erase(*name);
    if (!task->reply) Sweep(*name, task->runs_alone);
  };
  Run({std::move(tasks), std::move(ended)});
}

void Scheduler::DispatchSoon() {
  if (std::exchange(will_dispatch_, true)) return;
  context_.backend.After(Duration::zero(), [this] { Dispatch(); });
}

void Scheduler::DispatchAfter(Duration pause) {
  context_.backend.After(pause, [this] {
    if (!waiting_.empty()) DispatchSoon();
  });
}

std::deque<Scheduler::Batch> Scheduler::TakeBatches() {
  const Instant now = context_.backend.Now();
  const bool is_sharing = group_commit_.IsOn(now);
  const bool must_wait = group_commit_.MustWait(now);
  std::deque<Batch> batches;
  Batch* shared = nullptr;
  Takers takers;
  for (Group& group : std::exchange(waiting_, {})) {
    const std::vector<std::string_view> keys = KeysOf(group);
    const bool shares = is_sharing && MayShare(group);
    std::optional<Batch*> batch;
    if (!shares || !must_wait) batch = FindBatch(group, shares, keys, takers);
    if (batch == nullptr && shares) {
      if (shared == nullptr || !shared->HasRoomFor(keys.size())) {
        shared = &batches.emplace_back(Batch{.is_shared = true});
      }
      batch = shared;
    }
    if (batch == nullptr) batch = &batches.emplace_back();
    for (const std::string_view key : keys) takers[key] = batch.value_or(nullptr);
    if (batch) (*batch)->keys += keys.size();
    (batch ? (*batch)->groups : waiting_).push_back(std::move(group));
  }
  return batches;
}

void Scheduler::Dispatch() {
  will_dispatch_ = false;
  // All get their own keys, before any takes those of its waiters.
  std::vector<std::unique_ptr<Running>> rounds;
  for (Batch& batch : TakeBatches()) {
    if (batch.groups.empty()) continue;
    Running& round = *rounds.emplace_back(std::make_unique<Running>());
    round.groups = std::move(batch.groups);
    round.began = context_.backend.Now();
    round.is_shared = batch.is_shared;
    for (const Group& group : round.groups) {
      group_commit_.OnBegun(group.bulk_keys);
      for (const std::string_view key : KeysOf(group)) Occupy(key, round);
    }
  }
  for (auto& round : rounds) Start(std::move(round));
}

std::optional<Scheduler::Batch*> Scheduler::FindBatch(const Group& group, bool shares,
                                                      std::span<const std::string_view> keys,
                                                      Takers& takers) const {
  std::vector<Batch*> linked;
  size_t all_keys = keys.size();
  for (const std::string_view key : keys) {
    if (in_use_.contains(std::string(key))) return std::nullopt;
    const auto taken = takers.find(key);
    if (taken == takers.end()) continue;
    Batch* batch = taken->second;
    if (batch == nullptr || RunsAlone(group) || RunsAlone(batch->groups.front()))
      return std::nullopt;
    if (std::ranges::find(linked, batch) != linked.end()) continue;
    if (batch->is_shared && !shares) return std::nullopt;
    if (!linked.empty() && linked.front()->is_shared != batch->is_shared) return std::nullopt;
    linked.push_back(batch);
    all_keys += batch->keys;
    if (all_keys > node::kMaxItems) return std::nullopt;
  }
  if (linked.empty()) return nullptr;
  for (Batch* other : std::span(linked).subspan(1)) Merge(*other, *linked.front(), takers);
  return linked.front();
}

void Scheduler::Merge(Batch& from, Batch& to, Takers& takers) {
  to.keys += from.keys;
  for (Group& group : std::exchange(from.groups, {})) {
    for (const std::string_view key : KeysOf(group)) {
      if (Batch*& taker = takers.at(key); taker != nullptr) taker = &to;
    }
    to.groups.push_back(std::move(group));
  }
}

void Scheduler::Start(std::unique_ptr<Running> running) {
  const auto occupy = [this, &round = *running](std::string_view key) {
    return Occupy(key, round);
  };
  if (running->is_shared) DispatchAfter(group_commit_.OnSharedRoundBegun(running->began));
  Round::Plan plan;
  plan.is_shared = running->is_shared && running->groups.size() > 1;
  for (const Group& group : running->groups) {
    plan.tasks.insert(plan.tasks.end(), group.tasks.begin(), group.tasks.end());
  }
  if (!RunsAlone(running->groups.front())) {
    running->claim = waiters_.ClaimLines(running->keys, occupy);
  }
  plan.lines = running->claim.lines;
  plan.is_hot = !hot_.empty() && std::ranges::any_of(running->keys, [this](const std::string& key) {
    return hot_.contains(Hash64(key));
  });
  plan.on_found = [this, round = running.get()](std::span<const std::string_view> keys) {
    bool has_all = true;
    for (const std::string_view key : keys) {
      if (!Occupy(key, *round) && in_use_.at(std::string(key)) != round) has_all = false;
    }
    return has_all;
  };
  plan.ended = [this, round = std::move(running)](const Round::Report& report) {
    OnRoundEnded(*round, report);
  };
  Round::Start(context_, std::move(plan));
}

// A key that a round finds may be in use already. Waiting for it could deadlock, so the round
// yields, or else they race.
bool Scheduler::Occupy(std::string_view key, Running& running) {
  const bool was_free = in_use_.try_emplace(std::string(key), &running).second;
  if (was_free) running.keys.emplace_back(key);
  return was_free;
}

// Marks the tasks of the round, and the tasks that wait for its keys.
void Scheduler::MarkDelayed(const Running& running) {
  const auto mark = [](const Group& group) {
    for (Task* task : group.tasks) task->is_delayed = true;
  };
  const auto is_of_round = [&](std::string_view key) {
    const auto user = in_use_.find(std::string(key));
    return user != in_use_.end() && user->second == &running;
  };
  std::ranges::for_each(running.groups, mark);
  for (const Group& group : waiting_) {
    if (std::ranges::any_of(KeysOf(group), is_of_round)) mark(group);
  }
}

void Scheduler::TellGroupCommit(const Running& running, const Round::Report& report) {
  using Outcome = GroupCommit::Outcome;
  const Instant now = context_.backend.Now();
  for (const Group& group : running.groups) group_commit_.OnEnded(group.bulk_keys, now);
  if (!running.is_shared) {
    if (running.groups.front().bulk_keys > 0)
      group_commit_.OnUnsharedRoundEnded(running.began, now);
    return;
  }
  Outcome outcome = report.is_refused ? Outcome::kRefused : Outcome::kDone;
  if (report.is_dissolved) outcome = Outcome::kConflict;
  DispatchAfter(
      group_commit_.OnSharedRoundEnded(running.began, running.groups.size(), outcome, now));
  if (outcome == Outcome::kDone) return;
  for (const Group& group : running.groups) {
    for (Task* task : group.tasks) task->has_left_shared_round = true;
  }
}

void Scheduler::OnRoundEnded(Running& running, const Round::Report& report) {
  constexpr size_t kMaxHotKeys = 16'384;  // Forgetting a key costs it one conflict.
  if (report.is_delayed) MarkDelayed(running);
  waiters_.Release(running.claim, report.is_refused);
  TellGroupCommit(running, report);
  for (Group& group : running.groups) group.ended();
  for (const std::string_view key : report.unswept) Sweep(key);
  if (hot_.size() > kMaxHotKeys) hot_.clear();
  for (const std::string& key : running.keys) {
    in_use_.erase(key);
    if (report.is_contended) {
      hot_.insert(Hash64(key));
    } else if (!hot_.empty()) {
      hot_.erase(Hash64(key));
    }
  }
  if (!waiting_.empty()) DispatchSoon();
}

}  // namespace kvd::resp
