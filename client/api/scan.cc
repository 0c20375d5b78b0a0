#include "client/scan.h"

#include <utility>

#include "client/api/ordered_scan.h"
#include "client/api/range_walk.h"
#include "client/net/fork.h"

namespace kvd::client {

ScanIterator::ScanIterator(const Client& client, KeyRange range, ScanOptions options,
                           uint64_t total)
    : scan_(std::make_unique<OrderedScan>(client, std::move(range), std::move(options), total)) {}

ScanIterator::ScanIterator(ScanIterator&&) noexcept = default;
ScanIterator& ScanIterator::operator=(ScanIterator&&) noexcept = default;
ScanIterator::~ScanIterator() {
  LeakInForkedChild(scan_);
}

Result<std::optional<ScanEntry>> ScanIterator::Next() {
  while (taken_ == page_.entries.size()) {
    auto page = scan_->NextPage(OrderedScan::Unit::kEntries);
    if (!page.ok()) return page.error();
    if (!*page) return std::optional<ScanEntry>();
    page_ = **std::move(page);
    taken_ = 0;
  }
  return std::optional(std::move(page_.entries[taken_++]));
}

Result<std::optional<ScanPage>> ScanIterator::NextPage() {
  if (taken_ < page_.entries.size()) {
    ScanPage rest = std::exchange(page_, {});
    const auto taken = static_cast<std::ptrdiff_t>(std::exchange(taken_, 0));
    rest.entries.erase(rest.entries.begin(), rest.entries.begin() + taken);
    rest.count = rest.entries.size();
    return std::optional(std::move(rest));
  }
  return scan_->NextPage(OrderedScan::Unit::kPages);
}

PartitionWalk::PartitionWalk(std::unique_ptr<RangeWalk> walk) : walk_(std::move(walk)) {}

PartitionWalk::PartitionWalk(PartitionWalk&&) noexcept = default;
PartitionWalk& PartitionWalk::operator=(PartitionWalk&&) noexcept = default;
PartitionWalk::~PartitionWalk() {
  LeakInForkedChild(walk_);
}

Result<PartitionWalk> PartitionWalk::Open(const Client& client, KeyRange range,
                                          ScanOptions options) {
  auto walk = RangeWalk::Open(client, std::move(range), std::move(options));
  if (!walk.ok()) return walk.error();
  return PartitionWalk(*std::move(walk));
}

Result<std::optional<ScanPage>> PartitionWalk::NextPage() {
  return walk_->NextPage();
}

std::string PartitionWalk::position() const {
  return walk_->position().ToString();
}

std::string PartitionWalk::snapshot() const {
  return walk_->snapshot();
}

uint32_t PartitionWalk::partitions() const {
  return walk_->position().partitions();
}

uint32_t PartitionWalk::partitions_done() const {
  return walk_->position().done();
}

}  // namespace kvd::client
