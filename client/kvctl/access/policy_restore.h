// Decides which access policy a cluster gets from a backup, or from the export of another cluster.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "client/admin.h"
#include "config/access.h"

namespace kvd::kvctl {

struct SavedPolicy {
  config::AccessPolicy policy{};
  std::string uri_prefix{};  // Of the backup's cluster. Its identities get that of the live one.
};

// Whether the policy has a rule that a cluster does not get by default.
[[nodiscard]] bool HasOwnRules(const config::AccessPolicy& policy, std::string_view uri_prefix);

// Whether one rule admits every client to all keys that begin with `prefix`.
[[nodiscard]] bool IsOpenToClients(const config::AccessPolicy& policy, std::string_view uri_prefix,
                                   const std::string& prefix);

// If `policy` names one cluster, as kvd://NAME/, and that is not the cluster of `uri_prefix`, gives
// its identities `uri_prefix` instead. Returns the prefix that was replaced, or an empty string.
std::string TranslateIdentities(config::AccessPolicy& policy, const std::string& uri_prefix);

// Returns the live policy, with the saved revocations added.
[[nodiscard]] config::AccessPolicy WithSavedRevocations(const SavedPolicy& saved,
                                                        const client::NodeAccess& live);

// Returns the saved rules and users. If those came from a cluster file, the live ones stay if their
// rules are the same, or if the saved rules are only the default that admits every client.
// The revocations of both hold, a user that exists keeps its passwords, and `caller` keeps the rule
// that makes it an admin. `caller` is a URI, or empty if it is not known.
[[nodiscard]] config::AccessPolicy RestoredPolicy(const SavedPolicy& saved,
                                                  const client::NodeAccess& live,
                                                  const std::string& caller);

}  // namespace kvd::kvctl
