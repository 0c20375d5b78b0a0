// How access rules relate to each other, and how they and their changes read in messages.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/access.h"

namespace kvd::config {

// The rules that allow what a cluster file without rules allows.
[[nodiscard]] AuthRule DefaultAdminRule(std::string_view uri_prefix);
[[nodiscard]] AuthRule DefaultClientRule(std::string_view uri_prefix);

// Whether `rule` matches every request that `other` matches.
[[nodiscard]] bool Covers(const AuthRule& rule, const AuthRule& other, std::string_view uri_prefix);

// Why the prefix of `rule` does not do what it seems to, as the rest of a sentence about the rule.
[[nodiscard]] std::optional<std::string> WhyMisleading(const AuthRule& rule);

[[nodiscard]] std::string UriOf(const RespUser& user, std::string_view uri_prefix);

// "read,write", or "none".
[[nodiscard]] std::string RightsText(const std::vector<Permission>& rights);

// Such as: kvd://demo/client/billing read,write on "billing/"
[[nodiscard]] std::string RuleText(const AuthRule& rule);

// One phrase for each difference, without hashes of passwords. Empty if there is none.
[[nodiscard]] std::vector<std::string> DescribeChanges(const AccessPolicy& before,
                                                       const AccessPolicy& after);

}  // namespace kvd::config
