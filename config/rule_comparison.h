// Compares what access rules give, to find a change or a mistake that leaves a client more rights
// than its admin meant. Unlike a node, it judges patterns of identities, and not single clients.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/access.h"
#include "config/access_rules.h"
#include "config/choices.h"

namespace kvd::config {

// Whether an identity can match both rules.
[[nodiscard]] bool ShareClients(const AuthRule& a, const AuthRule& b, std::string_view uri_prefix);

// The first stored key that both rules apply to, if there is any.
[[nodiscard]] std::optional<std::string> FirstSharedKey(const AuthRule& a, const AuthRule& b);

// The rights on `key` of the identities of the pattern `uri` that no narrower pattern matches.
[[nodiscard]] KeyRights RightsOfPattern(const std::vector<AuthRule>& rules, std::string_view uri,
                                        std::string_view key, std::string_view uri_prefix);

// Whether `rights` has a right on `key` that `others` lacks. `admin` counts only without a key.
[[nodiscard]] bool Exceeds(std::span<const Permission> rights, std::span<const Permission> others,
                           std::string_view key);

// Returns a rule of `after` by which a client of `changed` has a right that `before` does not give
// it. REQUIRES: the lists differ only in `changed`, which is a rule of `before`.
[[nodiscard]] std::optional<AuthRule> FindGain(const std::vector<AuthRule>& before,
                                               const std::vector<AuthRule>& after,
                                               const AuthRule& changed,
                                               std::string_view uri_prefix);

// Checks whether `rules[index]` is written to withhold a right, but fails to: it has a pattern for
// a prefix, a short name for an identity, or comes too late, so that another rule gives that right.
// Returns the fault and its fix, as the rest of a sentence about the rule.
[[nodiscard]] std::optional<std::string> WhyDenialFails(const std::vector<AuthRule>& rules,
                                                        size_t index, std::string_view uri_prefix);

}  // namespace kvd::config
