// Reads the values of a snapshot at once.
#pragma once

#include <string>
#include <vector>

#include "common/check.h"
#include "server/storage/range_reader.h"

namespace kvd::storage {

inline std::vector<StoredKey> ValuesIn(const PartitionSnapshot& snapshot,
                                       const std::string& from = "") {
  std::vector<StoredKey> values;
  const auto take = [&](const RangeRecord& record) {
    if (record.head) values.push_back(StoredKeyOf(record));
    return true;
  };
  const Status read =
      snapshot.OpenRange({from})->Visit(snapshot.applied().generation, Direction::kForward, take);
  KVD_CHECK(read.ok(), Message(read));
  return values;
}

}  // namespace kvd::storage
