// How access rules relate to each other, and how they and their changes read in messages.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/access.h"

namespace kvd::config {

// The rules that apply while nobody has written any. The second one is only for clusters that were
// founded without Feature::kGrantsOnly.
[[nodiscard]] AuthRule DefaultAdminRule(std::string_view uri_prefix);
[[nodiscard]] AuthRule DefaultClientRule(std::string_view uri_prefix);

// Whether `rule` matches every request that `other` matches.
[[nodiscard]] bool Covers(const AuthRule& rule, const AuthRule& other, std::string_view uri_prefix);

// Whether `rule` has a prefix that was given without --db. Such a rule grants only in database 0.
[[nodiscard]] bool IsForDatabaseZero(const AuthRule& rule);

struct KeyRights {
  std::span<const Permission> allowed = {};
  std::optional<size_t> rule = std::nullopt;  // The index of the deciding rule, if there is one.
};

// Returns what `rules` allow on the stored key `key`, for the identity whose rules `fits` selects.
// The first rule whose prefix matches decides.
//
// In the Redis databases from 1 on, a rule for database 0 is a limit instead: if its prefix matches
// the key's name, later rules give no more than it does. The exception is a rule that overrides it
// expressly, by naming the database, the same or a longer prefix, and no further identities.
[[nodiscard]] KeyRights RightsOnKey(const std::vector<AuthRule>& rules,
                                    const std::function<bool(const AuthRule&)>& fits,
                                    std::string_view key, std::string_view uri_prefix);

// The command that gives `identity` the `rights` on the stored prefix `prefix`. It has the word
// PREFIX if the prefix is nullopt, and capital words for text that is not safe to paste in a shell.
[[nodiscard]] std::string GrantCommand(std::string_view identity,
                                       const std::vector<Permission>& rights,
                                       std::optional<std::string_view> prefix);

// Tells an admin how to give its first rights to `identity`, such as client/billing.
[[nodiscard]] std::string HowToGrant(const std::string& identity);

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
