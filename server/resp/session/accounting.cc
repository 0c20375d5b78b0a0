#include "server/resp/session/accounting.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace kvd::resp {
namespace {

gateway::Origin OriginOf(const Client& client, const gateway::Caller& caller) {
  return {.identity = caller ? std::string_view(caller->uri) : "", .host = client.address.host};
}

uint64_t RequestBytesOf(const Task& task) {
  uint64_t bytes = 0;
  for (const Call& call : task.calls) {
    for (const std::string& word : call.words) bytes += word.size();
  }
  return bytes;
}

uint64_t TextBytesOf(const Reply& reply) {
  uint64_t bytes = reply.text.size();
  for (const Reply& item : reply.items) bytes += TextBytesOf(item);
  return bytes;
}

struct Demand {
  Demand(const Client& client, std::span<Task* const> tasks)
      : share_id(OriginOf(client, tasks.front()->caller).share_id()) {
    for (const Task* task : tasks) {
      cost += gateway::kCostPerOperation + node::kOverheadPerKey * task->keys.size() +
              RequestBytesOf(*task);
      writes |= task->has(kWrites);
    }
  }

  uint64_t share_id;
  uint64_t cost = 0;
  bool writes = false;
};

}  // namespace

std::optional<Accounting::Turn> Accounting::TryEnter(const Client& client,
                                                     std::span<Task* const> tasks) {
  const Demand demand(client, tasks);
  auto turn = queue_.TryEnter(demand.share_id, demand.cost, backend_.Now());
  if (turn) turn->writes = demand.writes;
  return turn;
}

void Accounting::Wait(const Client& client, std::span<Task* const> tasks,
                      gateway::FairQueue::Start start) {
  const Demand demand(client, tasks);
  queue_.Wait(demand.share_id, demand.cost, backend_.Now(),
              [this, writes = demand.writes, start = std::move(start)](Turn turn) mutable {
                turn.writes = writes;
                post_([turn, start = std::move(start)]() mutable { start(turn); });
              });
}

void Accounting::RecordStartOfFlush(const Client& client, const Task& task) {
  if (!client.May({"delete all keys", security::kNeedsAdmin}, backend_)) return;
  const Call& call = task.calls.front();
  std::string action = fmt::format("start of {} in database {}", call.command->name, call.database);
  audit_.Write(gateway::AuditLine(OriginOf(client, task.caller), std::move(action)), "OK");
}

void Accounting::Record(const Client& client, const Task& task) {
  for (size_t i = 0; i < std::max<size_t>(task.keys.size(), 1); ++i) {
    const uint64_t weight = activity_.Draw();
    if (weight > 0) Sample(client, task, task.keys.empty() ? "" : task.keys[i], weight);
  }
  if (task.has(kFlushes | kCountsKeys | kRunsScript)) Audit(client, task);
}

// A task that was answered at once knows neither its caller nor its keys.
void Accounting::Sample(const Client& client, const Task& task, std::string_view key,
                        uint64_t weight) {
  const gateway::Caller caller =
      task.kind == Task::Kind::kAnswered
          ? client.CallerUnder(backend_.settings()).value_or(gateway::Caller())
          : task.caller;
  gateway::SampledAccess access(OriginOf(client, caller), key, weight);
  access.bytes =
      (RequestBytesOf(task) + TextBytesOf(*task.reply)) / std::max<size_t>(task.keys.size(), 1);
  access.writes = task.has(kWrites) ||
                  (task.calls.empty() && task.command != nullptr && task.command->has(kWrites));
  access.is_refused = task.reply->is_error();
  activity_.Add(std::move(access));
}

void Accounting::Audit(const Client& client, const Task& task) {
  const gateway::Origin origin = OriginOf(client, task.caller);
  for (const std::string& key : task.mass_deleted) {
    audit_.CountDeletion(origin, key, task.arrived_at);
  }
  for (const Call& call : task.calls) {
    const Command& command = *call.command;
    // The keys above include those of a DEL in the same transaction.
    if (command.has(kCountsKeys) && command.has(kWrites) && task.mass_deleted.empty()) {
      for (const std::string_view key : call.keys)
        audit_.CountDeletion(origin, key, task.arrived_at);
    }
    if (!command.has(kFlushes)) continue;
    LogLine line =
        gateway::AuditLine(origin, fmt::format("{} in database {}", command.name, call.database));
    const std::string outcome = task.reply->text.substr(0, task.reply->text.find(' '));
    outcome == "NOPERM" ? audit_.WriteSparingly(std::move(line), outcome)
                        : audit_.Write(std::move(line), outcome);
  }
}

}  // namespace kvd::resp
