#include "server/gateway/audit.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "common/hash.h"
#include "server/observability/line_logger.h"

namespace kvd::gateway {
namespace {

constexpr uint64_t kSparingLinesPerTick = 10;
constexpr Duration kDeletionsSummedFor = std::chrono::minutes(1);
constexpr Duration kDeletionsEndAfter = std::chrono::seconds(3);

// Has no catch-all, so that a new request does not compile until it is listed here.
struct ActionOf {
  using Action = std::optional<std::string>;

  Action operator()(const node::StartChange& start) const {
    return std::visit(*this, start.change);
  }
  Action operator()(const node::JoinNode& join) const { return "join " + join.node; }
  Action operator()(const node::LeaveNode& leave) const { return "leave " + leave.node; }
  Action operator()(const node::RemoveNode& remove) const { return "remove " + remove.node; }
  Action operator()(const node::ReplaceNode& replace) const {
    return "replace " + replace.node + " by " + replace.by;
  }
  Action operator()(const node::Rebalance&) const { return "rebalance"; }
  Action operator()(const node::SetReplicas& set) const {
    return "replicas " + std::to_string(set.replicas);
  }
  Action operator()(const node::AbortJob& abort) const {
    return abort.job.value == 0 ? "withdraw " + abort.node
                                : "abort job " + std::to_string(abort.job.value);
  }
  Action operator()(const node::SetStandby& set) const {
    return (set.standby.is_promoted ? "promote a standby of " : "keep a standby of ") +
           set.standby.source_name;
  }
  Action operator()(const node::SetMaintenance& set) const {
    if (set.duration == Duration::zero()) return "end maintenance of " + set.node;
    return "maintenance of " + set.node + " for " +
           std::to_string(set.duration / std::chrono::seconds(1)) + " s";
  }
  Action operator()(const node::SetPreference& set) const {
    return set.validate_only ? Action() : "prefer " + set.preference.ToString();
  }
  Action operator()(const node::SetAccess& set) const {
    return set.summary.empty() ? "change access" : "change access: " + set.summary;
  }

  Action operator()(const node::PlanChange&) const { return {}; }
  Action operator()(const node::ListJobs&) const { return {}; }
  Action operator()(const node::ListGroups&) const { return {}; }
  Action operator()(const node::ClaimCopy&) const { return {}; }
  Action operator()(const node::StandbyProgress&) const { return {}; }
  Action operator()(const node::ListCopyClaims&) const { return {}; }
  Action operator()(const node::VerifyPartition&) const { return {}; }
};

size_t NumberOfThisThread() {
  static std::atomic<size_t> threads = 0;
  thread_local size_t number = 0;
  if (number == 0) number = ++threads;
  return number;
}

}  // namespace

std::optional<std::string> AuditedActionOf(const node::Operation& operation) {
  if (std::holds_alternative<node::Cut>(operation)) return "take a cut";
  const auto* asked = std::get_if<node::Administer>(&operation);
  return asked != nullptr ? std::visit(ActionOf(), asked->request) : std::nullopt;
}

// The action is a field, and so it is quoted: a name in it cannot pose as another field.
LogLine AuditLine(const Origin& origin, std::string action) {
  constexpr size_t kLongestAction = 1024;
  if (action.size() > kLongestAction) action.resize(kLongestAction);
  return {LogLevel::kInfo,
          observability::kAuditRoom,
          "request",
          {{"identity", std::string(origin.identity.empty() ? "none" : origin.identity)},
           {"from", std::string(origin.host)},
           {"action", std::move(action)}}};
}

void AuditLog::Write(LogLine line, std::string_view outcome) {
  line.fields.emplace_back("outcome", std::string(outcome));
  logger_.Write(line);
}

void AuditLog::WriteSparingly(LogLine line, std::string_view outcome) {
  if (sparing_lines_++ < kSparingLinesPerTick) Write(std::move(line), outcome);
}

void AuditLog::Deletions::NarrowPrefix(std::string_view key) {
  prefix.erase(std::ranges::mismatch(prefix, key).in1, prefix.end());
}

void AuditLog::Deletions::Add(const Deletions& others) {
  NarrowPrefix(others.prefix);
  keys += others.keys;
  first_at = std::min(first_at, others.first_at);
  last_at = std::max(last_at, others.last_at);
}

void AuditLog::CountDeletion(const Origin& origin, std::string_view key, Instant now,
                             uint64_t keys) {
  constexpr size_t kLongestPrefix = 256;
  Stripe& stripe = stripes_[NumberOfThisThread() % stripes_.size()];
  const absl::MutexLock lock(&stripe.mu);
  Deletions& sum = stripe.deletions[Hash64(origin.identity) ^ Hash64(origin.host)];
  if (std::exchange(sum.keys, sum.keys + keys) == 0) {
    sum.line = AuditLine(origin, "delete many keys");
    sum.prefix = key.substr(0, kLongestPrefix);
    sum.first_at = now;
  }
  sum.NarrowPrefix(key);
  sum.last_at = std::max(sum.last_at, now);
}

void AuditLog::Collect(Stripe& stripe) {
  DeletionsByClient counted;
  {
    const absl::MutexLock lock(&stripe.mu);
    counted.swap(stripe.deletions);
  }
  const absl::MutexLock lock(&mu_);
  for (const auto& [client, deletions] : counted) {
    const auto [sum, is_new] = deletions_.try_emplace(client, deletions);
    if (!is_new) sum->second.Add(deletions);
  }
}

void AuditLog::Tick(Instant now) {
  sparing_lines_ = 0;
  for (Stripe& stripe : stripes_) Collect(stripe);
  std::vector<Deletions> due;
  {
    const absl::MutexLock lock(&mu_);
    absl::erase_if(deletions_, [&](const auto& each) {
      const Deletions& sum = each.second;
      const bool are_many = sum.keys >= kManyDeletions;
      const bool is_over = now >= sum.first_at + kDeletionsSummedFor ||
                           (are_many && now >= sum.last_at + kDeletionsEndAfter);
      if (is_over && are_many) due.push_back(sum);
      return is_over;
    });
  }
  for (Deletions& sum : due) {
    sum.line.fields.emplace_back("keys", sum.keys);
    if (!sum.prefix.empty()) sum.line.fields.push_back(LogField::StoredKey("prefix", sum.prefix));
    sum.line.fields.emplace_back("took_ms", Milliseconds(sum.last_at - sum.first_at));
    logger_.Write(sum.line);
  }
}

}  // namespace kvd::gateway
