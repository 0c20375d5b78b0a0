#include "config/rule_comparison.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>

#include "common/reserved_keys.h"
#include "config/identity_pattern.h"

namespace kvd::config {

bool ShareClients(const AuthRule& a, const AuthRule& b, std::string_view uri_prefix) {
  const IdentityPattern first(a.identity);
  const IdentityPattern second(b.identity);
  return first.Covers(second, uri_prefix) || second.Covers(first, uri_prefix);
}

std::optional<std::string> FirstSharedKey(const AuthRule& a, const AuthRule& b) {
  const auto prefix_beside = [](const AuthRule& rule, const AuthRule& other) {
    if (!IsForDatabaseZero(rule)) return rule.prefix;
    return KeyInDatabase(DatabaseHolding(other.prefix), rule.prefix);
  };
  const std::string first = prefix_beside(a, b);
  const std::string second = prefix_beside(b, a);
  if (first.starts_with(second)) return first;
  if (second.starts_with(first)) return second;
  return std::nullopt;
}

KeyRights RightsOfPattern(const std::vector<AuthRule>& rules, std::string_view uri,
                          std::string_view key, std::string_view uri_prefix) {
  const auto fits = [&](const AuthRule& rule) {
    return IdentityPattern(rule.identity).Covers(IdentityPattern(uri), uri_prefix);
  };
  return RightsOnKey(rules, fits, key, uri_prefix);
}

bool Exceeds(std::span<const Permission> rights, std::span<const Permission> others,
             std::string_view key) {
  return std::ranges::any_of(rights, [&](Permission right) {
    return (key.empty() || right != Permission::kAdmin) && std::ranges::count(others, right) == 0;
  });
}

// A right that is gained comes from another rule, on the first key that both rules apply to. A rule
// for all keys has such a key in each database.
std::optional<AuthRule> FindGain(const std::vector<AuthRule>& before,
                                 const std::vector<AuthRule>& after, const AuthRule& changed,
                                 std::string_view uri_prefix) {
  for (const AuthRule& other : after) {
    const auto shared = FirstSharedKey(changed, other);
    if (!shared || !ShareClients(changed, other, uri_prefix)) continue;
    const bool is_wider =
        IdentityPattern(other.identity).Covers(IdentityPattern(changed.identity), uri_prefix);
    const std::string& uri = is_wider ? changed.identity : other.identity;
    const uint32_t databases = other.prefix.empty() && !IsReservedKey(*shared) ? kMaxDatabases : 1;
    for (uint32_t database = 0; database < databases; ++database) {
      const std::string key = DatabasePrefix(database) + *shared;
      const KeyRights rights = RightsOfPattern(after, uri, key, uri_prefix);
      const KeyRights earlier = RightsOfPattern(before, uri, key, uri_prefix);
      if (rights.rule && Exceeds(rights.allowed, earlier.allowed, key)) return after[*rights.rule];
    }
  }
  return std::nullopt;
}

std::optional<std::string> WhyDenialFails(const std::vector<AuthRule>& rules, size_t index,
                                          std::string_view uri_prefix) {
  AuthRule meant = rules[index];
  std::vector<std::string> fixes;
  if (meant.identity != "*" && meant.identity.find(':') == std::string::npos) {
    meant.identity.insert(0, uri_prefix);
    fixes.push_back("write its identity as " + meant.identity);
  }
  if (meant.prefix.ends_with('*')) {
    while (meant.prefix.ends_with('*')) meant.prefix.pop_back();
    fixes.emplace_back("leave out the * of its prefix, which is no pattern");
  }
  size_t place = 0;
  while (place < index && !Covers(rules[place], meant, uri_prefix)) ++place;
  if (place < index) fixes.push_back("move it before the rule " + RuleText(rules[place]));
  if (fixes.empty()) return std::nullopt;

  std::vector<AuthRule> fixed = rules;
  fixed.insert(fixed.begin() + static_cast<std::ptrdiff_t>(place), meant);
  const auto giver = FindGain(fixed, rules, meant, uri_prefix);
  // A rule with a right that the other one lacks is a grant that fails, and that exposes no key.
  if (!giver || Exceeds(meant.allow, giver->allow, meant.prefix)) return std::nullopt;
  return fmt::format(
      "does not restrict its clients, which get {} by another rule; {}. To leave them those "
      "rights, delete it",
      RightsText(giver->allow), fmt::join(fixes, ", and "));
}

}  // namespace kvd::config
