#include "server/security/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/bytes.h"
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

Rules::Rules(std::vector<config::AuthRule> rules, std::string uri_prefix)
    : rules_(std::move(rules)), uri_prefix_(std::move(uri_prefix)) {}

Rights Rules::RightsFor(const Identity& who, const AccessRequest& request) const {
  if (rules_.empty()) return {WithoutRules(who.role)};
  for (size_t i = 0; i < rules_.size(); ++i) {
    const config::AuthRule& rule = rules_[i];
    const bool of_cluster = who.role != IdentityRole::kNone;
    if (!config::IdentityPattern(rule.identity).Fits(who.uri, of_cluster)) continue;
    if (Decides(rule, request)) return {rule.allow, i};
    if (Splits(rule, request)) return {{}, i};
  }
  return {};
}

std::optional<Refusal> Rules::WhyNot(const Identity& who, const AccessRequest& request) const {
  const Rights rights = RightsFor(who, request);
  if (Suffices(rights.allowed, request.needs)) return std::nullopt;
  const std::string needs = Needed(request);
  if (who.role == IdentityRole::kNone && !rights.rule) {
    return Refusal{
        .reason = Reason::kUnauthenticated,
        .message = fmt::format("not authenticated: the certificate names nobody of this cluster: "
                               "among its subject alternative names must be URI:{}client/NAME",
                               uri_prefix_),
        .metadata = {{"identity", who.uri}, {"needs", needs}}};
  }
  const bool is_split = rights.rule && Splits(rules_[*rights.rule], request);
  const std::string_view advice =
      is_split ? "; a rule applies to only a part of the range: scan a narrower one" : "";
  return Refusal{
      .reason = Reason::kPermissionDenied,
      .message = fmt::format("permission denied: {} may not {}{} (needs {}){}", Describe(who),
                             request.what, ObjectOf(request), needs, advice),
      .metadata = {{"identity", who.uri}, {"needs", needs}}};
}

std::string Rules::Name(const Rights& rights) const {
  if (rights.rule) return fmt::format("auth.rules[{}]", *rights.rule);
  return rules_.empty() ? "there are no rules" : "no rule fits";
}

}  // namespace kvd::security
