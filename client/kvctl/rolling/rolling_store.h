// The two keys of a rolling restart: the lock that refuses a second run, and the progress.
//
// Both are below the reserved prefix, which no Redis client and no prefix of an application covers.
// Their names contain the cluster's id, so they mean nothing where a restore or a copy takes them.
// Both expire, and a finished run deletes them.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "client/client.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/rolling/rolling_progress.h"
#include "client/lock.h"
#include "common/uuid.h"

namespace kvd::kvctl {

// Until Lock() has succeeded, this stores nothing and finds nothing, which is what --no-lock needs.
// The times in a RollingProgress are those of client::TimeSinceBoot().
class RollingStore {
 public:
  // REQUIRES: the session is connected, and outlives this object.
  RollingStore(Session& session, const Uuid& cluster_id);

  // Takes the lock, which is held until this object is destroyed. Does not wait for another run.
  Result<> Lock();

  // Fails if the lock was lost.
  Result<> CheckLock() const;

  [[nodiscard]] bool keeps_progress() const { return lock_.has_value(); }

  // Returns the progress of an unfinished run, if there is any that this release can read.
  client::Result<std::optional<RollingProgress>> Load(Duration timeout) const;

  // Stores `progress`, or deletes it if it is null. Returns false if the lock was lost, and nothing
  // was written. It is safe to repeat the call after an error.
  client::Result<bool> Save(const RollingProgress* progress, Duration timeout) const;

  [[nodiscard]] static Failure LockLost();

 private:
  Session& session_;
  const std::string lock_key_;
  const std::string progress_key_;
  std::optional<client::Lock> lock_;
};

}  // namespace kvd::kvctl
