#include "tests/simulation/redis/checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace kvd::simulation {
namespace {

bool IsCausedByFault(const std::string& error) {
  return std::ranges::any_of(
      std::array{"TRYAGAIN", "CLUSTERDOWN", "UNKNOWN", "(DISK_FULL)", "(DATA_DAMAGED)",
                 "(BASE_TOO_OLD)", "ERR not applied"},
      [&](const char* mark) { return error.starts_with(mark) || error.ends_with(mark); });
}

}  // namespace

void RedisChecker::OnSent(const RedisRequest& request) {
  for (const std::string& name : request.names)
    items_[name] = {around_.world.now(), QueueOf(request.key)};
}

void RedisChecker::OnReply(const RedisRequest& request, const RedisReply& reply) {
  if (!reply.error.empty()) {
    if (!IsCausedByFault(reply.error)) Fail(request.line + " gets " + reply.error);
    for (const std::string& name : request.names) items_.at(name).is_refused = !reply.is_unknown();
    return;
  }
  for (const auto& name : request.names) items_.at(name).acknowledged_at = around_.world.now();
  if (request.kind == RedisRequest::Kind::kSum && reply.values.at(0) != ":0") {
    Fail("a script finds that the accounts do not add up to 0, but to " +
         reply.values[0].substr(1));
  }
  SeeJobs(request, reply);
}

void RedisChecker::SeeJobs(const RedisRequest& request, const RedisReply& reply) {
  std::set<std::string> distinct;
  for (const std::string& name : reply.values) {
    if (IsBlob(name)) SeeBlob(request, name);
    if (!IsJob(name)) continue;
    Item& job = See(name);
    if (!distinct.insert(name).second) Fail(request.line + " shows twice " + name);
    if (request.kind == RedisRequest::Kind::kLook) continue;
    if (std::exchange(job.is_accounted_for, true)) {
      Fail(fmt::format("{} returns {}, which another command has returned", request.line, name));
    }
    ++(request.kind == RedisRequest::Kind::kPop ? popped_ : left_[request.key]);
  }
}

void RedisChecker::SeeBlob(const RedisRequest& request, std::string_view blob) {
  (void)See(std::string(blob.substr(0, kBlobNameBytes)));
  const bool is_whole = blob.size() >= kNamesInBlob * kBlobNameBytes &&
                        blob.size() % kBlobNameBytes == 0 &&
                        blob.starts_with(blob.substr(kBlobNameBytes));
  if (!is_whole) Fail(fmt::format("{} returns a torn value: {}", request.line, blob));
}

RedisChecker::Item& RedisChecker::See(const std::string& name) {
  if (!items_.contains(name)) Fail("nobody has sent " + name);
  Item& item = items_[name];
  item.is_seen = true;
  return item;
}

void RedisChecker::OnMessage(Subscription& subscription, const std::string& name) {
  const Item& message = See(name);
  std::vector<std::string>& earlier = subscription.messages;
  if (std::ranges::count(earlier, name) > 0) Fail("a subscriber gets twice " + name);
  if (!earlier.empty()) {
    Item& last = items_.at(earlier.back());
    if ((!last.next.empty() && last.next != name) || message.acknowledged_at < last.sent_at) {
      Fail(fmt::format("a subscriber gets {} out of order, after {}", name, earlier.back()));
    }
    last.next = name;
  }
  earlier.push_back(name);
}

// Giving up is no excuse unless the run has a reason for it.
void RedisChecker::OnLog(const LogLine& line) {
  around_.world.Trace("redis", line.message);
  if (line.level == LogLevel::kError) Fail("the Redis port says " + line.message);
  if (!line.message.starts_with("a popped element may be lost")) return;
  const std::string& key = line.fields.at(0).value;
  const std::string& reason = line.fields.at(1).value;
  if (reason.starts_with("the reply to a script or EXEC")) return Excuse(key, 1);
  if (reason.starts_with("the node's machine has restarted")) {
    return Excuse(key, RedisRequest::kMostPops);
  }
  const bool may_forget = around_.swarm.is_aged() || around_.swarm.clock_jumps.strikes();
  if (may_forget && reason.ends_with("BASE_TOO_OLD")) return Excuse(key, RedisRequest::kMostPops);
  Fail(fmt::format("the Redis port gives up on a pop of {}: {}", key, reason));
}

void RedisChecker::Excuse(const std::string& key, uint32_t jobs) {
  for (; jobs > 0; --jobs) excuses_[QueueOf(key)].insert(around_.world.now());
}

void RedisChecker::CheckJobs() {
  for (const auto& [name, item] : items_) {
    if (item.is_refused && item.is_seen) Fail(name + " was refused, and has appeared");
    if (!IsJob(name) || !item.exists() || item.is_accounted_for) continue;
    std::multiset<Duration>& excuses = excuses_[item.queue];
    const auto earliest = excuses.lower_bound(item.sent_at);
    if (earliest == excuses.end()) return Fail(name + " is lost");
    excuses.erase(earliest);
  }
}

void RedisChecker::CheckWaiter(const RedisRequest& unanswered) {
  if (unanswered.blocks && left_[unanswered.key] == 0) return;
  around_.world.Fail(FailureKind::kNoProgress, "after healing, no reply to " + unanswered.line);
}

// A subscriber that was closed must have the messages before its last one.
void RedisChecker::CheckSubscription(const Subscription& subscription, bool is_open) {
  const std::vector<std::string>& got = subscription.messages;
  if (!is_open && got.empty()) return;
  const Duration until = is_open ? Duration::max() : items_.at(got.back()).sent_at;
  for (const auto& [name, item] : items_) {
    const bool is_due = item.sent_at > subscription.since && item.acknowledged_at < until;
    if (!IsJob(name) && !IsBlob(name) && is_due && std::ranges::count(got, name) == 0) {
      Fail("a subscriber has missed " + name);
    }
  }
}

}  // namespace kvd::simulation
