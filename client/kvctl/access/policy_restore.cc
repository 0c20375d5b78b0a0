#include "client/kvctl/access/policy_restore.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "config/access_rules.h"

namespace kvd::kvctl {
namespace {

// A password that was replaced since the backup may have been stolen.
std::vector<config::RespUser> RestoredUsers(const std::vector<config::RespUser>& saved,
                                            std::vector<config::RespUser> live) {
  std::set<std::string> wanted;
  for (const config::RespUser& user : saved) wanted.insert(config::UriOf(user, ""));
  std::erase_if(live, [&](const auto& user) { return !wanted.contains(config::UriOf(user, "")); });
  for (const config::RespUser& user : live) wanted.erase(config::UriOf(user, ""));
  for (const config::RespUser& user : saved) {
    if (wanted.contains(config::UriOf(user, ""))) live.push_back(user);
  }
  return live;
}

void KeepAdminRule(const std::string& caller, const client::NodeAccess& live,
                   std::vector<config::AuthRule>& rules) {
  const auto decides = [&](const config::AuthRule& rule) {
    return config::Covers(rule, {caller, {}, ""}, live.uri_prefix);
  };
  const auto makes_admin = [](const config::AuthRule& rule) {
    return std::ranges::count(rule.allow, config::Permission::kAdmin) > 0;
  };
  const auto present = std::ranges::find_if(live.policy.rules, decides);
  if (present == live.policy.rules.end() || !makes_admin(*present)) return;
  auto restored = std::ranges::find_if(rules, decides);
  if (restored != rules.end() && makes_admin(*restored)) return;
  if (restored != rules.end() && restored->identity == caller) restored = rules.erase(restored);
  rules.insert(restored, config::AuthRule{caller, present->allow, ""});
}

std::string RenamedUri(const std::string& uri, const std::string& from, const std::string& to) {
  return uri.starts_with(from) ? to + uri.substr(from.size()) : uri;
}

}  // namespace

bool HasOwnRules(const config::AccessPolicy& policy, std::string_view uri_prefix) {
  return std::ranges::any_of(policy.rules, [&](const config::AuthRule& rule) {
    return rule != config::DefaultAdminRule(uri_prefix) &&
           rule != config::DefaultClientRule(uri_prefix);
  });
}

bool IsOpenToClients(const config::AccessPolicy& policy, std::string_view uri_prefix,
                     const std::string& prefix) {
  const config::AuthRule anybody{config::DefaultClientRule(uri_prefix).identity, {}, prefix};
  const auto decisive = std::ranges::find_if(policy.rules, [&](const config::AuthRule& rule) {
    return config::Covers(rule, anybody, uri_prefix);
  });
  return decisive != policy.rules.end() && !decisive->allow.empty();
}

std::string TranslateIdentities(config::AccessPolicy& policy, const std::string& uri_prefix) {
  constexpr std::string_view kScheme = "kvd://";
  std::vector<std::string*> uris;
  for (config::AuthRule& rule : policy.rules) uris.push_back(&rule.identity);
  for (std::string& revoked : policy.revoked) uris.push_back(&revoked);
  std::set<std::string> prefixes;
  for (const std::string* uri : uris) {
    if (uri->starts_with(uri_prefix)) return "";
    const size_t slash = uri->find('/', kScheme.size());
    if (uri->starts_with(kScheme) && slash != std::string::npos) {
      prefixes.insert(uri->substr(0, slash + 1));
    }
  }
  if (prefixes.size() != 1) return "";
  for (std::string* uri : uris) *uri = RenamedUri(*uri, *prefixes.begin(), uri_prefix);
  return *prefixes.begin();
}

config::AccessPolicy WithSavedRevocations(const SavedPolicy& saved,
                                          const client::NodeAccess& live) {
  config::AccessPolicy policy = live.policy;
  std::set<std::string> revoked(policy.revoked.begin(), policy.revoked.end());
  for (const std::string& name : saved.policy.revoked) {
    const std::string renamed = RenamedUri(name, saved.uri_prefix, live.uri_prefix);
    if (revoked.insert(renamed).second) policy.revoked.push_back(renamed);
  }
  return policy;
}

config::AccessPolicy RestoredPolicy(const SavedPolicy& saved, const client::NodeAccess& live,
                                    const std::string& caller) {
  config::AccessPolicy policy = WithSavedRevocations(saved, live);
  std::vector<config::AuthRule> rules = saved.policy.rules;
  for (config::AuthRule& rule : rules) {
    rule.identity = RenamedUri(rule.identity, saved.uri_prefix, live.uri_prefix);
  }
  const bool is_open_default = !HasOwnRules(saved.policy, saved.uri_prefix) &&
                               IsOpenToClients(saved.policy, saved.uri_prefix, "");
  if (!saved.policy.is_adopted && (is_open_default || rules == policy.rules)) return policy;
  policy.is_adopted = true;
  policy.users = RestoredUsers(saved.policy.users, live.policy.users);
  policy.rules = std::move(rules);
  if (!caller.empty()) KeepAdminRule(caller, live, policy.rules);
  return policy;
}

}  // namespace kvd::kvctl
