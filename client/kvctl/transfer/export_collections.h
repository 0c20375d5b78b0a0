// Writes the large collections of an export, each as it was at one moment.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/transfer/export_format.h"
#include "common/status.h"

namespace kvd::kvctl {

// Takes the lines of one key after the other. A key begins again if its snapshot is lost.
struct CollectionOutput {
  std::function<Status()> begin;  // Drops what was written since the last `end`.
  std::function<Status(std::string_view lines)> write;
  std::function<Result<>()> end;
};

// Exports the keys of `page` that have parts. Returns how many keys of the page are in the export
// if its other keys are added: a collection may have been deleted since the scan. That
// cannot happen if `snapshot` has the token of the snapshot that the page is from.
Result<uint64_t> ExportCollections(Session& session, const client::ScanPage& page,
                                   const std::string& snapshot, const ExportFormat& format,
                                   const CollectionOutput& output);

}  // namespace kvd::kvctl
