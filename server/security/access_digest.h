// Digests by which nodes compare who may do what. They cover the parsed settings, so comments and
// formatting do not count. Nodes of different releases compare them: never change the encoding.
//
// The digest of users depends on their passwords. It must stay among the nodes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "config/cluster_file.h"
#include "server/security/rules.h"

namespace kvd::security {

// The order of rules counts, and that of a rule's rights does not. Never 0. Unless `mode` is mutual
// TLS, everybody may do everything, which differs from all rules, and `uri_prefix` does not count.
[[nodiscard]] uint64_t DigestOfRules(config::TlsMode mode, std::string_view uri_prefix,
                                     const std::vector<config::AuthRule>& rules);

// Of the rules in effect, and the file's auth.revoked and auth.emergency_admin. Never 0.
[[nodiscard]] uint64_t DigestOfRules(config::TlsMode mode, const Rules& rules);

// The order of users does not count. Never 0.
[[nodiscard]] uint64_t DigestOfUsers(const std::vector<config::RespUser>& users);

// Whether the file has rules or users that differ from those in effect.
[[nodiscard]] bool IgnoresFile(const Rules& rules);

}  // namespace kvd::security
