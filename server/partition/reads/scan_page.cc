#include "server/partition/reads/scan_page.h"

#include <iterator>
#include <utility>

namespace kvd::partition {
namespace {

uint64_t PayloadBytes(const ScanEntry& entry) {
  return entry.key.size() + entry.value.size();
}

}  // namespace

uint64_t ScanPage::bytes() const {
  constexpr uint64_t kPerEntry = 48;
  uint64_t sum = next.size() + sizeof(PartitionId) * partitions.size();
  for (const ScanEntry& entry : entries) sum += kPerEntry + PayloadBytes(entry);
  return sum;
}

void PageBuilder::Add(ScanEntry entry) {
  if (!Reaches(entry.key)) return;
  bytes_ += PayloadBytes(entry);
  entries_.insert(entries_.end(), std::move(entry));
  while (entries_.size() > 1 && (entries_.size() > limit_ || bytes_ > max_bytes_)) {
    next_ = DropLast();
  }
}

void PageBuilder::CutAt(std::string_view key) {
  if (key.empty() || !Reaches(key)) return;
  next_ = key;
  while (!entries_.empty() && !Reaches(entries_.rbegin()->key)) DropLast();
}

void PageBuilder::Merge(ScanPage page) {
  CutAt(page.next);
  count_ += page.count;
  if (page.index != 0) index_ = page.index;
  has_transactions_ = has_transactions_ || page.has_transactions;
  for (ScanEntry& entry : page.entries) Add(std::move(entry));
}

ScanPage PageBuilder::Build() && {
  ScanPage page{.count = count_,
                .next = std::move(next_),
                .index = index_,
                .has_transactions = has_transactions_};
  page.entries.reserve(entries_.size());
  while (!entries_.empty()) {
    page.entries.push_back(std::move(entries_.extract(entries_.begin()).value()));
  }
  return page;
}

std::string PageBuilder::DropLast() {
  auto last = entries_.extract(std::prev(entries_.end()));
  bytes_ -= PayloadBytes(last.value());
  return std::move(last.value().key);
}

}  // namespace kvd::partition
