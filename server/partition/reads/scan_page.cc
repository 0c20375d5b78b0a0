#include "server/partition/reads/scan_page.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::partition {
namespace {

constexpr size_t kUsualEntries = 128;

uint64_t PayloadBytes(const ScanEntry& entry) {
  return entry.key.size() + entry.value.size();
}

}  // namespace

std::optional<Index> IndexOf(const ReadView& view) {
  if (const auto* held = std::get_if<HeldSnapshot>(&view)) return held->index;
  if (const auto* cut = std::get_if<BackupCut>(&view)) return cut->index;
  if (const auto* snapshot = std::get_if<RangeSnapshot>(&view)) return snapshot->index;
  return std::nullopt;
}

void PinIndex(ReadView& view, Index index) {
  if (IndexOf(view)) return;
  if (auto* held = std::get_if<HeldSnapshot>(&view)) held->index = index;
  if (auto* snapshot = std::get_if<RangeSnapshot>(&view)) snapshot->index = index;
}

std::span<const Index> CommittedVotesOf(const ReadView& view) {
  if (const auto* cut = std::get_if<BackupCut>(&view)) return cut->committed;
  return {};
}

void AddToDigest(const ScanEntry& entry, bool compares_values, RangeDigest& digest) {
  if (!compares_values ||
      !IsComparedByValue(entry.expires_at, entry.value_bytes, entry.has_parts)) {
    return digest.Add(entry.version);
  }
  const uint64_t value_hash = entry.value_hash ? *entry.value_hash : Hash64(entry.value);
  digest.AddHash(Hash64(ByteWriter().U64(value_hash).Raw(entry.key).bytes()));
}

uint64_t ScanPage::bytes() const {
  constexpr uint64_t kPerEntry = 48;
  uint64_t sum = next.size() + sizeof(PartitionId) * partitions.size();
  for (const ScanEntry& entry : entries) sum += kPerEntry + PayloadBytes(entry);
  if (!parts) return sum;
  for (const Part& part : parts->parts) sum += part.bytes();
  return sum;
}

void PageBuilder::Add(ScanEntry entry) {
  if (!Reaches(entry.key)) return;
  bytes_ += PayloadBytes(entry);
  if (is_sorted_ && !entries_.empty() && order_(entry.key, entries_.back().key)) {
    is_sorted_ = false;
    std::ranges::reverse(entries_);
  }
  if (entries_.empty()) entries_.reserve(std::min<size_t>(limit_, kUsualEntries) + 1);
  entries_.push_back(std::move(entry));
  if (!is_sorted_) std::ranges::push_heap(entries_, order_, &ScanEntry::key);
  Trim();
}

void PageBuilder::Trim() {
  while (entries_.size() > 1 && (entries_.size() > limit_ || bytes_ > max_bytes_)) {
    next_ = BoundBefore(DropLast(), order_.direction);
  }
}

void PageBuilder::CutAt(std::string_view bound) {
  if (bound.empty() || !Reaches(bound)) return;
  next_ = bound;
  while (!entries_.empty() && !Reaches(last().key)) DropLast();
}

void PageBuilder::Merge(ScanPage page) {
  CutAt(page.next);
  count_ += page.count;
  if (page.parts) parts_ = std::move(page.parts);
  if (page.index != 0) index_ = page.index;
  has_transactions_ = has_transactions_ || page.has_transactions;
  // A merge moves all entries. For a few more, the heap is cheaper.
  const bool is_few = entries_.size() > kUsualEntries + 16 * page.entries.size();
  if (is_sorted_ && !is_few) return MergeSorted(std::move(page.entries));
  for (ScanEntry& entry : page.entries) Add(std::move(entry));
}

void PageBuilder::MergeSorted(std::vector<ScanEntry> more) {
  while (!more.empty() && !Reaches(more.back().key)) more.pop_back();
  for (const ScanEntry& entry : more) bytes_ += PayloadBytes(entry);
  if (entries_.empty()) {
    entries_ = std::move(more);
  } else {
    const auto middle = entries_.insert(entries_.end(), std::make_move_iterator(more.begin()),
                                        std::make_move_iterator(more.end()));
    std::ranges::inplace_merge(entries_, middle, order_, &ScanEntry::key);
  }
  Trim();
}

ScanPage PageBuilder::Build() && {
  if (!is_sorted_) std::ranges::sort(entries_, order_, &ScanEntry::key);
  return {.entries = std::move(entries_),
          .count = count_,
          .next = std::move(next_),
          .index = index_,
          .has_transactions = has_transactions_,
          .parts = std::move(parts_)};
}

std::string PageBuilder::DropLast() {
  if (!is_sorted_) std::ranges::pop_heap(entries_, order_, &ScanEntry::key);
  bytes_ -= PayloadBytes(entries_.back());
  std::string key = std::move(entries_.back().key);
  entries_.pop_back();
  return key;
}

}  // namespace kvd::partition
