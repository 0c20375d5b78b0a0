#include "server/driver/log_batch.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>

#include "server/storage/merge.h"

namespace kvd::driver {
namespace {

using Merged = std::map<GroupId, raft::Write>;

void MergeInto(Merged& merged, std::vector<raft::Write> writes) {
  for (raft::Write& write : writes) {
    const auto [at, fresh] = merged.try_emplace(write.write.group);
    at->second.number = write.number;
    if (fresh) {
      at->second.write = std::move(write.write);
    } else {
      storage::Merge(at->second.write, std::move(write.write));
    }
  }
}

void AddAppends(Merged&& merged, std::vector<LogStep>& steps) {
  LogAppend append;
  append.durable.reserve(merged.size());
  append.writes.reserve(merged.size());
  uint64_t bytes = 0;
  for (auto& [group, write] : merged) {
    if (bytes >= kEnoughAppendBytes) {
      steps.emplace_back(std::exchange(append, {}));
      bytes = 0;
    }
    for (const storage::LogEntry& entry : write.write.entries) bytes += entry.payload.size();
    append.durable.emplace_back(group, write.number);
    append.writes.push_back(std::move(write.write));
  }
  steps.emplace_back(std::move(append));
}

}  // namespace

std::vector<LogStep> StepsOf(std::vector<LogJob> jobs) {
  std::vector<LogStep> steps;
  Merged merged;
  LogTruncations truncations;
  std::optional<topology::Topology> newest;
  std::vector<std::function<void()>> told;
  for (LogJob& job : jobs) {
    if (auto* writes = std::get_if<std::vector<raft::Write>>(&job)) {
      MergeInto(merged, std::move(*writes));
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
  std::erase_if(truncations, [&](const storage::Log::Prefix& each) {
    const auto written = merged.find(each.group);
    return written != merged.end() && written->second.write.remove.has_value();
  });
  if (!merged.empty()) AddAppends(std::move(merged), steps);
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
