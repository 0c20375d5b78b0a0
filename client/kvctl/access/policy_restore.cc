#include "client/kvctl/access/policy_restore.h"

#include <algorithm>
#include <set>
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

}  // namespace

config::AccessPolicy RestoredPolicy(const SavedPolicy& saved, const client::NodeAccess& live,
                                    const std::string& caller) {
  const auto renamed = [&](const std::string& uri) -> std::string {
    if (!uri.starts_with(saved.uri_prefix)) return uri;
    return live.uri_prefix + uri.substr(saved.uri_prefix.size());
  };
  config::AccessPolicy policy = live.policy;
  std::set<std::string> revoked(policy.revoked.begin(), policy.revoked.end());
  for (const std::string& name : saved.policy.revoked) {
    if (revoked.insert(renamed(name)).second) policy.revoked.push_back(renamed(name));
  }
  if (!saved.policy.is_adopted) return policy;
  policy.is_adopted = true;
  policy.users = RestoredUsers(saved.policy.users, live.policy.users);
  policy.rules = saved.policy.rules;
  for (config::AuthRule& rule : policy.rules) rule.identity = renamed(rule.identity);
  if (!caller.empty()) KeepAdminRule(caller, live, policy.rules);
  return policy;
}

}  // namespace kvd::kvctl
