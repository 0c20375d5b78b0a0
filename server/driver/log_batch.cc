#include "server/driver/log_batch.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "server/storage/merge.h"

namespace kvd::driver {
namespace {

// The writes of a batch, which stay in their jobs until they are merged.
using QueuedWrites = std::vector<raft::Write*>;

// Merges the writes of each group, in the order in which they were queued.
QueuedWrites MergeByGroup(QueuedWrites writes) {
  std::ranges::stable_sort(writes, {}, [](const raft::Write* one) { return one->write.group; });
  QueuedWrites merged;
  merged.reserve(writes.size());
  for (raft::Write* next : writes) {
    if (merged.empty() || merged.back()->write.group != next->write.group) {
      merged.push_back(next);
      continue;
    }
    merged.back()->number = next->number;
    storage::Merge(merged.back()->write, std::move(next->write));
  }
  return merged;
}

// REQUIRES: `merged` is a result of MergeByGroup().
bool RemovesReplica(const QueuedWrites& merged, GroupId group) {
  const auto found = std::ranges::lower_bound(
      merged, group, {}, [](const raft::Write* one) { return one->write.group; });
  return found != merged.end() && (*found)->write.group == group &&
         (*found)->write.remove.has_value();
}

void AddAppends(const QueuedWrites& merged, std::vector<LogStep>& steps) {
  LogAppend append;
  append.durable.reserve(merged.size());
  append.writes.reserve(merged.size());
  uint64_t bytes = 0;
  for (raft::Write* one : merged) {
    if (bytes >= kEnoughAppendBytes) {
      steps.emplace_back(std::exchange(append, {}));
      bytes = 0;
    }
    for (const storage::LogEntry& entry : one->write.entries) bytes += entry.payload.size();
    append.durable.emplace_back(one->write.group, one->number);
    append.writes.push_back(std::move(one->write));
  }
  steps.emplace_back(std::move(append));
}

}  // namespace

std::vector<LogStep> StepsOf(std::vector<LogJob> jobs) {
  std::vector<LogStep> steps;
  QueuedWrites queued;
  LogTruncations truncations;
  std::optional<topology::Topology> newest;
  std::vector<std::function<void()>> told;
  for (LogJob& job : jobs) {
    if (auto* writes = std::get_if<std::vector<raft::Write>>(&job)) {
      for (raft::Write& write : *writes) queued.push_back(&write);
    } else if (const auto* binding = std::get_if<topology::Binding>(&job)) {
      steps.emplace_back(*binding);
    } else if (auto* topology = std::get_if<topology::Topology>(&job)) {
      newest = std::move(*topology);
    } else if (auto* incarnations = std::get_if<IncarnationsRecord>(&job)) {
      steps.emplace_back(std::move(*incarnations));
    } else if (auto* outvoted = std::get_if<OutvotedRecord>(&job)) {
      steps.emplace_back(std::move(*outvoted));
    } else if (auto* done = std::get_if<std::function<void()>>(&job)) {
      told.push_back(std::move(*done));
    } else {
      std::ranges::move(std::get<LogTruncations>(job), std::back_inserter(truncations));
    }
  }
  const QueuedWrites merged = MergeByGroup(std::move(queued));
  std::erase_if(truncations, [&](const storage::Log::Prefix& each) {
    return RemovesReplica(merged, each.group);
  });
  if (!merged.empty()) AddAppends(merged, steps);
  if (newest) steps.emplace_back(*std::move(newest));
  if (!truncations.empty()) steps.emplace_back(std::move(truncations));
  for (std::function<void()>& done : told) steps.emplace_back(std::move(done));
  return steps;
}

Reports ReportsOf(const LogStep& step) {
  Reports reports;
  if (const auto* append = std::get_if<LogAppend>(&step)) {
    reports.reserve(append->durable.size());
    for (const auto& [group, number] : append->durable)
      reports.emplace_back(Durable{group, number});
  }
  if (std::holds_alternative<topology::Binding>(step)) reports.emplace_back(Stored::kBinding);
  if (std::holds_alternative<topology::Topology>(step)) reports.emplace_back(Stored::kTopology);
  if (std::holds_alternative<IncarnationsRecord>(step)) reports.emplace_back(Stored::kIncarnations);
  if (std::holds_alternative<OutvotedRecord>(step)) reports.emplace_back(Stored::kOutvoted);
  return reports;
}

}  // namespace kvd::driver
