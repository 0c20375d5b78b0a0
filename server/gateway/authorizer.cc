#include "server/gateway/authorizer.h"

#include <array>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "common/event_log.h"
#include "server/security/policy_change.h"
#include "server/security/policy_record.h"

namespace kvd::gateway {
namespace {

using security::AccessRequest;
using security::kNeedsAdmin;
using security::kNeedsRead;
using security::kNeedsWrite;

constexpr std::array kNeedsReadAndWrite = {config::Permission::kRead, config::Permission::kWrite};

// Maps an admin request to the permissions it needs, and a phrase that completes "may not ...".
struct AccessRequestOf {
  KeyRange& range;  // Holds the range that the result points to, if any.

  AccessRequest operator()(const node::ClaimCopy& copy) const {
    range = KeyRange::OfPrefix(copy.claim.prefix);
    return {.what = "copy to", .needs = kNeedsWrite, .range = &range};
  }
  AccessRequest operator()(const node::ListCopyClaims& list) const {
    range = KeyRange::OfPrefix(list.prefix);
    return {.what = "copy from", .needs = kNeedsRead, .range = &range};
  }
  AccessRequest operator()(const node::SetStandby& set) const {
    if (set.standby.is_promoted) return {"promote a standby", kNeedsAdmin};
    range = KeyRange::OfPrefix(set.standby.prefix);
    return {.what = "copy to", .needs = kNeedsWrite, .range = &range};
  }
  AccessRequest operator()(const node::StandbyProgress& progress) const {
    if (progress.pause) return {"promote a standby", kNeedsAdmin};
    if (!progress.complete_at) return {"look at a standby", {}};
    range = KeyRange::OfPrefix(progress.prefix);
    return {.what = "copy to", .needs = kNeedsWrite, .range = &range};
  }
  AccessRequest operator()(const node::ListJobs&) const { return {"list jobs", {}}; }
  AccessRequest operator()(const node::ListGroups&) const { return {"look at replicas", {}}; }
  AccessRequest operator()(const node::VerifyPartition&) const {
    return {"verify replicas", kNeedsAdmin};
  }
  AccessRequest operator()(const node::PlanChange&) const { return {"plan a change", kNeedsAdmin}; }
  AccessRequest operator()(const node::SetAccess&) const { return {"change access", kNeedsAdmin}; }
  AccessRequest operator()(const node::SetPreference&) const {
    return {"prefer owners", kNeedsAdmin};
  }
  AccessRequest operator()(const node::SetMaintenance&) const {
    return {"plan maintenance", kNeedsAdmin};
  }
  AccessRequest operator()(const node::AbortJob&) const { return {"abort a job", kNeedsAdmin}; }
  AccessRequest operator()(const node::StartChange& start) const {
    return std::visit(*this, start.change);
  }
  AccessRequest operator()(const node::JoinNode&) const { return {"add a node", kNeedsAdmin}; }
  AccessRequest operator()(const node::LeaveNode&) const {
    return {"let a node leave", kNeedsAdmin};
  }
  AccessRequest operator()(const node::RemoveNode&) const { return {"remove a node", kNeedsAdmin}; }
  AccessRequest operator()(const node::ReplaceNode&) const {
    return {"replace a node", kNeedsAdmin};
  }
  AccessRequest operator()(const node::Rebalance&) const { return {"rebalance", kNeedsAdmin}; }
  AccessRequest operator()(const node::SetReplicas&) const {
    return {"change the number of replicas", kNeedsAdmin};
  }
};

// A write that reveals something of the stored value needs the right to read, too.
AccessRequest AccessFor(std::string_view verb, const node::KeyWrite& write) {
  if (write.action == node::KeyWrite::Action::kCheck) return {"check", kNeedsRead, write.key};
  if (write.if_value || write.traits().computes) return {verb, kNeedsReadAndWrite, write.key};
  return {verb, kNeedsWrite, write.key};
}

// An event log is its counter and the keys of all its possible events.
template <typename WhyNot>
std::optional<Refusal> CheckLogAccess(std::string_view what,
                                      std::span<const config::Permission> needs,
                                      std::string_view log, const WhyNot& why_not) {
  if (auto refusal = why_not({what, needs, log})) return refusal;
  const KeyRange events = EventRange(log);
  return why_not({.what = what, .needs = needs, .range = &events});
}

// Calls `why_not` for each access that the operation needs, and returns the first refusal.
template <typename WhyNot>
std::optional<Refusal> CheckAccess(const node::Operation& operation, const WhyNot& why_not) {
  if (const auto* asked = std::get_if<node::Administer>(&operation)) {
    KeyRange range;
    return why_not(std::visit(AccessRequestOf{range}, asked->request));
  }
  if (const auto* scan = std::get_if<node::Scan>(&operation)) {
    return why_not({.what = "scan", .needs = kNeedsRead, .range = &scan->query.range});
  }
  if (const auto* get = std::get_if<node::Get>(&operation))
    return why_not({"get", kNeedsRead, get->key});
  if (const auto* get = std::get_if<node::GetParts>(&operation))
    return why_not({"get", kNeedsRead, get->key});
  if (const auto* read = std::get_if<node::AtomicRead>(&operation)) {
    for (const std::string& key : read->keys) {
      if (auto refusal = why_not({"get", kNeedsRead, key})) return refusal;
      if (!read->reserves) continue;
      if (auto refusal = why_not({"reserve", kNeedsWrite, key})) return refusal;
    }
    for (const node::RangeCheck& each : read->ranges) {
      const AccessRequest access{.what = "reserve", .needs = kNeedsWrite, .range = &each.range};
      if (auto refusal = read->reserves ? why_not(access) : std::nullopt) return refusal;
    }
  }
  if (const auto* read = std::get_if<node::EventLogRead>(&operation)) {
    return CheckLogAccess("read the events of", kNeedsRead, read->log, why_not);
  }
  if (const auto* trim = std::get_if<node::EventLogTrim>(&operation)) {
    return CheckLogAccess("trim", kNeedsReadAndWrite, trim->log, why_not);
  }
  if (std::holds_alternative<node::Cut>(operation)) {
    const KeyRange all_keys;
    return why_not({.what = "take a cut", .needs = kNeedsRead, .range = &all_keys});
  }
  for (const node::RangeCheck& check : RangesOf(operation)) {
    if (auto refusal = why_not({.what = "scan", .needs = kNeedsRead, .range = &check.range}))
      return refusal;
  }
  const node::Kind kind = KindOf(operation);
  const bool has_items = kind == node::Kind::kBatch || kind == node::Kind::kTransact;
  const std::string_view verb = NameOf(has_items ? node::Kind::kWrite : kind);
  for (const node::KeyWrite& write : WritesOf(operation)) {
    auto refusal = write.is_append()
                       ? CheckLogAccess("append to", kNeedsReadAndWrite, write.key, why_not)
                       : why_not(AccessFor(verb, write));
    if (refusal) return refusal;
  }
  return std::nullopt;
}

std::optional<Refusal> CheckChange(const security::Rules& before, const security::Identity& caller,
                                   node::SetAccess& set) {
  auto policy = security::DecodePolicy(set.policy);
  if (!policy) return node::BadRequest("policy", "the access policy is malformed");
  const security::Rules after(before.file(), *std::move(policy), before.revision(),
                              before.client_default());
  set.summary = security::SummarizeChange(before, after);
  // The system group accepts a change only if both revisions are its own.
  if (set.if_revision != before.revision()) return std::nullopt;
  return security::RefuseChange(before, after, caller);
}

}  // namespace

Authorizer::Authorizer(std::shared_ptr<const security::Rules> rules, LogRefusal log)
    : log_(std::move(log)), current_(rules.get()), rules_(std::move(rules)) {}

void Authorizer::SetRules(std::shared_ptr<const security::Rules> rules) {
  absl::MutexLock lock(&mu_);
  rules_.swap(rules);
  current_ = rules_.get();
}

// The cache keeps its rules alive, so no other rules can have the same address.
const std::shared_ptr<const security::Rules>& Authorizer::CachedRules() const {
  thread_local std::shared_ptr<const security::Rules> cached;
  if (cached.get() != current_.load()) {
    const auto outdated = std::move(cached);  // Freed outside the lock.
    absl::MutexLock lock(&mu_);
    cached = rules_;
  }
  return cached;
}

std::optional<Refusal> Authorizer::WhyNot(const security::Rules& rules,
                                          const security::Identity& who,
                                          const AccessRequest& access) const {
  auto refusal = rules.WhyNot(who, access);
  if (!refusal || refusal->reason == Reason::kNodeJoining) return refusal;
  const std::string what(access.what);
  const std::string rule = rules.Name(rules.RightsFor(who, access));
  LogLine line{LogLevel::kWarn,
               "rpc",
               "a client was refused: it may not " + what,
               {{"identity", who.uri}, {"needs", refusal->metadata.at("needs")}, {"rule", rule}}};
  if (access.key) line.fields.push_back(LogField::StoredKey("key", std::string(*access.key)));
  log_(who.uri + " " + what + " " + rule, std::move(line));
  return refusal;
}

std::optional<Refusal> Authorizer::Authorize(const security::Identity& caller,
                                             node::Operation& operation) const {
  const auto& current = CachedRules();
  const auto why_not = [&](const AccessRequest& access) {
    return WhyNot(*current, caller, access);
  };
  if (auto refusal = CheckAccess(operation, why_not)) return refusal;
  if (auto* command = std::get_if<node::Command>(&operation)) {
    command->access_revision = current->revision();
    if (command->id) command->purpose.who = security::DigestOf(caller);
  }
  if (auto* trim = std::get_if<node::EventLogTrim>(&operation)) {
    trim->access_revision = current->revision();
  }
  auto* admin = std::get_if<node::Administer>(&operation);
  if (admin == nullptr) return std::nullopt;
  admin->access_revision = current->revision();
  // A job records the proven identity, not the name that the request claims.
  auto* start = std::get_if<node::StartChange>(&admin->request);
  if (start != nullptr) start->asked_by = security::Describe(caller);
  auto* set = std::get_if<node::SetAccess>(&admin->request);
  return set != nullptr ? CheckChange(*current, caller, *set) : std::nullopt;
}

}  // namespace kvd::gateway
