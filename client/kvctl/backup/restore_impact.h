// What a restore will change, and whether it needs the user's consent.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>

#include "client/answers.h"
#include "client/kvctl/backup/restore_difference.h"
#include "client/kvctl/backup/restore_request.h"
#include "client/kvctl/backup/restore_source.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class RestoreImpact {
 public:
  RestoreImpact(Session& session, const CommandLine& line, const RestoreRequest& request,
                const RestoreSource& source, const client::ClusterStatus& target)
      : session_(session), line_(line), request_(request), source_(source), target_(target) {}

  // Demands --confirm where all keys are at stake, and checks its name.
  Result<> ConfirmEmptyPrefix();

  // Fails if --from-cluster is given, and does not name the backup's cluster.
  Result<> CheckNamedOrigin() const;

  [[nodiscard]] bool IsOtherCluster() const;

  // Also true if the cluster does not tell.
  [[nodiscard]] bool MayHaveKeys(const std::string& prefix);

  // Whether the backup is of another cluster, and no option says that this is intended.
  [[nodiscard]] bool IsOtherClusterUnnamed() const;

  struct Findings {
    const RestoreDifference* difference = nullptr;  // Null if the keys were not compared.
    size_t access_changes = 0;
    bool has_other_keys = false;  // The target has keys that no run of this restore has written.
  };
  [[nodiscard]] Impact Describe(const Findings& findings);
  [[nodiscard]] Consent ConsentFor(const Impact& impact);

  // False with --no-undo, and if the restore keeps the keys that exist or the cluster is empty.
  [[nodiscard]] bool SavesKeys();

  // Begins the undo record, or else has `recorder` leave a mark. May add a doubt to `impact`.
  void BeginRecord(UndoRecorder& recorder, UnixMillis cluster_time, Impact& impact);

 private:
  [[nodiscard]] NamedCluster Origin() const;

  Session& session_;
  const CommandLine& line_;
  const RestoreRequest& request_;
  const RestoreSource& source_;
  const client::ClusterStatus& target_;
};

}  // namespace kvd::kvctl
