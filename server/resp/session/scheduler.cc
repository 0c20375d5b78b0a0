#include "server/resp/session/scheduler.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "common/hash.h"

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

// An owner takes any number of puts of one key per commit, so a lone put waits only if it would
// make a round lose.
void Scheduler::Run(Group group) {
  const auto writes = [](const Task* task) { return task->has(kWrites); };
  const Task& first = *group.tasks.front();
  const bool is_lone_put = std::ranges::all_of(group.tasks, [&](const Task* task) {
    return task->reads.empty() && task->keys.size() <= (task == &first ? 1 : 0);
  });
  const auto is_in_use = [this](std::string_view key) {
    return in_use_.contains(std::string(key));
  };
  if (std::ranges::any_of(group.tasks, writes) &&
      (!is_lone_put || (!in_use_.empty() && std::ranges::any_of(first.keys, is_in_use)))) {
    waiting_.push_back(std::move(group));
    return DispatchSoon();
  }
  Round::Start(backend_, reply_memory_, std::move(group.tasks), /*is_hot=*/false,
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
  for (Batch& batch : batches) {
    if (!batch.groups.empty()) Start(std::move(batch));
  }
}

std::optional<Scheduler::Batch*> Scheduler::FindBatch(const Group& group,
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

void Scheduler::Start(Batch batch) {
  std::vector<Task*> tasks;
  std::vector<std::string> keys;
  for (const Group& group : batch.groups) {
    tasks.insert(tasks.end(), group.tasks.begin(), group.tasks.end());
    for (const std::string_view key : KeysOf(group)) {
      if (in_use_.insert(std::string(key)).second) keys.emplace_back(key);
    }
  }
  const bool is_hot = !hot_.empty() && std::ranges::any_of(keys, [this](const std::string& key) {
    return hot_.contains(Hash64(key));
  });
  Round::Start(backend_, reply_memory_, std::move(tasks), is_hot,
               [this, keys = std::move(keys),
                batch = std::move(batch)](const Round::Report& report) mutable {
                 for (Group& group : batch.groups) group.ended();
                 OnRoundEnded(keys, report);
               });
}

void Scheduler::OnRoundEnded(const std::vector<std::string>& keys, const Round::Report& report) {
  constexpr size_t kMaxHotKeys = 16'384;  // Forgetting a key costs it one conflict.
  conflicts_ += report.conflicts;
  if (hot_.size() > kMaxHotKeys) hot_.clear();
  for (const std::string& key : keys) {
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
