#include "server/resp/session/scheduler.h"

#include <algorithm>
#include <utility>

namespace kvd::resp {
namespace {

size_t CountKeys(const Scheduler::Group& group) {
  size_t keys = 0;
  for (const Task* task : group.tasks) keys += task->keys.size();
  return keys;
}

bool RunsAlone(const Scheduler::Group& group) {
  return group.tasks.front()->runs_alone;
}

}  // namespace

// A group that only overwrites cannot lose a race. It waits only if it could make others lose.
void Scheduler::Run(Group group) {
  const auto writer = std::ranges::find_if(
      group.tasks, [](const Task* task) { return task->use.writes && !task->keys.empty(); });
  const bool reads =
      std::ranges::any_of(group.tasks, [](const Task* task) { return !task->reads.empty(); });
  if (writer != group.tasks.end() && (reads || !lanes_.empty())) {
    const std::string key((*writer)->keys.front());
    const bool is_running = lanes_.contains(key);
    if (reads || is_running) {
      lanes_[key].waiting.push_back(std::move(group));
      if (!is_running) RunNext(key);
      return;
    }
  }
  Round::Start(backend_, std::move(group.tasks),
               [ended = std::move(group.ended)](const Round::Report&) mutable { ended(); });
}

void Scheduler::RunNext(const std::string& key) {
  std::deque<Group>& waiting = lanes_.at(key).waiting;
  std::vector<Group> groups;
  std::vector<Task*> tasks;
  for (size_t keys = 0; !waiting.empty(); waiting.pop_front()) {
    Group& next = waiting.front();
    keys += CountKeys(next);
    if (!groups.empty() && (keys > node::kMaxItems || RunsAlone(next) || RunsAlone(groups[0])))
      break;
    tasks.insert(tasks.end(), next.tasks.begin(), next.tasks.end());
    groups.push_back(std::move(next));
  }
  Round::Start(backend_, std::move(tasks),
               [this, key, groups = std::move(groups)](const Round::Report& report) mutable {
                 for (Group& group : groups) group.ended();
                 OnRoundEnded(key, report);
               });
}

void Scheduler::OnRoundEnded(const std::string& key, const Round::Report& report) {
  constexpr uint32_t kWinsBeforeRest = 4;
  conflicts_ += report.conflicts;
  Lane& lane = lanes_.at(key);
  if (lane.waiting.empty()) {
    lanes_.erase(key);
  } else if (report.competed_for && ++lane.wins % kWinsBeforeRest == 0) {
    backend_.After(2 * *report.competed_for, [this, key] { RunNext(key); });
  } else {
    RunNext(key);
  }
}

}  // namespace kvd::resp
