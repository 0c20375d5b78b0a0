// Moves a RocksDB iterator in either direction. Private to rocks/.
//
// Threading: no shared state.
#pragma once

#include <rocksdb/iterator.h>

#include "common/key_range.h"

namespace kvd::storage {

// Goes to `key`, or else to the next record in `direction`, within the iterator's bounds.
inline void SeekIn(Direction direction, rocksdb::Iterator& it, const rocksdb::Slice& key) {
  direction == Direction::kForward ? it.Seek(key) : it.SeekForPrev(key);
}

inline void StepIn(Direction direction, rocksdb::Iterator& it) {
  direction == Direction::kForward ? it.Next() : it.Prev();
}

}  // namespace kvd::storage
