// Decides which access policy a cluster gets from a backup.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>

#include "client/admin.h"
#include "config/access.h"

namespace kvd::kvctl {

struct SavedPolicy {
  config::AccessPolicy policy{};
  std::string uri_prefix{};  // Of the backup's cluster. Its identities get that of the live one.
};

// Returns the saved rules and users, or the live ones if the saved ones came from a cluster file.
// The revocations of both hold, a user that exists keeps its passwords, and `caller` keeps the rule
// that makes it an admin. `caller` is a URI, or empty if it is not known.
[[nodiscard]] config::AccessPolicy RestoredPolicy(const SavedPolicy& saved,
                                                  const client::NodeAccess& live,
                                                  const std::string& caller);

}  // namespace kvd::kvctl
