#include "config/access_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>

#include "common/bytes.h"
#include "config/identity_pattern.h"

namespace kvd::config {
namespace {

std::string UserText(const RespUser& user) {
  return UriOf(user, "");
}

std::string UserWithHash(const RespUser& user) {
  return UserText(user) + user.password_sha256;
}

// Adds a phrase for each of `items` whose `key` is not among those of `others`.
template <typename T, typename Key, typename Show>
void AddMissing(std::vector<std::string>& out, std::string_view verb, const std::vector<T>& items,
                const std::vector<T>& others, Key key, Show show) {
  std::set<std::string> known;
  for (const T& other : others) known.insert(key(other));
  for (const T& item : items) {
    if (!known.contains(key(item))) out.push_back(fmt::format("{} {}", verb, show(item)));
  }
}

}  // namespace

AuthRule DefaultAdminRule(std::string_view uri_prefix) {
  return {fmt::format("{}admin/*", uri_prefix),
          {Permission::kRead, Permission::kWrite, Permission::kAdmin},
          ""};
}

AuthRule DefaultClientRule(std::string_view uri_prefix) {
  return {fmt::format("{}client/*", uri_prefix), {Permission::kRead, Permission::kWrite}, ""};
}

bool Covers(const AuthRule& rule, const AuthRule& other, std::string_view uri_prefix) {
  return other.prefix.starts_with(rule.prefix) &&
         IdentityPattern(rule.identity).Covers(IdentityPattern(other.identity), uri_prefix);
}

std::optional<std::string> WhyMisleading(const AuthRule& rule) {
  if (rule.prefix.ends_with('*')) {
    return "fits only keys with a literal *: a prefix is no pattern; leave out the *";
  }
  if (!rule.prefix.empty() && std::ranges::count(rule.allow, Permission::kAdmin) > 0) {
    return "makes no admin: that right is not about keys; give it by a rule for all keys";
  }
  return std::nullopt;
}

std::string UriOf(const RespUser& user, std::string_view uri_prefix) {
  return fmt::format("{}{}/{}", uri_prefix, NameOf(kRoles, user.role), user.name);
}

std::string RightsText(const std::vector<Permission>& rights) {
  std::vector<std::string_view> names;
  names.reserve(rights.size());
  for (const Permission right : rights) names.push_back(NameOf(kPermissions, right));
  return names.empty() ? "none" : fmt::format("{}", fmt::join(names, ","));
}

std::string RuleText(const AuthRule& rule) {
  return fmt::format("{} {} on {}", rule.identity, RightsText(rule.allow),
                     rule.prefix.empty() ? "all keys" : Quoted(rule.prefix, rule.prefix.size()));
}

std::vector<std::string> DescribeChanges(const AccessPolicy& before, const AccessPolicy& after) {
  std::vector<std::string> out;
  if (after.is_adopted && !before.is_adopted) out.emplace_back("adopt rules and users");
  const std::identity same;
  AddMissing(out, "revoke", after.revoked, before.revoked, same, same);
  AddMissing(out, "unrevoke", before.revoked, after.revoked, same, same);
  AddMissing(out, "remove rule", before.rules, after.rules, RuleText, RuleText);
  AddMissing(out, "add rule", after.rules, before.rules, RuleText, RuleText);
  AddMissing(out, "remove a password of", before.users, after.users, UserWithHash, UserText);
  AddMissing(out, "add a password of", after.users, before.users, UserWithHash, UserText);
  if (out.empty() && before != after) out.emplace_back("change the order");
  return out;
}

}  // namespace kvd::config
