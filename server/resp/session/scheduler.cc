#include "server/resp/session/scheduler.h"

#include <algorithm>
#include <deque>
#include <utility>

namespace kvd::resp {
namespace {

std::vector<std::string_view> KeysOf(const Scheduler::Group& group) {
  std::vector<std::string_view> keys;
  for (const Task* task : group.tasks)
    keys.insert(keys.end(), task->keys.begin(), task->keys.end());
  return keys;
}

bool RunsAlone(const Scheduler::Group& group) {
  return group.tasks.front()->runs_alone;
}

}  // namespace

// A group that only overwrites cannot lose a race. It waits only if it would make another one lose.
void Scheduler::Run(Group group) {
  const auto writes = [](const Task* task) { return task->has(kWrites); };
  const auto competes = [this](const Task* task) {
    const auto is_in_use = [this](std::string_view key) {
      return in_use_.contains(std::string(key));
    };
    return !task->reads.empty() || (!in_use_.empty() && std::ranges::any_of(task->keys, is_in_use));
  };
  if (std::ranges::any_of(group.tasks, writes) && std::ranges::any_of(group.tasks, competes)) {
    waiting_.push_back(std::move(group));
    return DispatchSoon();
  }
  Round::Start(backend_, reply_memory_, std::move(group.tasks),
               [ended = std::move(group.ended)](const Round::Report&) mutable { ended(); });
}

void Scheduler::DispatchSoon() {
  if (std::exchange(will_dispatch_, true)) return;
  backend_.After(Duration::zero(), [this] { Dispatch(); });
}

void Scheduler::Dispatch() {
  will_dispatch_ = false;
  std::deque<Batch> batches;
  Takers takers;
  for (Group& group : std::exchange(waiting_, {})) {
    const std::vector<std::string_view> keys = KeysOf(group);
    std::optional<Batch*> batch = FindBatch(group, keys, takers);
    if (batch == nullptr) batch = &batches.emplace_back();
    for (const std::string_view key : keys) takers[key] = batch.value_or(nullptr);
    if (batch) (*batch)->keys += keys.size();
    (batch ? (*batch)->groups : waiting_).push_back(std::move(group));
  }
  for (Batch& batch : batches) Start(std::move(batch));
}

std::optional<Scheduler::Batch*> Scheduler::FindBatch(const Group& group,
                                                      std::span<const std::string_view> keys,
                                                      const Takers& takers) {
  Batch* batch = nullptr;
  for (const std::string_view key : keys) {
    if (const auto used = in_use_.find(std::string(key)); used != in_use_.end()) {
      used->second = true;
      return std::nullopt;
    }
    const auto taken = takers.find(key);
    if (taken == takers.end()) continue;
    if (taken->second == nullptr || (batch != nullptr && batch != taken->second))
      return std::nullopt;
    batch = taken->second;
  }
  if (batch == nullptr) return batch;
  const bool fits = batch->keys + keys.size() <= node::kMaxItems && !RunsAlone(group) &&
                    !RunsAlone(batch->groups.front());
  return fits ? std::optional(batch) : std::nullopt;
}

void Scheduler::Start(Batch batch) {
  std::vector<Task*> tasks;
  std::vector<std::string> keys;
  for (const Group& group : batch.groups) {
    tasks.insert(tasks.end(), group.tasks.begin(), group.tasks.end());
    for (const std::string_view key : KeysOf(group)) {
      if (in_use_.try_emplace(std::string(key), false).second) keys.emplace_back(key);
    }
  }
  Round::Start(backend_, reply_memory_, std::move(tasks),
               [this, keys = std::move(keys),
                batch = std::move(batch)](const Round::Report& report) mutable {
                 for (Group& group : batch.groups) group.ended();
                 OnRoundEnded(std::move(keys), report);
               });
}

void Scheduler::OnRoundEnded(std::vector<std::string> keys, const Round::Report& report) {
  constexpr uint64_t kRoundsPerRest = 4;
  conflicts_ += report.conflicts;
  const auto is_wanted = [this](const std::string& key) { return in_use_.at(key); };
  const bool rests = report.competed_for && std::ranges::any_of(keys, is_wanted) &&
                     backend_.Draw() % kRoundsPerRest == 0;
  auto release = [this, keys = std::move(keys)] {
    for (const std::string& key : keys) in_use_.erase(key);
    if (!waiting_.empty()) DispatchSoon();
  };
  rests ? backend_.After(2 * *report.competed_for, std::move(release)) : release();
}

}  // namespace kvd::resp
