#include "server/storage/rocks/range_deletions.h"

#include <rocksdb/table_properties.h>

#include <memory>

namespace kvd::storage {

RangeDeletionGuard::RangeDeletionGuard(rocksdb::ReadOptions& options) {
  options.table_filter = [this](const rocksdb::TableProperties& table) {
    is_in_a_file_ = is_in_a_file_ || table.num_range_deletions > 0;
    return true;
  };
}

rocksdb::Status RangeDeletionGuard::Check(rocksdb::DB& db, const std::string& from,
                                          const std::string& through) const {
  if (!is_in_a_file_ && Reseeks() == reseeks_) return rocksdb::Status::OK();
  const std::string to = through + '\0';
  const rocksdb::Slice end(to);
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  options.fill_cache = false;
  options.iterate_upper_bound = &end;
  const std::unique_ptr<rocksdb::Iterator> it(db.NewIterator(options));
  for (it->Seek(from); it->Valid() && it->key() != through;) it->Next();
  return it->status();
}

}  // namespace kvd::storage
