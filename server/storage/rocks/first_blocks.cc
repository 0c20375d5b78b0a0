#include "server/storage/rocks/first_blocks.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/storage/rocks/directed.h"

namespace kvd::storage {
namespace {

rocksdb::Status SeekError(rocksdb::DB& db, const std::string& key, Direction direction) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;  // RocksDB drops errors when it merges range deletions.
  options.max_skippable_internal_keys = 1;
  const std::unique_ptr<rocksdb::Iterator> it(db.NewIterator(options));
  SeekIn(direction, *it, key);
  return it->status().IsIncomplete() ? rocksdb::Status::OK() : it->status();
}

}  // namespace

rocksdb::Status FirstBlocks::Check(rocksdb::DB& db, rocksdb::Iterator& used, std::string_view from,
                                   std::string_view through, Direction direction) {
  std::string version;
  rocksdb::Status status = used.GetProperty("rocksdb.iterator.super-version-number", &version);
  if (!status.ok()) return status;
  const auto files = FilesOf(db, std::strtoull(version.c_str(), nullptr, 10));
  const std::vector<std::string>& first_keys =
      direction == Direction::kForward ? files->lowest_keys : files->highest_keys;
  for (auto key = std::ranges::lower_bound(first_keys, from);
       status.ok() && key != first_keys.end() && *key <= through; ++key) {
    status = SeekError(db, *key, direction);
  }
  return status;
}

// Lists the SST files as of RocksDB's super-version `version` or later. A later list is good
// enough: a file that is missing from it has been compacted, which proves that it was readable.
std::shared_ptr<const FirstBlocks::Files> FirstBlocks::FilesOf(rocksdb::DB& db, uint64_t version) {
  {
    const absl::MutexLock lock(&mu_);
    if (latest_ != nullptr && latest_->version >= version) return latest_;
  }
  std::vector<rocksdb::LiveFileMetaData> live;
  db.GetLiveFilesMetaData(&live);
  Files files{.version = version};
  for (rocksdb::LiveFileMetaData& file : live) {
    if (file.level == 0) continue;
    files.lowest_keys.push_back(std::move(file.smallestkey));
    files.highest_keys.push_back(std::move(file.largestkey));
  }
  std::ranges::sort(files.lowest_keys);
  std::ranges::sort(files.highest_keys);
  const absl::MutexLock lock(&mu_);
  return latest_ = std::make_shared<const Files>(std::move(files));
}

}  // namespace kvd::storage
