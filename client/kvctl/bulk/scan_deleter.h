// Deletes the keys that a walk has found. It deletes an event log as a trim does, the oldest event
// first, and its counter last. A deletion that is interrupted thus leaves a log that has no gap,
// and whose positions go on.
//
// Threading: confined to the main thread.
#pragma once

#include <vector>

#include "client/answers.h"
#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

class ScanDeleter {
 public:
  explicit ScanDeleter(BulkWriter& writer) : writer_(writer) {}

  // Sends the deletions of one page at once. REQUIRES: the entries are in key order, and have their
  // values if the writer records them.
  Result<> DeletePage(const std::vector<const client::ScanEntry*>& entries);

  // Deletes the keys that were held back. Call it only after the last page of a complete walk.
  Result<> Finish();

 private:
  BulkWriter& writer_;

  // Keys from the ends of pages. They may be counters whose events are in later pages.
  std::vector<client::ScanEntry> held_;
};

}  // namespace kvd::kvctl
