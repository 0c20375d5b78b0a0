// Lets a memtable search for the place of a key from that of the previous one, and not from the
// top. Partitions and the key index each have such a hint, by the first byte. Private to rocks/.
//
// Threading: no shared state.
#pragma once

#include <rocksdb/slice.h>
#include <rocksdb/slice_transform.h>

#include "server/storage/keys.h"

namespace kvd::storage {

class InsertHint final : public rocksdb::SliceTransform {
 public:
  [[nodiscard]] const char* Name() const override { return "kvd.InsertHint"; }

  // RocksDB 7.8 would use a hint for range deletions too, which are in another list, and lose them.
  [[nodiscard]] bool InDomain(const rocksdb::Slice& key) const override {
    return !BeginsRange({key.data(), key.size()});
  }
  [[nodiscard]] rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return {key.data(), 1};
  }
};

}  // namespace kvd::storage
