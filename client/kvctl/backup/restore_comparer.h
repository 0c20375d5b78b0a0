// Scans the keys of the cluster that a restore is about, and compares them with the backup's.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "client/backup/key_index.h"
#include "client/backup/restore_scope.h"
#include "client/kvctl/backup/restore_difference.h"
#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/bulk/scan_deleter.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/transfer/cluster_clock.h"

namespace kvd::kvctl {

class RestoreComparer {
 public:
  RestoreComparer(Session& session, const ClusterClock& clock, backup::RestoreScope scope);

  // Takes records of RestoreScope::Select(). Add all of them before the first Compare().
  void Add(const backup::Record& record);

  // Counts the missing keys, but cannot name them. With a `deleter` it deletes the new keys, and
  // counts as different those that were written in between.
  Result<RestoreDifference> Compare(BulkWriter* deleter = nullptr);

  // As of the last Compare().
  [[nodiscard]] backup::KeyState StateOf(std::string_view key) const { return index_.StateOf(key); }

 private:
  Result<> ComparePage(const client::ScanPage& page, ScanDeleter* deleter);
  Result<uint64_t> ReadFingerprint(const client::ScanEntry& entry);

  Session& session_;
  const ClusterClock& clock_;
  const backup::RestoreScope scope_;
  std::set<std::string> prefixes_;  // To scan.
  backup::KeyIndex index_;
  RestoreDifference found_;
};

}  // namespace kvd::kvctl
