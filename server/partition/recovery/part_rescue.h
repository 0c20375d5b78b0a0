// Copies the parts of keys and drafts from a damaged store, for rescue.h. A set is copied whole or
// not at all. The trash stays behind.
//
// Pure but for the stores. Threading: confined to one thread.
#pragma once

#include <string_view>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/parts/ledger.h"
#include "server/partition/parts/part_table.h"
#include "server/storage/store.h"

namespace kvd::partition {

class PartRescue {
 public:
  // Both stores must outlive this object.
  PartRescue(PartitionId partition, const storage::Store& from, storage::Store& to)
      : partition_(partition), from_(from), to_(to) {}

  // DATA_LOSS if any part of the key cannot be read.
  [[nodiscard]] Status CopyKey(storage::Generation generation, std::string_view key, PartsId id);

  // Returns whether all drafts of the record could be read.
  [[nodiscard]] StatusOr<bool> CopyDrafts(const storage::AppliedRecord& old);

  // Stores and returns the ledger of what was copied, and sets the totals of `record`.
  [[nodiscard]] StatusOr<PartLedger> Finish(storage::AppliedRecord& record);

 private:
  [[nodiscard]] Status CopySet(storage::Generation generation, PartsId id);

  const PartitionId partition_;
  const storage::Store& from_;
  storage::Store& to_;
  PartLedger ledger_;
  storage::PartsSize copied_;
};

}  // namespace kvd::partition
