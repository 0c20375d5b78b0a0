// Checks RocksDB's files CURRENT and MANIFEST, which list the tables. RocksDB reads them only when
// it opens the database. Private to rocks/.
//
// Threading: thread-safe.
#pragma once

#include <rocksdb/db.h>

#include "common/status.h"

namespace kvd::storage {

// Errors are those of ReadFromDisk(), and DATA_LOSS for wrong or missing bytes.
[[nodiscard]] Status VerifyManifest(rocksdb::DB& db);

}  // namespace kvd::storage
