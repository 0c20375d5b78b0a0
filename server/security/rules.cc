#include "server/security/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/bytes.h"
#include "config/access_rules.h"
#include "config/identity_pattern.h"

namespace kvd::security {
namespace {

using config::Permission;

constexpr std::array kReadAndWrite = {Permission::kRead, Permission::kWrite};
constexpr std::array kEverything = {Permission::kRead, Permission::kWrite, Permission::kAdmin};

std::span<const Permission> WithoutRules(IdentityRole role) {
  switch (role) {
    case IdentityRole::kNone:
    case IdentityRole::kNode:
      return {};
    case IdentityRole::kClient:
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

// Whether `rule` decides `request`. A request without `needs`, such as reading the cluster's
// status, is allowed by any permission on any prefix, and denied only by a rule without a prefix.
bool Decides(const config::AuthRule& rule, const AccessRequest& request) {
  if (request.needs.empty()) return !rule.allow.empty() || rule.prefix.empty();
  if (request.range != nullptr) return KeyRange::OfPrefix(rule.prefix).Covers(*request.range);
  return request.key ? request.key->starts_with(rule.prefix) : rule.prefix.empty();
}

// Whether `rule` covers some keys of the requested range, but not all.
bool Splits(const config::AuthRule& rule, const AccessRequest& request) {
  if (request.range == nullptr) return false;
  const KeyRange ruled = KeyRange::OfPrefix(rule.prefix);
  return ruled.Overlaps(*request.range) && !ruled.Covers(*request.range);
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

Rules::Rules(FileAccess file, config::AccessPolicy held, uint32_t revision)
    : file_(std::move(file)), policy_(std::move(held)), revision_(revision) {
  const std::string& prefix = file_.uri_prefix;
  if (!policy_.is_adopted) {
    policy_.rules = file_.auth.rules;
    policy_.users = file_.users;
  }
  if (goes_by_role()) {
    policy_.rules = {config::DefaultAdminRule(prefix), config::DefaultClientRule(prefix)};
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
  if (goes_by_role()) return {WithoutRules(who.role)};
  for (size_t i = 0; i < policy_.rules.size(); ++i) {
    const config::AuthRule& rule = policy_.rules[i];
    const bool of_cluster = who.role != IdentityRole::kNone;
    if (!config::IdentityPattern(rule.identity).Fits(who.uri, of_cluster)) continue;
    if (Decides(rule, request)) return {rule.allow, i};
    if (Splits(rule, request)) return {{}, i};
  }
  return {};
}

// An earlier rule that hides a rule's prefix also hides all keys that begin with it.
bool Rules::MayWriteAnyKey(const Identity& who) const {
  if (goes_by_role()) return Suffices(WithoutRules(who.role), kNeedsWrite);
  return std::ranges::any_of(policy_.rules, [&](const config::AuthRule& rule) {
    return config::IdentityPattern(rule.identity).Fits(who.uri, who.role != IdentityRole::kNone) &&
           Suffices(RightsFor(who, {"put", kNeedsWrite, rule.prefix}).allowed, kNeedsWrite);
  });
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
  const bool is_split = rights.rule && Splits(policy_.rules[*rights.rule], request);
  const std::string_view advice =
      is_split ? "; a rule applies to only a part of the range: scan a narrower one" : "";
  return Refusal{
      .reason = Reason::kPermissionDenied,
      .message = fmt::format("permission denied: {} may not {}{} (needs {}){}", Describe(who),
                             request.what, ObjectOf(request), needs, advice),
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
