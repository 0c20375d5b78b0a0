#include "client/kvctl/access/policy_editor.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "absl/strings/str_split.h"
#include "common/reserved_keys.h"
#include "config/access_rules.h"
#include "config/identity_pattern.h"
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

bool ShareClients(const config::AuthRule& a, const config::AuthRule& b,
                  const std::string& uri_prefix) {
  const config::IdentityPattern first(a.identity);
  const config::IdentityPattern second(b.identity);
  return first.Covers(second, uri_prefix) || second.Covers(first, uri_prefix);
}

}  // namespace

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
  const auto cover = FindCover(rule);
  if (cover != policy_.rules.end() && cover->identity == rule.identity &&
      cover->prefix == rule.prefix) {
    *cover = rule;
  } else {
    policy_.rules.insert(cover, rule);
  }
}

void PolicyEditor::RemarkOnEarlierRules(const config::AuthRule& rule) {
  for (const config::AuthRule& earlier : policy_.rules) {
    if (earlier == rule) return;
    const bool shares_keys =
        rule.prefix.starts_with(earlier.prefix) || earlier.prefix.starts_with(rule.prefix);
    if (ShareClients(rule, earlier, uri_prefix_) && shares_keys && earlier.allow != rule.allow) {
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

Result<> PolicyEditor::Remove(const std::string& identity, const std::string& prefix) {
  const config::AuthRule removed{ExpandIdentity(identity, uri_prefix_), {}, prefix};
  const auto is_meant = [&](const config::AuthRule& rule) {
    return rule.identity == removed.identity && rule.prefix == prefix;
  };
  if (std::erase_if(policy_.rules, is_meant) == 0) {
    return NotFoundFailure(fmt::format("{} has no rule for {}; see kvctl access show",
                                       config::InQuotes(identity),
                                       prefix.empty() ? "all keys" : config::InQuotes(prefix)));
  }
  if (const auto cover = FindCover(removed);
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
  return Ok();
}

Result<> PolicyEditor::RemoveUser(const std::string& identity) {
  KVD_ASSIGN_OR_RETURN(const std::string uri, ParseIdentityPattern(identity, uri_prefix_));
  const auto is_meant = [&](const auto& user) { return config::UriOf(user, uri_prefix_) == uri; };
  if (std::erase_if(policy_.users, is_meant) > 0) return Ok();
  return NotFoundFailure(
      fmt::format("there is no user {}; see kvctl access show", config::InQuotes(identity)));
}

void PolicyEditor::Import(config::AccessPolicy imported) {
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
  if (!CoversOnlyDatabaseZero(rule.prefix)) return;
  rule.identity = ExpandIdentity(rule.identity, uri_prefix_);
  for (uint32_t database = 1; database < kMaxDatabases; ++database) {
    if (!IsOpenIn(database, rule)) continue;
    return Warn(rule, fmt::format("covers only database 0 of the Redis port; if you use others, "
                                  "grant it for each too, as with --db {}",
                                  database));
  }
}

bool PolicyEditor::IsOpenIn(uint32_t database, const config::AuthRule& rule) const {
  const config::AuthRule there{rule.identity, {}, KeyInDatabase(database, rule.prefix)};
  const auto is_withheld = [&](config::Permission right) {
    return right != config::Permission::kAdmin && std::ranges::count(rule.allow, right) == 0;
  };
  bool is_earlier = true;
  for (const config::AuthRule& other : policy_.rules) {
    if (other == rule) is_earlier = false;
    if (!there.prefix.starts_with(other.prefix) || !ShareClients(rule, other, uri_prefix_))
      continue;
    const bool is_exempt = is_earlier && other.prefix.empty();  // In database 0, too.
    if (!is_exempt && std::ranges::any_of(other.allow, is_withheld)) return true;
    if (config::Covers(other, there, uri_prefix_)) return false;
  }
  return false;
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
