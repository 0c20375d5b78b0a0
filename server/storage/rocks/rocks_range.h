// A RangeReader over a key range of one partition in a RocksDB snapshot. Private to rocks/.
//
// Threading: as RangeReader.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/storage/range_reader.h"
#include "server/storage/rocks/database.h"

namespace kvd::storage {

class RocksRange final : public RangeReader {
 public:
  // `applied` is the partition's record at `moment`, if the caller has read it.
  RocksRange(const Database& db, std::shared_ptr<const Database::Moment> moment,
             PartitionId partition, KeyRange range, std::optional<AppliedRecord> applied = {})
      : db_(db),
        moment_(std::move(moment)),
        partition_(partition),
        range_(std::move(range)),
        applied_(std::move(applied)) {}

  [[nodiscard]] StatusOr<AppliedRecord> Applied() const override;
  [[nodiscard]] Status Visit(Generation generation, Direction direction,
                             const Visitor& visit) const override;
  void Narrow(const KeyRange& range) override { range_ = range_.Intersect(range); }
  [[nodiscard]] StatusOr<std::vector<StoredTransaction>> Transactions(
      Generation generation) const override;
  [[nodiscard]] StatusOr<std::string> Note(Generation generation, uint32_t number) const override;

 private:
  const Database& db_;
  const std::shared_ptr<const Database::Moment> moment_;
  const PartitionId partition_;
  KeyRange range_;
  const std::optional<AppliedRecord> applied_;
};

}  // namespace kvd::storage
