// The access policy in a backup: how it gets there, and what a restore does about it.
//
// Threading: confined to the main thread. All functions need a connected session.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/answers.h"
#include "client/backup/format.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "config/access.h"

namespace kvd::kvctl {

// Returns nullopt if the cluster holds no policy. One that cannot be read does not stop a backup.
[[nodiscard]] std::optional<backup::AccessRecord> AccessForBackup(
    Session& session, const client::ClusterStatus& cluster);

// Warns if `target` may let clients at the keys that the backup's cluster kept out.
void WarnIfAccessIsNotRestored(Session& session, const backup::Manifest& manifest,
                               const client::ClusterStatus& target);

struct AccessRestore {
  config::AccessPolicy policy{};
  uint32_t if_revision = 0;
  std::vector<std::string> changes{};
};

// Changes nothing. Fails unless the backup holds a policy, and the caller is an admin.
Result<AccessRestore> PlanAccessRestore(Session& session, const backup::Manifest& manifest);

// Succeeds once all nodes enforce the policy.
Result<> RestoreAccess(Session& session, const AccessRestore& restore);

}  // namespace kvd::kvctl
