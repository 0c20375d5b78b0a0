#include "server/rpc/services/authorizer.h"

#include <array>
#include <string>
#include <utility>
#include <variant>

namespace kvd::rpc {
namespace {

using config::Permission;
using security::AccessRequest;

constexpr std::array kRead = {Permission::kRead};
constexpr std::array kWrite = {Permission::kWrite};
constexpr std::array kReadAndWrite = {Permission::kRead, Permission::kWrite};
constexpr std::array kAdmin = {Permission::kAdmin};

// As in "may not ...".
struct AccessRequestOf {
  AccessRequest operator()(const node::ListJobs&) const { return {"list jobs", {}}; }
  AccessRequest operator()(const node::ListGroups&) const { return {"look at replicas", {}}; }
  AccessRequest operator()(const node::PlanChange&) const { return {"plan a change", kAdmin}; }
  AccessRequest operator()(const node::AbortJob&) const { return {"abort a job", kAdmin}; }
  AccessRequest operator()(const node::StartChange& start) const {
    return std::visit(*this, start.change);
  }
  AccessRequest operator()(const node::JoinNode&) const { return {"add a node", kAdmin}; }
  AccessRequest operator()(const node::LeaveNode&) const { return {"let a node leave", kAdmin}; }
  AccessRequest operator()(const node::RemoveNode&) const { return {"remove a node", kAdmin}; }
  AccessRequest operator()(const node::ReplaceNode&) const { return {"replace a node", kAdmin}; }
  AccessRequest operator()(const node::Rebalance&) const { return {"rebalance", kAdmin}; }
};

// A write that reveals something of the stored value needs the right to read, too.
AccessRequest AccessFor(std::string_view verb, const node::KeyWrite& write) {
  if (write.action == node::KeyWrite::Action::kCheck) return {"check", kRead, write.key};
  if (write.if_value || write.traits().computes) return {verb, kReadAndWrite, write.key};
  return {verb, kWrite, write.key};
}

// Asks `why_not` about everything that the operation does.
template <typename WhyNot>
std::optional<Refusal> CheckAccess(const node::Operation& operation, const WhyNot& why_not) {
  if (const auto* asked = std::get_if<node::Administer>(&operation)) {
    return why_not(std::visit(AccessRequestOf(), asked->request));
  }
  if (const auto* scan = std::get_if<node::Scan>(&operation)) {
    return why_not({.what = "scan", .needs = kRead, .range = &scan->query.range});
  }
  if (const auto* get = std::get_if<node::Get>(&operation))
    return why_not({"get", kRead, get->key});
  const node::Kind kind = KindOf(operation);
  const std::string_view verb = NameOf(kind == node::Kind::kBatch ? node::Kind::kWrite : kind);
  for (const node::KeyWrite& write : WritesOf(operation)) {
    if (auto refusal = why_not(AccessFor(verb, write))) return refusal;
  }
  return std::nullopt;
}

}  // namespace

Authorizer::Authorizer(const Credentials& credentials, std::vector<config::AuthRule> rules,
                       Refusals& refusals)
    : credentials_(credentials), refusals_(refusals) {
  SetRules(std::move(rules));
}

void Authorizer::SetRules(std::vector<config::AuthRule> rules) {
  auto fresh = std::make_shared<const security::Rules>(std::move(rules), credentials_.uri_prefix());
  absl::MutexLock lock(&mu_);
  rules_.swap(fresh);
}

std::shared_ptr<const security::Rules> Authorizer::rules() const {
  absl::MutexLock lock(&mu_);
  return rules_;
}

Authorizer::Caller Authorizer::CallerOf(const grpc::ServerContext& call) const {
  if (!credentials_.asks_clients()) return std::nullopt;
  return security::IdentityOf(UrisOf(*call.auth_context()), credentials_.uri_prefix());
}

std::optional<Refusal> Authorizer::WhyNot(const security::Rules& rules,
                                          const security::Identity& who,
                                          const AccessRequest& access) const {
  auto refusal = rules.WhyNot(who, access);
  if (!refusal) return std::nullopt;
  const std::string what(access.what);
  const std::string rule = rules.Name(rules.RightsFor(who, access));
  LogLine line{LogLevel::kWarn,
               "rpc",
               "a client was refused: it may not " + what,
               {{"identity", who.uri}, {"needs", refusal->metadata.at("needs")}, {"rule", rule}}};
  if (access.key) line.fields.push_back(LogField::StoredKey("key", std::string(*access.key)));
  refusals_.Tell(who.uri + " " + what + " " + rule, std::move(line));
  return refusal;
}

void Authorizer::JudgeKnown(const security::Identity& caller, Asked& asked) const {
  auto* operation = std::get_if<node::Operation>(&asked);
  if (operation == nullptr) return;
  const auto in_force = rules();
  const auto why_not = [&](const AccessRequest& access) {
    return WhyNot(*in_force, caller, access);
  };
  if (auto refusal = CheckAccess(*operation, why_not)) {
    asked = *std::move(refusal);
    return;
  }
  auto* command = std::get_if<node::Command>(operation);
  if (command != nullptr && command->id) command->purpose.who = security::DigestOf(caller);
  auto* administer = std::get_if<node::Administer>(operation);
  if (administer == nullptr) return;
  // What is proved is remembered with the job, not what somebody says of himself.
  auto* start = std::get_if<node::StartChange>(&administer->request);
  if (start != nullptr) start->asked_by = security::Describe(caller);
}

std::optional<Refusal> Authorizer::WhyNotLook(const grpc::ServerContext& call,
                                              std::string_view what) const {
  const Caller caller = CallerOf(call);
  if (!caller) return std::nullopt;
  return WhyNot(*rules(), *caller, {what, {}});
}

std::optional<Refusal> Authorizer::WhyNotTune(const Caller& caller, std::string_view what) const {
  if (!caller) return std::nullopt;
  return WhyNot(*rules(), *caller, {what, kAdmin});
}

}  // namespace kvd::rpc
