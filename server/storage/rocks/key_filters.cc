#include "server/storage/rocks/key_filters.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <variant>

#include "common/hash.h"
#include "server/storage/keys.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

// Writes wait while a partition is read. These limits keep that to some milliseconds.
constexpr uint64_t kMaxReadBytes = uint64_t{4} << 20U;
constexpr uint64_t kMaxSkippedRecords = 64;

// A failed lookup costs as much as reading so many keys in order.
constexpr uint64_t kKeysPerMiss = 16;

// The low bits of a hash choose the word of a key, and the next ones its bits. The top bits are
// equal within a partition.
uint64_t BitsOf(uint64_t hash) {
  uint64_t bits = 0;
  for (const unsigned shift : {12U, 18U, 24U, 30U, 36U})
    bits |= uint64_t{1} << (hash >> shift) % 64;
  return bits;
}

}  // namespace

void KeyFilter::Add(std::string_view key) {
  const uint64_t hash = Hash64(key);
  uint64_t& word = words_[hash % words_.size()];
  if ((BitsOf(hash) & ~word) != 0) ++keys_;
  word |= BitsOf(hash);
}

bool KeyFilter::MayHold(std::string_view key) const {
  const uint64_t hash = Hash64(key);
  return (BitsOf(hash) & ~words_[hash % words_.size()]) == 0;
}

bool KeyFilters::MayHold(PartitionId partition, Generation generation, std::string_view key) const {
  const absl::MutexLock lock(&mu_);
  const KeyFilter* filter = Find(partition, generation);
  return filter == nullptr || filter->MayHold(key);
}

// Tries whenever the misses have doubled, so that attempts in vain cost little.
void KeyFilters::OnMiss(PartitionId partition, Generation generation) {
  const absl::MutexLock lock(&mu_);
  Partition& kept = partitions_[partition];
  if (kept.filter != nullptr || spare_filters_ == 0) return;
  if (++kept.misses < kMinMisses || !std::has_single_bit(kept.misses)) return;
  // `db_` keeps an error.
  kept.filter = Read(partition, generation, kept.misses * kKeysPerMiss).value_or(nullptr);
  kept.generation = generation;
  if (kept.filter != nullptr) --spare_filters_;
}

void KeyFilters::OnWritten(const StoreBatch& batch) {
  const absl::MutexLock lock(&mu_);
  for (const StoreBatch::Change& change : batch.changes()) {
    if (const auto* put = std::get_if<StoreBatch::Put>(&change)) Add(*put);
    if (const auto* one = std::get_if<StoreBatch::DropGeneration>(&change)) Forget(one->partition);
    if (const auto* all = std::get_if<StoreBatch::DropPartition>(&change)) Forget(all->partition);
  }
}

KeyFilter* KeyFilters::Find(PartitionId partition, Generation generation) const {
  const auto kept = partitions_.find(partition);
  if (kept == partitions_.end() || kept->second.generation != generation) return nullptr;
  return kept->second.filter.get();
}

StatusOr<std::unique_ptr<KeyFilter>> KeyFilters::Read(PartitionId partition, Generation generation,
                                                      uint64_t max_keys) const {
  const Database::Moment moment(db_);
  KVD_ASSIGN_OR_RETURN(const auto record, db_.Get(moment.options(), AppliedKey(partition)));
  AppliedRecord applied;
  if (record) {
    KVD_ASSIGN_OR_RETURN(applied, DecodeApplied(partition, *record));
  }
  const std::optional<DataSize>& size = applied.size_estimate.all;
  if (applied.generation != generation || !size || size->keys > max_keys) return nullptr;
  const std::string from = DataKey(partition, generation, "");
  const std::string to = EndOfValues(partition, generation);
  if (std::max(size->bytes, db_.BytesIn(from, to)) > kMaxReadBytes) return nullptr;

  auto filter = std::make_unique<KeyFilter>();
  uint64_t keys = 0;
  const auto add = [&](std::string_view key, std::string_view /*record*/) {
    filter->Add(UserKey(key));
    ++keys;
    return !filter->is_full();
  };
  KVD_ASSIGN_OR_RETURN(const auto stopped,
                       db_.VisitUncached(moment, from, to, kMaxSkippedRecords, add));
  // The count guards against an iterator that has dropped an error (first_blocks.h).
  if (stopped || filter->is_full() || keys < size->keys) return nullptr;
  return filter;
}

void KeyFilters::Add(const StoreBatch::Put& put) {
  KeyFilter* filter = put.is_overwrite ? nullptr : Find(put.partition, put.generation);
  if (filter == nullptr) return;
  filter->Add(put.key);
  if (filter->is_full()) Forget(put.partition);
}

void KeyFilters::Forget(PartitionId partition) {
  const auto kept = partitions_.extract(partition);
  if (kept && kept.mapped().filter != nullptr) ++spare_filters_;
}

}  // namespace kvd::storage
