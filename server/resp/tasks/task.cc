#include "server/resp/tasks/task.h"

#include <algorithm>
#include <utility>

#include "server/resp/commands/glob.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

void AddKeysOf(const Call& call, Task& task) {
  task.keys.insert(task.keys.end(), call.keys.begin(), call.keys.end());
  if ((call.flags & (kReadsHeads | kReads)) != 0) {
    task.reads.insert(task.reads.end(), call.keys.begin(), call.keys.end());
  }
  task.flags |= call.flags;
}

void AddWatchedKey(std::string_view key, Task& task) {
  task.keys.push_back(key);
  task.reads.push_back(key);
  task.flags |= kReadsHeads;
}

// The names of the task's keys that exist in `database`.
std::vector<std::string_view> ExistingIn(uint32_t database, const Task& task, Workspace& keys) {
  std::vector<std::string_view> names;
  keys.Select(database);
  for (const std::string_view key : task.keys) {
    keys.Spend(sizeof(Reply) + key.size());
    const auto name = NameIn(database, key);
    if (name && keys.Exists(*name)) names.push_back(*name);
  }
  return names;
}

// Brings the count of DBSIZE or the list of KEYS up to date for the transaction's own keys, of
// which `existed` existed at its beginning. Another client may have created them since the scan.
Reply Amend(Reply walked, const Call& call, const Task& task, int64_t existed, Workspace& keys) {
  const std::vector<std::string_view> existing = ExistingIn(call.database, task, keys);
  if (walked.kind == Reply::Kind::kInteger) {
    return Reply::Integer(std::max(walked.number, existed) - existed + std::ssize(existing));
  }
  std::erase_if(walked.items, [&](const Reply& name) {
    return std::ranges::binary_search(task.keys, StoredName(call.database, name.text));
  });
  keys.Spend(Glob::kMaxPlaces * 256);  // For compiling the pattern.
  const Glob match = *Glob::Compile(call.words[1]);
  for (const std::string_view name : existing) {
    if (match.Matches(name)) walked.items.push_back(Reply::Bulk(std::string(name)));
  }
  return walked;
}

Reply RunExec(const Task& task, Workspace& workspace) {
  for (const auto& [key, version] : *task.watched) {
    if (!version || workspace.VersionOf(key) != version) return Reply::NullArray();
  }
  Reply replies = Reply::Array();
  auto walked = task.walked.begin();
  std::map<uint32_t, int64_t> existed;  // By database.
  for (const Call& call : task.calls) {
    if (!call.command->has(kWalks) || existed.contains(call.database)) continue;
    existed[call.database] = std::ssize(ExistingIn(call.database, task, workspace));
  }
  for (const Call& call : task.calls) {
    replies.items.push_back(call.command->has(kWalks)
                                ? Amend(*walked++, call, task, existed[call.database], workspace)
                                : call.Run(workspace));
    if (workspace.has_failed()) break;  // A limit of the whole transaction.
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
  task.flags &= ~kBlocks;
  for (const auto& [key, version] : *task.watched) AddWatchedKey(key, task);
  SortUnique(task.keys);
  if (task.has(kWalks)) task.reads = task.keys;
  SortUnique(task.reads);
  return task;
}

Task Task::Watch(std::span<const std::string> keys, std::shared_ptr<Watched> watched) {
  Task task{.kind = Kind::kWatch, .watched = std::move(watched), .flags = kBarrier};
  for (const std::string& key : keys) {
    const auto [at, is_new] = task.watched->try_emplace(key);
    if (is_new) AddWatchedKey(at->first, task);
  }
  return task;
}

Reply Task::Run(Workspace& workspace) const {
  if (kind == Kind::kCall) return calls.front().Run(workspace);
  if (kind == Kind::kExec)
    return workspace.Attempt({}, {}, [&] { return RunExec(*this, workspace); });
  if (kind == Kind::kWake) return Reply::Ok();
  if (kind == Kind::kSweep) {
    return workspace.Attempt({}, {}, [&] {
      workspace.Sweep(keys.front());
      return Reply::Ok();
    });
  }
  for (const std::string_view key : keys) watched->find(key)->second = workspace.VersionOf(key);
  return Reply::Ok();
}

}  // namespace kvd::resp
