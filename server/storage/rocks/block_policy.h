// Gives each large value a data block of its own. Private to rocks/.
//
// RocksDB would append it to a block that is not full yet. Whoever reads a small record in that
// block would then read, verify and cache the large value too. That includes the applied record,
// which is read for each partition after a flush.
//
// Threading: the factory has no state; a policy is confined to the thread that writes its file.
#pragma once

#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice.h>
#include <rocksdb/table.h>

#include <cstddef>
#include <memory>
#include <utility>

namespace kvd::storage {

class BlockPolicy final : public rocksdb::FlushBlockPolicy {
 public:
  explicit BlockPolicy(std::unique_ptr<rocksdb::FlushBlockPolicy> by_size)
      : by_size_(std::move(by_size)) {}

  // Whether this record begins a new block. The block that it ends must not be empty.
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const bool is_first = std::exchange(is_first_, false);
    return value.size() >= kLargeValueBytes ? !is_first : by_size_->Update(key, value);
  }

 private:
  static constexpr size_t kLargeValueBytes = 16U << 10U;

  const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  bool is_first_ = true;
};

// Keeps the name of RocksDB's own factory, so that its tools can still load the OPTIONS file.
class BlockPolicyFactory final : public rocksdb::FlushBlockBySizePolicyFactory {
 public:
  [[nodiscard]] rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& block) const override {
    return new BlockPolicy(std::unique_ptr<rocksdb::FlushBlockPolicy>(
        FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(options, block)));
  }
};

}  // namespace kvd::storage
