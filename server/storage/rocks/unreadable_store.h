// Takes the place of a database that is too damaged to be opened. All replicas on it halt, so the
// node goes on voting until it has copied its data anew.
//
// Threading: thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "server/storage/range_reader.h"
#include "server/storage/rocks/rocks_store.h"

namespace kvd::storage {

class UnreadableStore final : public StoreOnDisk {
 public:
  UnreadableStore(Status damage, uint64_t disk_bytes)
      : damage_(std::move(damage)), disk_bytes_(disk_bytes) {}

  // Replicas can still be removed.
  [[nodiscard]] Status Write(StoreBatch batch) override {
    const auto drops = [](const StoreBatch::Change& change) {
      return std::holds_alternative<StoreBatch::DropPartition>(change);
    };
    return std::ranges::all_of(batch.changes(), drops) ? OkStatus() : damage_;
  }

  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId /*partition*/,
                                                         Generation /*generation*/,
                                                         std::string_view /*key*/) const override {
    return damage_;
  }
  [[nodiscard]] std::optional<KnownValue> Peek(PartitionId /*partition*/, Generation /*generation*/,
                                               std::string_view /*key*/) const override {
    return std::nullopt;
  }
  [[nodiscard]] StatusOr<std::vector<StoredKey>> Scan(PartitionId /*partition*/,
                                                      Generation /*generation*/,
                                                      std::string_view /*from*/,
                                                      size_t /*max_keys*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<std::vector<StoredSession>> ScanSessions(
      PartitionId /*partition*/, Generation /*generation*/, uint64_t /*from*/,
      size_t /*max_sessions*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<std::unique_ptr<PartitionSnapshot>> OpenSnapshot(
      PartitionId /*partition*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<std::vector<DueKey>> ScanDue(PartitionId /*partition*/,
                                                      Generation /*generation*/,
                                                      const DueKey& /*from*/,
                                                      UnixMillis /*through*/,
                                                      size_t /*max_entries*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<std::unique_ptr<RangeReader>> OpenRange(
      PartitionId /*partition*/, const KeyRange& /*range*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<std::unique_ptr<IndexReader>> OpenIndex(
      std::span<const PartitionId> /*partitions*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<std::vector<PartitionId>> Partitions() const override { return damage_; }
  [[nodiscard]] StatusOr<std::optional<AppliedRecord>> Applied(PartitionId /*partition*/,
                                                               Tier /*tier*/) const override {
    return damage_;
  }
  [[nodiscard]] StatusOr<bool> VisitNames(const NameVisitor& /*visit*/) const override {
    return damage_;
  }
  [[nodiscard]] Status Flush() override { return OkStatus(); }
  [[nodiscard]] uint64_t disk_bytes() const override { return disk_bytes_; }
  [[nodiscard]] RocksFigures figures() const override { return {}; }
  [[nodiscard]] Status damage() const override { return damage_; }
  [[nodiscard]] bool was_damaged() const override { return true; }
  [[nodiscard]] uint64_t passing_bytes() const override { return 0; }
  [[nodiscard]] uint64_t unmerged_bytes() const override { return 0; }
  [[nodiscard]] uint64_t BlockCacheNeeded() const override { return 0; }
  void SetFreeSpace(uint64_t /*free_bytes*/) override {}

 private:
  const Status damage_;
  const uint64_t disk_bytes_;
};

}  // namespace kvd::storage
