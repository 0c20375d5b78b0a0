#include "server/resp/session/task.h"

#include <algorithm>
#include <utility>

namespace kvd::resp {
namespace {

void AddKeysOf(const Call& call, Task& task) {
  task.keys.insert(task.keys.end(), call.keys.begin(), call.keys.end());
  if (call.use.need != Need::kNothing) {
    task.reads.insert(task.reads.end(), call.keys.begin(), call.keys.end());
  }
  task.use = {std::max(task.use.need, call.use.need), task.use.writes || call.use.writes};
}

void AddWatchedKey(std::string_view key, Task& task) {
  task.keys.push_back(key);
  task.reads.push_back(key);
  task.use.need = std::max(task.use.need, Need::kHeads);
}

Reply RunExec(const Task& task, Workspace& workspace) {
  for (const auto& [key, version] : *task.watched) {
    if (!version || workspace.VersionOf(key) != version) return Reply::NullArray();
  }
  Reply replies = Reply::Array();
  for (const Call& call : task.calls) {
    replies.items.push_back(call.Run(workspace));
    workspace.Spend(0);  // A command that ran out of work fails the whole transaction.
    if (workspace.has_failed()) break;
  }
  return replies;
}

}  // namespace

void SortUnique(std::vector<std::string_view>& keys) {
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

Task Task::Of(Call call) {
  Task task{.kind = Kind::kCall};
  AddKeysOf(task.calls.emplace_back(std::move(call)), task);
  SortUnique(task.keys);
  return task;
}

Task Task::Exec(std::vector<Call> calls, std::shared_ptr<Watched> watched) {
  Task task{.kind = Kind::kExec, .calls = std::move(calls), .watched = std::move(watched)};
  for (const Call& call : task.calls) AddKeysOf(call, task);
  for (const auto& [key, version] : *task.watched) AddWatchedKey(key, task);
  SortUnique(task.keys);
  SortUnique(task.reads);
  return task;
}

Task Task::Watch(std::span<const std::string> keys, std::shared_ptr<Watched> watched) {
  Task task{.kind = Kind::kWatch, .watched = std::move(watched), .is_barrier = true};
  for (const std::string& key : keys) {
    const auto [at, is_new] = task.watched->try_emplace(key);
    if (is_new) AddWatchedKey(at->first, task);
  }
  return task;
}

Reply Task::Run(Workspace& workspace) const {
  if (kind == Kind::kCall) return calls.front().Run(workspace);
  if (kind == Kind::kExec)
    return workspace.Attempt(keys, [&] { return RunExec(*this, workspace); });
  for (const std::string_view key : keys) watched->find(key)->second = workspace.VersionOf(key);
  return Reply::Ok();
}

}  // namespace kvd::resp
