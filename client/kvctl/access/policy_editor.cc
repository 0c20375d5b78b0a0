#include "client/kvctl/access/policy_editor.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>

#include "absl/strings/str_split.h"
#include "common/reserved_keys.h"
#include "config/access_rules.h"
#include "config/identity_pattern.h"
#include "config/rule_comparison.h"
#include "config/suggest.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::string ExpandIdentity(const std::string& typed, const std::string& uri_prefix) {
  return typed == "*" || typed.find(':') != std::string::npos ? typed : uri_prefix + typed;
}

std::string AbbreviateIdentity(const std::string& uri, const std::string& uri_prefix) {
  return uri.starts_with(uri_prefix) ? uri.substr(uri_prefix.size()) : uri;
}

// Whether `other` is for a Redis database from 1 on, and there for more keys or identities than
// `rule`, which is for database 0. `rule` limits it only if `rule` comes first.
bool IsWiderInOtherDatabase(const config::AuthRule& other, const config::AuthRule& rule,
                            const std::string& uri_prefix) {
  const uint32_t database = DatabaseHolding(other.prefix);
  if (!config::IsForDatabaseZero(rule) || database == 0) return false;
  const config::AuthRule there{rule.identity, other.allow, KeyInDatabase(database, rule.prefix)};
  return other != there && config::Covers(other, there, uri_prefix);
}

}  // namespace

bool MayAnyClientUse(const config::AccessPolicy& policy, const std::string& prefix,
                     const std::string& uri_prefix) {
  return std::ranges::any_of(policy.rules, [&](const config::AuthRule& rule) {
    if (rule.identity.starts_with(uri_prefix + "admin/")) return false;
    if (std::ranges::count(policy.revoked, rule.identity) > 0) return false;
    const std::string& key = rule.prefix.starts_with(prefix) ? rule.prefix : prefix;
    return !config::RightsOfPattern(policy.rules, rule.identity, key, uri_prefix).allowed.empty();
  });
}

Result<std::vector<config::Permission>> ParseRights(std::string_view text) {
  if (text == "none") return std::vector<config::Permission>();
  const std::vector<std::string> words = absl::StrSplit(std::string(text), ',');
  std::set<config::Permission> rights;
  for (const std::string& word : words) {
    const auto right = config::ByName(config::kPermissions, word);
    if (!right) {
      return UsageFailure(fmt::format("{} is no right; write none, or some of read,write,admin",
                                      config::InQuotes(word)));
    }
    rights.insert(*right);
  }
  return std::vector(rights.begin(), rights.end());
}

Result<std::string> ParseIdentityPattern(const std::string& typed, const std::string& uri_prefix) {
  std::string uri = ExpandIdentity(typed, uri_prefix);
  const bool is_short = uri != typed;
  const auto has_role = [&](const auto& role) {
    return typed.starts_with(std::string(role.name) + "/") && typed.size() > role.name.size() + 1;
  };
  const bool is_whole = typed == "*" || typed.find(":/") != std::string::npos;
  if (is_short ? std::ranges::none_of(config::kRoles, has_role) : !is_whole) {
    return UsageFailure(
        fmt::format("{} is no identity; write client/NAME, admin/NAME or a whole URI",
                    config::InQuotes(typed)));
  }
  if (const auto why = config::IdentityPattern(uri).WhyNobody(uri_prefix)) {
    return UsageFailure(fmt::format("{} {}", config::InQuotes(typed), *why));
  }
  return uri;
}

Result<> PolicyEditor::Grant(config::AuthRule rule, bool may_be_unlisted) {
  KVD_ASSIGN_OR_RETURN(rule.identity, ParseUnrevoked(rule.identity));
  if (const auto why = config::WhyMisleading(rule)) return UsageFailure("this rule " + *why);
  if (!may_be_unlisted && CanCheckName(rule)) {
    KVD_RETURN_IF_ERROR(CheckListed(rule.identity));
  }
  Place(rule);
  RemarkOnEarlierRules(rule);
  if (!rule.prefix.empty() && !rule.allow.empty()) ConfineIfByDefault(rule.identity);
  return Ok();
}

std::vector<config::AuthRule>::iterator PolicyEditor::FindCover(const config::AuthRule& rule) {
  return std::ranges::find_if(policy_.rules, [&](const config::AuthRule& other) {
    return config::Covers(other, rule, uri_prefix_);
  });
}

void PolicyEditor::Place(const config::AuthRule& rule) {
  auto place = FindCover(rule);
  if (place != policy_.rules.end() && place->identity == rule.identity &&
      place->prefix == rule.prefix) {
    place = policy_.rules.erase(place);
  }
  // The rule also goes before those that it limits, but passes none that has to stay before it.
  for (auto earlier = place; earlier != policy_.rules.begin();) {
    --earlier;
    if (IsWiderInOtherDatabase(*earlier, rule, uri_prefix_)) {
      place = earlier;
    } else if (DatabaseHolding(earlier->prefix) == 0 &&
               config::ShareClients(rule, *earlier, uri_prefix_) &&
               config::FirstSharedKey(rule, *earlier)) {
      break;
    }
  }
  policy_.rules.insert(place, rule);
}

void PolicyEditor::RemarkOnEarlierRules(const config::AuthRule& rule) {
  for (const config::AuthRule& earlier : policy_.rules) {
    if (earlier == rule) return;
    const bool shares_keys =
        rule.prefix.starts_with(earlier.prefix) || earlier.prefix.starts_with(rule.prefix);
    if (config::ShareClients(rule, earlier, uri_prefix_) && shares_keys &&
        earlier.allow != rule.allow) {
      remarks_.push_back("this rule still comes first: " + config::RuleText(earlier));
    }
  }
}

void PolicyEditor::ConfineIfByDefault(const std::string& uri) {
  const config::AuthRule nothing_else{uri, {}, ""};
  const auto cover = FindCover(nothing_else);
  if (cover == policy_.rules.end() || cover->allow.empty()) return;
  if (*cover != config::DefaultClientRule(uri_prefix_) || cover->identity == uri) {
    remarks_.push_back("for other keys this rule still applies: " + config::RuleText(*cover));
    return;
  }
  Place(nothing_else);
  remarks_.emplace_back(
      "clients without a grant may still read and write all keys; to end that: kvctl access remove "
      "'client/*' --all-keys");
}

bool PolicyEditor::FallsToOpenRule(const std::string& uri) {
  const auto cover = FindCover({uri, {}, ""});
  return cover != policy_.rules.end() && *cover == config::DefaultClientRule(uri_prefix_);
}

Result<> PolicyEditor::Remove(const std::string& identity, const std::string& prefix) {
  const std::string uri = ExpandIdentity(identity, uri_prefix_);
  const auto is_meant = [&](const config::AuthRule& rule) {
    return rule.identity == uri && rule.prefix == prefix;
  };
  const std::vector<config::AuthRule> before = policy_.rules;
  const auto removed = std::ranges::find_if(before, is_meant);
  const bool is_for_all_clients = uri == config::DefaultClientRule(uri_prefix_).identity;
  if (removed == before.end()) {
    // A script that ends the open default rule works whether or not the cluster began with it.
    if (is_for_all_clients && prefix.empty()) return Ok();
    return NotFoundFailure(fmt::format("{} has no rule for {}; see kvctl access show",
                                       config::InQuotes(identity),
                                       prefix.empty() ? "all keys" : config::InQuotes(prefix)));
  }
  std::erase_if(policy_.rules, is_meant);
  const bool was_last_grant =
      !removed->allow.empty() &&
      std::ranges::count(policy_.rules, uri, &config::AuthRule::identity) == 0;
  if (!is_for_all_clients && FallsToOpenRule(uri) && (prefix.empty() || was_last_grant)) {
    const auto place = prefix.empty() ? policy_.rules.begin() + (removed - before.begin())
                                      : FindCover({uri, {}, ""});
    policy_.rules.insert(place, config::AuthRule{uri, {}, ""});
    remarks_.push_back(fmt::format(
        "{} keeps the right none on all keys, because the rule for client/* would give it all keys",
        AbbreviateIdentity(uri, uri_prefix_)));
  }
  if (const auto giver = config::FindGain(before, policy_.rules, *removed, uri_prefix_);
      giver && !removed->allow.empty()) {
    policy_.rules = before;
    return FromReason(
        Reason::kUnsafeChange,
        fmt::format("access not changed: the removal would add rights, because this rule would "
                    "apply instead: {}. To take the rights away, run: {}. If the other rule is to "
                    "apply, repeat the removal after that",
                    config::RuleText(*giver),
                    config::GrantCommand(AbbreviateIdentity(uri, uri_prefix_), {}, prefix)));
  }
  if (const auto cover = FindCover(*removed);
      cover != policy_.rules.end() && !cover->allow.empty()) {
    remarks_.push_back("this rule applies instead: " + config::RuleText(*cover));
  }
  return Ok();
}

Result<> PolicyEditor::Revoke(const std::string& name, bool may_be_unlisted) {
  std::string whole = ExpandIdentity(name, uri_prefix_);
  if (IsRevoked(whole)) return Ok();
  if (!name.starts_with(config::kKeyHashPrefix)) {
    KVD_ASSIGN_OR_RETURN(whole, ParseIdentityPattern(name, uri_prefix_));
    if (!may_be_unlisted) KVD_RETURN_IF_ERROR(CheckListed(whole));
  }
  policy_.revoked.push_back(std::move(whole));
  return Ok();
}

void PolicyEditor::RemarkOnPassword(const std::string& uri) {
  const auto is_meant = [&](const auto& user) { return config::UriOf(user, uri_prefix_) == uri; };
  if (std::ranges::none_of(policy_.users, is_meant)) return;
  remarks_.push_back(
      fmt::format("the Redis password of {0} is still valid; to replace it: kvctl access user {0}",
                  AbbreviateIdentity(uri, uri_prefix_)));
}

bool PolicyEditor::CanCheckName(const config::AuthRule& rule) const {
  return !issued_.empty() && !rule.identity.ends_with('*');
}

std::vector<std::string> PolicyEditor::ListedNames() const {
  std::vector<std::string> listed = issued_;
  for (const auto& rule : policy_.rules)
    listed.push_back(AbbreviateIdentity(rule.identity, uri_prefix_));
  for (const auto& user : policy_.users) listed.push_back(config::UriOf(user, ""));
  return listed;
}

Result<> PolicyEditor::CheckListed(const std::string& uri) const {
  std::vector<std::string> listed = ListedNames();
  const std::string name = AbbreviateIdentity(uri, uri_prefix_);
  if (std::ranges::count(listed, name) > 0) return Ok();
  std::erase_if(listed, [](const std::string& each) { return each.ends_with('*'); });
  return NotFoundFailure(
      fmt::format("access not changed: no rule, user or known certificate names {}; if it is spelt "
                  "right, add --unlisted{}",
                  config::InQuotes(name), config::DidYouMean(name, listed)));
}

Result<> PolicyEditor::Unrevoke(const std::string& name) {
  if (std::erase(policy_.revoked, ExpandIdentity(name, uri_prefix_)) > 0) return Ok();
  return NotFoundFailure(
      fmt::format("the cluster has not revoked {}; see kvctl access show", config::InQuotes(name)));
}

Result<> PolicyEditor::SetUser(const std::string& identity, std::string password_sha256,
                               bool keeps_old) {
  KVD_ASSIGN_OR_RETURN(const std::string uri, ParseUnrevoked(identity));
  const std::string name = AbbreviateIdentity(uri, uri_prefix_);
  const size_t slash = name.find('/');
  const auto role = config::ByName(config::kUserRoles, name.substr(0, slash));
  if (!role) return UsageFailure("a user is client/NAME or admin/NAME");
  const config::RespUser user{name.substr(slash + 1), std::move(password_sha256), *role};
  std::erase_if(policy_.users, [&](const config::RespUser& old) {
    return !keeps_old && old != user && config::UriOf(old, "") == name;
  });
  if (std::ranges::count(policy_.users, user) == 0) policy_.users.push_back(user);
  const auto has_grant = [&](const config::AuthRule& rule) {
    return !config::RightsOfPattern(policy_.rules, uri, rule.prefix, uri_prefix_).allowed.empty();
  };
  if (std::ranges::none_of(policy_.rules, has_grant)) remarks_.push_back(config::HowToGrant(name));
  return Ok();
}

Result<> PolicyEditor::RemoveUser(const std::string& identity) {
  KVD_ASSIGN_OR_RETURN(const std::string uri, ParseIdentityPattern(identity, uri_prefix_));
  const auto is_meant = [&](const auto& user) { return config::UriOf(user, uri_prefix_) == uri; };
  if (std::erase_if(policy_.users, is_meant) > 0) return Ok();
  return NotFoundFailure(
      fmt::format("there is no user {}; see kvctl access show", config::InQuotes(identity)));
}

Result<> PolicyEditor::Import(config::AccessPolicy imported) {
  for (size_t i = 0; i < imported.rules.size(); ++i) {
    const auto why = config::WhyDenialFails(imported.rules, i, uri_prefix_);
    if (!why) continue;
    return FromReason(Reason::kUnsafeChange,
                      fmt::format("access not changed: the rule {} {}",
                                  config::RuleText(imported.rules[i]), *why));
  }
  policy_.users = std::move(imported.users);
  const std::vector<std::string> listed = ListedNames();
  const auto old_rules = std::exchange(policy_.rules, std::move(imported.rules));
  for (config::AuthRule& rule : policy_.rules) std::ranges::sort(rule.allow);
  for (const config::AuthRule& rule : policy_.rules) {
    WarnOfIdleRule(rule, listed);
    if (std::ranges::count(old_rules, rule) == 0) WarnOfOpenDatabase(rule);
  }
  std::set<std::string> added(imported.revoked.begin(), imported.revoked.end());
  for (const std::string& name : policy_.revoked) {
    if (added.erase(name) == 0)
      remarks_.push_back(name + " stays revoked, though the file lacks it");
  }
  policy_.revoked.insert(policy_.revoked.end(), added.begin(), added.end());
  return Ok();
}

void PolicyEditor::Warn(const config::AuthRule& rule, std::string_view why) {
  warnings_.push_back(fmt::format("the rule {} {}", config::RuleText(rule), why));
}

void PolicyEditor::WarnOfIdleRule(const config::AuthRule& rule,
                                  const std::vector<std::string>& listed) {
  if (const auto why = config::WhyMisleading(rule)) Warn(rule, *why);
  if (const auto cover = FindCover(rule); cover != policy_.rules.end() && *cover != rule) {
    Warn(rule, "never decides; move it before " + config::RuleText(*cover));
  }
  if (CanCheckName(rule) &&
      std::ranges::count(listed, AbbreviateIdentity(rule.identity, uri_prefix_)) == 0) {
    Warn(rule, "names no user or known certificate; check its spelling");
  }
}

void PolicyEditor::WarnOfOpenDatabase(config::AuthRule rule) {
  rule.identity = ExpandIdentity(rule.identity, uri_prefix_);
  for (const config::AuthRule& other : policy_.rules) {
    if (other == rule) return;
    if (!IsWiderInOtherDatabase(other, rule, uri_prefix_)) continue;
    const uint32_t database = DatabaseHolding(other.prefix);
    const std::string key = KeyInDatabase(database, rule.prefix);
    const auto rights = config::RightsOfPattern(policy_.rules, rule.identity, key, uri_prefix_);
    if (!config::Exceeds(rights.allowed, rule.allow, key)) continue;
    return Warn(rule,
                fmt::format("does not limit database {}, for which an earlier rule gives "
                            "more; to limit it too, run: {}",
                            database,
                            config::GrantCommand(AbbreviateIdentity(rule.identity, uri_prefix_),
                                                 rule.allow, key)));
  }
}

Result<std::string> PolicyEditor::ParseUnrevoked(const std::string& identity) const {
  KVD_ASSIGN_OR_RETURN(std::string uri, ParseIdentityPattern(identity, uri_prefix_));
  if (!IsRevoked(uri)) return uri;
  return UsageFailure(
      fmt::format("{0} is revoked; take a new name, or let its old credentials work again: kvctl "
                  "access unrevoke {0}",
                  identity));
}

bool PolicyEditor::IsRevoked(const std::string& name) const {
  return std::ranges::count(policy_.revoked, name) > 0;
}

}  // namespace kvd::kvctl
