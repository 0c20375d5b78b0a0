// Which record `kvctl undo` takes back.
//
// Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "client/kvctl/bulk/undo_record.h"
#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

// Returns the record of that name, which must be of `cluster`. If `name` is empty, it returns the
// cluster's latest that is not of an undo, so that a repeated command does not bring a mistake
// back. It never passes over a damaged record, or a mark.
Result<UndoRecord> ChooseUndoRecord(const std::vector<UndoRecord>& records,
                                    const std::string& folder, const NamedCluster& cluster,
                                    const std::string& name);

}  // namespace kvd::kvctl
