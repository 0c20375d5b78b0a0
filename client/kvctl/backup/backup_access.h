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
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "config/access.h"

namespace kvd::kvctl {

// Returns nullopt if the cluster has no policy beyond the default rules. One that cannot be read
// does not stop a backup.
[[nodiscard]] std::optional<backup::AccessRecord> AccessForBackup(
    Session& session, const client::ClusterStatus& cluster);

struct AccessRestore {
  config::AccessPolicy policy{};
  uint32_t if_revision = 0;
  std::vector<std::string> changes{};

  // Set if the target may admit clients that the backup's cluster kept out. It is a doubt, unless
  // the target's own rules decide about those clients.
  std::optional<Surprise> surprise{};
};

struct AccessTarget {
  const client::ClusterStatus& status;
  std::string prefix{};  // Of the keys that the restore writes.
  bool has_keys = false;
};

// Plans what a restore without options does about the policy, and changes nothing. A target without
// keys and without rules of its own gets the whole policy. Any other gets only the revocations,
// except for the backup's own cluster, whose policy is newer than the backup's.
Result<AccessRestore> PlanAccessRestore(Session& session, const backup::Manifest& manifest,
                                        const AccessTarget& target);

// Plans --access, which replaces the rules of any target, and changes nothing. Fails unless the
// backup holds a policy, and the caller is an admin.
Result<AccessRestore> PlanAccessReplacement(Session& session, const backup::Manifest& manifest);

// Succeeds once all nodes enforce the policy.
Result<> RestoreAccess(Session& session, const AccessRestore& restore);

}  // namespace kvd::kvctl
