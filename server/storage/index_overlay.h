// Lays buffered writes over a reader of the key index that lacks them. It copies only those of one
// window, which takes a hundredth of the time of writing them all back.
//
// Gain on two cores: the first page of a scan right after 150,000 puts takes about 40 ms instead of
// 0.8 s.
//
// Threading: as IndexReader.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "server/storage/index_reader.h"
#include "server/storage/store_memory.h"

namespace kvd::storage {

class IndexOverlay final : public IndexReader {
 public:
  IndexOverlay(std::unique_ptr<IndexReader> below, IndexWindow window)
      : below_(std::move(below)), window_(std::move(window)), rows_(Order{window_.direction}) {}

  // REQUIRES: the partition was not handed on since `below` was opened.
  void Add(const StoreMemory& memory, PartitionId partition);
  [[nodiscard]] uint64_t copied_bytes() const { return copied_bytes_; }

  [[nodiscard]] bool Covers(PartitionId partition) const override {
    return below_->Covers(partition);
  }
  [[nodiscard]] bool IsBoundToWindow() const override { return true; }
  [[nodiscard]] StatusOr<AppliedRecord> Applied(PartitionId partition) const override;
  [[nodiscard]] StatusOr<bool> Visit(const KeyRange& range, Direction direction,
                                     const Visitor& visit) const override;
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(const IndexEntry& entry,
                                                         Cache cache) const override;
  [[nodiscard]] uint64_t hits() const override { return hits_ + below_->hits(); }
  void PeekHeads(std::span<const IndexEntry> entries, std::span<KnownHead> heads) const override;
  [[nodiscard]] std::optional<AppliedRecord> VisitCached(PartitionId partition,
                                                         CachedVisitor visit) const override {
    return below_->VisitCached(partition, visit);
  }

 private:
  struct Name {
    std::string key;
    PartitionId partition;
    Generation generation = 0;
  };
  // Of names and entries, as the reader meets them.
  struct Order {
    using is_transparent = void;
    static auto Of(const auto& one) {
      return std::tuple(std::string_view(one.key), one.partition.value, one.generation);
    }
    bool operator()(const auto& a, const auto& b) const {
      return direction == Direction::kForward ? Of(a) < Of(b) : Of(b) < Of(a);
    }

    Direction direction;
  };

  void Add(const IndexEntry& entry, const TableRow& row);
  // If so, nothing is known of what follows the last row.
  [[nodiscard]] bool is_full() const { return rows_.size() > window_.count; }

  const std::unique_ptr<IndexReader> below_;
  const IndexWindow window_;
  std::map<Name, std::optional<StoredValue>, Order> rows_;
  std::map<PartitionId, AppliedRecord> applied_;
  uint64_t copied_bytes_ = 0;
  mutable uint64_t hits_ = 0;
};

}  // namespace kvd::storage
