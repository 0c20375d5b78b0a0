#include "server/security/policy_change.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <string_view>
#include <vector>

#include "config/access_rules.h"
#include "config/identity_pattern.h"
#include "config/units.h"

namespace kvd::security {
namespace {

Refusal NotChanged(Reason reason, std::string_view why) {
  return {.reason = reason, .message = fmt::format("access not changed: {}", why)};
}

Refusal WithoutEffect(const std::string& name, std::string_view why) {
  Refusal refusal =
      NotChanged(Reason::kBadRequest, fmt::format("{} {}", config::InQuotes(name), why));
  refusal.metadata["field"] = "policy";
  return refusal;
}

std::optional<std::string> WhyNotRevocable(const std::string& name, const FileAccess& file) {
  if (IdentityOf({name}, file.uri_prefix).role == IdentityRole::kNode) {
    return "is a node; a stolen key of a node needs a new authority, see SECURITY.md";
  }
  if (name == file.auth.emergency_admin) {
    return "is the auth.emergency_admin of the cluster file; remove it there first";
  }
  return config::IdentityPattern(name).WhyNobody(file.uri_prefix);
}

// Old entries pass, so that a file with an idle rule can be adopted.
std::optional<Refusal> RefuseNewEntries(const Rules& before, const config::AccessPolicy& after) {
  std::set<std::string_view> known;
  for (const config::AuthRule& rule : before.policy().rules) known.insert(rule.identity);
  for (const config::AuthRule& rule : after.rules) {
    if (known.contains(rule.identity)) continue;
    const auto why = config::IdentityPattern(rule.identity).WhyNobody(before.file().uri_prefix);
    if (why) return WithoutEffect(rule.identity, *why);
  }
  const std::set<std::string_view> revoked(before.policy().revoked.begin(),
                                           before.policy().revoked.end());
  for (const std::string& name : after.revoked) {
    if (revoked.contains(name)) continue;
    if (const auto why = WhyNotRevocable(name, before.file())) return WithoutEffect(name, *why);
  }
  return std::nullopt;
}

}  // namespace

std::optional<Refusal> RefuseChange(const Rules& before, const Rules& after,
                                    const Identity& caller) {
  if (before.policy().is_adopted && !after.policy().is_adopted) {
    return NotChanged(Reason::kUnsafeChange,
                      "the cluster holds the rules, and cannot give them back to the files");
  }
  if (auto refusal = RefuseNewEntries(before, after.policy())) return refusal;
  if (!after.WhyNot(caller, {"", kNeedsAdmin})) return std::nullopt;
  return NotChanged(Reason::kUnsafeChange,
                    fmt::format("you, {}, would lose the right admin; make this change with the "
                                "certificate of another admin",
                                Describe(caller)));
}

std::string SummarizeChange(const Rules& before, const Rules& after) {
  constexpr size_t kMostNamed = 20;
  std::vector<std::string> changes = config::DescribeChanges(before.policy(), after.policy());
  if (const size_t count = changes.size(); count > kMostNamed) {
    changes.resize(kMostNamed);
    changes.push_back(fmt::format("and {} more", count - kMostNamed));
  }
  return changes.empty() ? "no change" : fmt::format("{}", fmt::join(changes, "; "));
}

}  // namespace kvd::security
