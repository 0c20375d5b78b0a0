// Gives the files that RocksDB creates to the owner of the data directory.
//
// Private to rocks/. Threading: thread-safe.
#pragma once

#include <rocksdb/env.h>

namespace kvd::storage {

// RocksDB's default Env, except that files created by root are given to the owner of their folder
// (see common/machine/owner.h). Lives as long as the process.
[[nodiscard]] rocksdb::Env* FilesOfTheOwner();

}  // namespace kvd::storage
