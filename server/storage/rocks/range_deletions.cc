#include "server/storage/rocks/range_deletions.h"

#include <rocksdb/table_properties.h>

#include <memory>

#include "server/storage/rocks/directed.h"

namespace kvd::storage {

RangeDeletionGuard::RangeDeletionGuard(rocksdb::ReadOptions& options) {
  options.table_filter = [this](const rocksdb::TableProperties& table) {
    is_in_a_file_ = is_in_a_file_ || table.num_range_deletions > 0;
    return true;
  };
}

rocksdb::Status RangeDeletionGuard::Check(rocksdb::DB& db, const std::string& from,
                                          const std::string& through, Direction direction) const {
  if (!is_in_a_file_ && Reseeks() == reseeks_) return rocksdb::Status::OK();
  const std::string to = through + '\0';
  const rocksdb::Slice start(from);
  const rocksdb::Slice end(to);
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  options.fill_cache = false;
  options.iterate_lower_bound = &start;
  options.iterate_upper_bound = &end;
  const std::unique_ptr<rocksdb::Iterator> it(db.NewIterator(options));
  const bool is_forward = direction == Direction::kForward;
  SeekIn(direction, *it, is_forward ? from : through);
  while (it->Valid() && it->key() != (is_forward ? through : from)) StepIn(direction, *it);
  return it->status();
}

}  // namespace kvd::storage
