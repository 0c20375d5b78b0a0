// What `kvctl undo` prints.
//
// Threading: no shared state.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "client/kvctl/bulk/undo_record.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/undo/reversal.h"

namespace kvd::kvctl {

[[nodiscard]] Table UndoRecordTable(const std::vector<UndoRecord>& records);
[[nodiscard]] std::string UndoRecordJson(const UndoRecord& record);

[[nodiscard]] nlohmann::ordered_json ReversalObject(const UndoRecord& record,
                                                    const ReversalTotals& totals);

// As in "put back 2 keys, deleted 1, left 1 that others have written since".
[[nodiscard]] std::string ReversalText(const ReversalTotals& totals);

}  // namespace kvd::kvctl
