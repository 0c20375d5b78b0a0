#include "server/security/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/bytes.h"
#include "common/reserved_keys.h"
#include "config/access_rules.h"
#include "config/identity_pattern.h"

namespace kvd::security {
namespace {

using config::Permission;

constexpr std::array kReadAndWrite = {Permission::kRead, Permission::kWrite};
constexpr std::array kEverything = {Permission::kRead, Permission::kWrite, Permission::kAdmin};

std::span<const Permission> WithoutRules(IdentityRole role, ClientDefault client_default) {
  switch (role) {
    case IdentityRole::kNone:
    case IdentityRole::kNode:
      return {};
    case IdentityRole::kClient:
      if (client_default != ClientDefault::kAllKeys) return {};
      return kReadAndWrite;
    case IdentityRole::kAdmin:
      return kEverything;
  }
  return {};
}

bool Suffices(std::span<const Permission> allowed, std::span<const Permission> needs) {
  if (needs.empty()) return !allowed.empty();
  return std::ranges::all_of(
      needs, [&](Permission need) { return std::ranges::find(allowed, need) != allowed.end(); });
}

bool FitsIdentity(const config::AuthRule& rule, const Identity& who) {
  return config::IdentityPattern(rule.identity).Fits(who.uri, who.role != IdentityRole::kNone);
}

// The prefix of a rule that would match `request`, if there is an obvious one.
std::optional<std::string_view> PrefixToGrant(const AccessRequest& request) {
  if (request.range == nullptr) return request.key;
  if (*request.range != KeyRange::OfPrefix(request.range->start)) return std::nullopt;
  return request.range->start;
}

// Describes the key or range of `request`, to complete a message such as "may not scan".
std::string ObjectOf(const AccessRequest& request) {
  if (request.range == nullptr) return request.key ? " " + Quoted(*request.key) : "";
  const KeyRange& range = *request.range;
  if (range == KeyRange()) return " all keys";
  if (range == KeyRange::OfPrefix(range.start)) return " prefix " + Quoted(range.start);
  return " from " + Quoted(range.start) + (range.end.empty() ? "" : " to " + Quoted(range.end));
}

std::string Needed(const AccessRequest& request) {
  std::vector<std::string_view> names;
  for (const Permission each : request.needs) {
    names.push_back(config::NameOf(config::kPermissions, each));
  }
  return names.empty() ? "any right" : fmt::format("{}", fmt::join(names, " and "));
}

}  // namespace

Rules::Rules(FileAccess file, config::AccessPolicy held, uint32_t revision,
             ClientDefault client_default)
    : file_(std::move(file)),
      policy_(std::move(held)),
      revision_(revision),
      client_default_(client_default) {
  const std::string& prefix = file_.uri_prefix;
  if (!policy_.is_adopted) {
    policy_.rules = file_.auth.rules;
    policy_.users = file_.users;
  }
  if (goes_by_role()) {
    policy_.rules = {config::DefaultAdminRule(prefix)};
    if (client_default == ClientDefault::kAllKeys) {
      policy_.rules.push_back(config::DefaultClientRule(prefix));
    }
  }
  for (config::AuthRule& rule : policy_.rules) std::ranges::sort(rule.allow);
  for (const auto& user : policy_.users) passwords_.insert(IdentityOfUser(user, prefix).password);
  for (const std::string& name : policy_.revoked) Revoke(name);
  for (const std::string& name : file_.auth.revoked) Revoke(name);
}

Rules::Rules(std::vector<config::AuthRule> rules, std::string uri_prefix)
    : Rules(FileAccess{.auth = {std::move(rules)}, .uri_prefix = std::move(uri_prefix)}) {}

void Rules::Revoke(const std::string& name) {
  KeyHash key{};
  if (!name.starts_with(config::kKeyHashPrefix) ||
      name.size() != config::kKeyHashPrefix.size() + 2 * key.size()) {
    revoked_uris_.insert(name);
    return;
  }
  const char* digits = name.data() + config::kKeyHashPrefix.size();
  for (uint8_t& byte : key) {
    std::from_chars(digits, digits + 2, byte, 16);
    digits += 2;
  }
  revoked_keys_.insert(key);
}

bool Rules::IsProofRevoked(const Identity& who) const {
  if (who.password == 0) return revoked_keys_.contains(who.key);
  return policy_.is_adopted && !passwords_.contains(who.password);
}

// The emergency admin needs a certificate, and gets no rights on keys.
bool Rules::IsEmergency(const Identity& who, const AccessRequest& request) const {
  const config::AuthSettings& auth = file_.auth;
  return !auth.emergency_admin.empty() && who.uri == auth.emergency_admin && who.password == 0 &&
         Suffices(kNeedsAdmin, request.needs) && std::ranges::count(auth.revoked, who.uri) == 0;
}

Rights Rules::RightsFor(const Identity& who, const AccessRequest& request) const {
  if (IsProofRevoked(who)) return {.allowed = {}, .is_revoked = true};
  if (IsEmergency(who, request)) return {kNeedsAdmin};
  if (revoked_uris_.contains(who.uri)) return {.allowed = {}, .is_revoked = true};
  if (goes_by_role()) return {WithoutRules(who.role, client_default_)};
  if (request.needs.empty()) {
    // Any permission on any prefix allows this, and only a rule without a prefix denies it.
    for (size_t i = 0; i < policy_.rules.size(); ++i) {
      const config::AuthRule& rule = policy_.rules[i];
      const bool decides = !rule.allow.empty() || rule.prefix.empty();
      if (decides && FitsIdentity(rule, who)) return {rule.allow, i};
    }
    return {};
  }
  if (request.range != nullptr) return RightsOnRange(who, request);
  return RightsOnKey(who, request.key.value_or(""));
}

Rights Rules::RightsOnKey(const Identity& who, std::string_view key) const {
  const auto fits = [&](const config::AuthRule& rule) { return FitsIdentity(rule, who); };
  const config::KeyRights rights = config::RightsOnKey(policy_.rules, fits, key, file_.uri_prefix);
  return {rights.allowed, rights.rule};
}

Rights Rules::RightsOnRange(const Identity& who, const AccessRequest& request) const {
  const KeyRange& range = *request.range;
  const uint32_t database = DatabaseHolding(range.start);
  const bool is_in_other_database =
      database != 0 && KeyRange::OfPrefix(DatabasePrefix(database)).Covers(range);
  bool has_limit = false;
  Rights denial;
  for (size_t i = 0; i < policy_.rules.size(); ++i) {
    const config::AuthRule& rule = policy_.rules[i];
    if (!FitsIdentity(rule, who)) continue;
    if (config::IsForDatabaseZero(rule)) {
      has_limit = true;
      if (is_in_other_database) continue;
    }
    const KeyRange ruled = KeyRange::OfPrefix(rule.prefix);
    if (ruled.Covers(range)) {
      const Rights rights{rule.allow, i};
      if (!Suffices(rights.allowed, request.needs)) return denial.is_split ? denial : rights;
      return has_limit ? DenialInOtherDatabases(who, request).value_or(rights) : rights;
    }
    if (!ruled.Overlaps(range)) continue;
    denial = {.allowed = {}, .rule = i, .is_split = true};
    if (!Suffices(rule.allow, request.needs)) break;
  }
  return denial;
}

// Looks for a key of the range in the databases from 1 on for which `who` lacks a right. Rights
// change only where a database or the prefix of a rule begins or ends, so only those keys count.
std::optional<Rights> Rules::DenialInOtherDatabases(const Identity& who,
                                                    const AccessRequest& request) const {
  const KeyRange& range = *request.range;
  if (!range.Overlaps(KeyRange::OfPrefix(kReservedPrefix))) return std::nullopt;
  for (uint32_t database = 1; database < kMaxDatabases; ++database) {
    const KeyRange part = range.Intersect(KeyRange::OfPrefix(DatabasePrefix(database)));
    if (part.empty()) continue;
    std::vector<std::string> keys = {part.start};
    for (const config::AuthRule& rule : policy_.rules) {
      if (!FitsIdentity(rule, who)) continue;
      if (!config::IsForDatabaseZero(rule)) {
        keys.insert(keys.end(), {rule.prefix, KeyRange::OfPrefix(rule.prefix).end});
      } else if (!Suffices(rule.allow, request.needs)) {
        keys.push_back(KeyInDatabase(database, rule.prefix));
      }
    }
    for (const std::string& key : keys) {
      if (!part.Contains(key)) continue;
      Rights rights = RightsOnKey(who, key);
      if (Suffices(rights.allowed, request.needs)) continue;
      rights.is_split = key != range.start;
      return rights;
    }
  }
  return std::nullopt;
}

// An earlier rule that hides a rule's prefix also hides all keys that begin with it.
bool Rules::MayWriteAnyKey(const Identity& who) const {
  if (goes_by_role()) return Suffices(WithoutRules(who.role, client_default_), kNeedsWrite);
  return std::ranges::any_of(policy_.rules, [&](const config::AuthRule& rule) {
    return FitsIdentity(rule, who) &&
           Suffices(RightsFor(who, {"put", kNeedsWrite, rule.prefix}).allowed, kNeedsWrite);
  });
}

std::optional<Refusal> Rules::WhyUnknown() const {
  if (client_default_ != ClientDefault::kUnknown) return std::nullopt;
  return Refusal{.reason = Reason::kNodeJoining,
                 .message =
                     "the node does not know the access rules of its cluster yet, because "
                     "it has not founded or joined one; try again"};
}

// Returns the end of a denial's message. Without mutual TLS there are no grants to advise.
std::string Rules::AdviceFor(const Identity& who, const AccessRequest& request,
                             const Rights& rights) const {
  if (rights.is_split) return "; a rule applies to only a part of the range: scan a narrower one";
  if (revision_ == 0 || who.role == IdentityRole::kNode ||
      std::ranges::count(request.needs, Permission::kAdmin) > 0) {
    return "";
  }
  if (!policy_.is_adopted && !file_.auth.rules.empty()) {
    return "; an admin can allow it by a rule in auth.rules of the cluster file";
  }
  // A grant replaces the rights on its prefix, so it has to repeat those that the client has.
  std::set<Permission> wanted(request.needs.begin(), request.needs.end());
  wanted.insert(rights.allowed.begin(), rights.allowed.end());
  const std::optional<std::string_view> prefix = PrefixToGrant(request);
  if (prefix != "") wanted.erase(Permission::kAdmin);
  if (wanted.empty()) wanted.insert(Permission::kRead);
  std::string_view identity = who.uri;
  if (who.role != IdentityRole::kNone) identity.remove_prefix(file_.uri_prefix.size());
  const bool needs_adoption = !policy_.is_adopted && !file_.users.empty();
  return std::string("; an admin can allow it with: ") +
         (needs_adoption ? "kvctl access adopt; " : "") +
         config::GrantCommand(identity, {wanted.begin(), wanted.end()}, prefix);
}

std::optional<Refusal> Rules::WhyNot(const Identity& who, const AccessRequest& request) const {
  const Rights rights = RightsFor(who, request);
  if (Suffices(rights.allowed, request.needs)) return std::nullopt;
  const std::string needs = Needed(request);
  if (rights.is_revoked) {
    return Refusal{
        .reason = Reason::kPermissionDenied,
        .message = fmt::format(
            "permission denied: the credentials of {} are revoked; ask an admin for new ones",
            Describe(who)),
        .metadata = {{"identity", who.uri}, {"needs", needs}}};
  }
  if (who.role == IdentityRole::kNone && !rights.rule) {
    return Refusal{
        .reason = Reason::kUnauthenticated,
        .message = fmt::format("not authenticated: the certificate names nobody of this cluster: "
                               "among its subject alternative names must be URI:{}client/NAME",
                               file_.uri_prefix),
        .metadata = {{"identity", who.uri}, {"needs", needs}}};
  }
  // A denial would be final, and the client would not try the nodes that know its grants.
  if (goes_by_role() && who.role == IdentityRole::kClient) {
    if (auto unknown = WhyUnknown()) return unknown;
  }
  return Refusal{.reason = Reason::kPermissionDenied,
                 .message = fmt::format("permission denied: {} may not {}{} (needs {}){}",
                                        Describe(who), request.what, ObjectOf(request), needs,
                                        AdviceFor(who, request, rights)),
                 .metadata = {{"identity", who.uri}, {"needs", needs}}};
}

std::string Rules::Name(const Rights& rights) const {
  if (rights.is_revoked) return "revoked";
  if (rights.rule && policy_.is_adopted) return fmt::format("access rule {}", *rights.rule + 1);
  if (rights.rule) return fmt::format("auth.rules[{}]", *rights.rule);
  if (goes_by_role()) return "there are no rules";
  return rights.allowed.empty() ? "no rule fits" : "auth.emergency_admin";
}

}  // namespace kvd::security
