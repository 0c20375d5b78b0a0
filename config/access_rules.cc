#include "config/access_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <set>

#include "absl/strings/ascii.h"
#include "common/bytes.h"
#include "common/reserved_keys.h"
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

// Returns the rights on keys that are in both lists.
std::span<const Permission> CommonKeyRights(std::span<const Permission> a,
                                            std::span<const Permission> b) {
  static constexpr std::array kBoth = {Permission::kRead, Permission::kWrite};
  const auto is_common = [&](Permission right) {
    return std::ranges::count(a, right) > 0 && std::ranges::count(b, right) > 0;
  };
  return std::span(kBoth)
      .first(is_common(Permission::kWrite) ? 2 : 1)
      .subspan(is_common(Permission::kRead) ? 0 : 1);
}

// Whether `limit`, a rule for database 0, restricts what `later` gives on a key of another one.
bool Restricts(const AuthRule& limit, const AuthRule& later, std::string_view key,
               std::string_view uri_prefix) {
  // A short prefix such as "k" also matches the stored names of all these keys.
  if (!NameInDatabase(key).starts_with(limit.prefix) && !key.starts_with(limit.prefix))
    return false;
  const bool is_overridden =
      DatabaseHolding(later.prefix) != 0 &&
      NameInDatabase(later.prefix).starts_with(limit.prefix) &&
      IdentityPattern(limit.identity).Covers(IdentityPattern(later.identity), uri_prefix);
  return !is_overridden;
}

// Whether `text` is short, and means the same to every shell when it is in single quotes.
bool IsSafeToPaste(std::string_view text) {
  constexpr size_t kLongest = 200;
  return text.size() <= kLongest && std::ranges::all_of(text, [](char c) {
           return absl::ascii_isprint(static_cast<unsigned char>(c)) && c != '\'' && c != '\\';
         });
}

std::string IdentityArgument(std::string_view identity) {
  const bool needs_no_quotes = std::ranges::all_of(identity, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("/:._-@").find(c) != std::string_view::npos;
  });
  if (needs_no_quotes) return std::string(identity);
  return IsSafeToPaste(identity) ? fmt::format("'{}'", identity) : "IDENTITY";
}

std::string KeysArgument(std::string_view prefix) {
  const uint32_t database = DatabaseHolding(prefix);
  const std::string_view name = database == 0 ? prefix : NameInDatabase(prefix);
  const std::string in_database = database == 0 ? "" : fmt::format(" --db {}", database);
  if (name.empty()) return "--all-keys" + in_database;
  if (!IsSafeToPaste(name) || name.ends_with('*')) return "--prefix PREFIX" + in_database;
  return fmt::format("--prefix '{}'{}", name, in_database);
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

bool IsForDatabaseZero(const AuthRule& rule) {
  return !rule.prefix.empty() && !IsReservedKey(rule.prefix);
}

KeyRights RightsOnKey(const std::vector<AuthRule>& rules,
                      const std::function<bool(const AuthRule&)>& fits, std::string_view key,
                      std::string_view uri_prefix) {
  const bool is_in_other_database = DatabaseHolding(key) != 0;
  const auto decider = std::ranges::find_if(rules, [&](const AuthRule& rule) {
    return key.starts_with(rule.prefix) && !(is_in_other_database && IsForDatabaseZero(rule)) &&
           fits(rule);
  });
  if (decider == rules.end()) return {};
  const auto index = static_cast<size_t>(decider - rules.begin());
  KeyRights rights{decider->allow, index};
  if (!is_in_other_database) return rights;
  for (size_t i = 0; i < index; ++i) {
    const AuthRule& limit = rules[i];
    if (!IsForDatabaseZero(limit) || !fits(limit) || !Restricts(limit, *decider, key, uri_prefix))
      continue;
    const auto left = CommonKeyRights(rights.allowed, limit.allow);
    if (left.size() < CommonKeyRights(rights.allowed, rights.allowed).size()) rights = {left, i};
  }
  return rights;
}

std::string GrantCommand(std::string_view identity, const std::vector<Permission>& rights,
                         std::optional<std::string_view> prefix) {
  return fmt::format("kvctl access grant {} {} {}", IdentityArgument(identity), RightsText(rights),
                     prefix ? KeysArgument(*prefix) : "--prefix PREFIX");
}

std::string HowToGrant(const std::string& identity) {
  const std::string example = identity.substr(identity.rfind('/') + 1) + "/";
  return "next, grant it the prefix that it needs, or --all-keys. For example: " +
         GrantCommand(identity, {Permission::kRead, Permission::kWrite}, example);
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
