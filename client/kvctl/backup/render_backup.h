// What the commands for backups print.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/backup/create.h"
#include "client/backup/folder.h"
#include "client/backup/prune.h"
#include "client/backup/restore_plan.h"
#include "client/backup/verify.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

// Converts an error of the backup library to a kvctl failure. See client/backup/folder.h for codes.
[[nodiscard]] Failure BackupFailure(const Status& status);
[[nodiscard]] Failure FaultFailure(const backup::Fault& fault);
[[nodiscard]] Failure MisfitFailure(const backup::Misfit& misfit);

[[nodiscard]] std::string BackupJson(const backup::Backup& backup);
[[nodiscard]] Table BackupTable(const std::vector<backup::Backup>& backups);

// The metrics of a finished backup, in the text format of Prometheus.
[[nodiscard]] std::string BackupMetrics(const backup::Manifest& manifest);

[[nodiscard]] std::string RenderCreated(const backup::Created& created, bool json);
[[nodiscard]] std::string RenderVerified(const backup::Verified& verified, bool json);
[[nodiscard]] std::string RenderPruned(const backup::Pruned& pruned, bool json);
[[nodiscard]] std::string RenderPin(const std::string& name, bool pinned, bool json);

// What `restore --plan` prints. `target` is a sentence that says whether the backup fits into the
// target cluster, or why that could not be checked.
struct RestorePlanView {
  const backup::Backup& source;
  const backup::RestorePlan& plan;
  Index first_index = 0;
  bool target_checked = false;
  std::string target{};
};
[[nodiscard]] std::string RenderRestorePlan(const RestorePlanView& view, bool json);

struct RestoreTotals {
  std::string name{};
  uint64_t restored = 0;
  uint64_t existing = 0;
  uint64_t expired = 0;
  bool versions_may_repeat = false;
  uint64_t equal = 0;  // Not written, because a comparison has found them in the cluster.
  uint64_t deleted = 0;
};
[[nodiscard]] std::string RenderRestored(const RestoreTotals& totals, bool json);

}  // namespace kvd::kvctl
