#include "client/scan.h"

#include <utility>

#include "client/api/page_fetcher.h"
#include "client/codec/op.h"
#include "client/codec/own_errors.h"
#include "client/codec/walk_position.h"
#include "client/net/fork.h"
#include "common/key_placement.h"

namespace kvd::client {

ScanIterator::ScanIterator(const Client& client, KeyRange range, ScanOptions options,
                           uint64_t total) {
  PageFetcher::Cursor first{options.partition, options.after, total};
  fetcher_ = std::make_unique<PageFetcher>(client, std::move(range), std::move(options));
  if (total > 0) fetcher_->Add(std::move(first));
}

ScanIterator::ScanIterator(ScanIterator&&) noexcept = default;
ScanIterator& ScanIterator::operator=(ScanIterator&&) noexcept = default;
ScanIterator::~ScanIterator() {
  LeakInForkedChild(fetcher_);
}

Result<std::optional<ScanEntry>> ScanIterator::Next() {
  while (taken_ == page_.entries.size()) {
    auto fetched = fetcher_->Take();
    if (!fetched) return std::optional<ScanEntry>();
    if (!fetched->page.ok()) return fetched->page.error();
    page_ = *std::move(fetched->page);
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
  auto fetched = fetcher_->Take();
  if (!fetched) return std::optional<ScanPage>();
  if (!fetched->page.ok()) return fetched->page.error();
  return std::optional(*std::move(fetched->page));
}

PartitionWalk::PartitionWalk(std::unique_ptr<PageFetcher> fetcher,
                             std::unique_ptr<WalkPosition> position)
    : fetcher_(std::move(fetcher)), position_(std::move(position)) {
  for (const auto& [partition, after] : position_->open()) fetcher_->Add({partition, after});
}

PartitionWalk::PartitionWalk(PartitionWalk&&) noexcept = default;
PartitionWalk& PartitionWalk::operator=(PartitionWalk&&) noexcept = default;
PartitionWalk::~PartitionWalk() {
  LeakInForkedChild(fetcher_);
}

Result<PartitionWalk> PartitionWalk::Open(const Client& client, KeyRange range,
                                          ScanOptions options) {
  if (const auto op = Op::Scan(range, options); !op.ok()) return op.error();
  const auto ring = client.GetRing({.timeout = options.timeout});
  if (!ring.ok()) return ring.error();
  const KeyPlacement placement = ring->key_placement();
  const auto only =
      options.partition ? options.partition : placement.PartitionOfPrefix(range.prefix);
  const WalkPosition beginning(range, only.value_or(PartitionId{0}),
                               only ? 1 : placement.partitions);
  auto position = options.after.empty() ? beginning : beginning.Parse(options.after);
  if (!position) {
    return BadRequest(
        "the position to resume from is damaged, or of another scan; give the range that it was "
        "made for, or begin without it");
  }
  return PartitionWalk(std::make_unique<PageFetcher>(client, std::move(range), std::move(options)),
                       std::make_unique<WalkPosition>(*std::move(position)));
}

Result<std::optional<ScanPage>> PartitionWalk::NextPage() {
  auto fetched = fetcher_->Take();
  if (!fetched) return std::optional<ScanPage>();
  if (!fetched->page.ok()) return fetched->page.error();
  if (const auto begun = position_->OnPage(*fetched->cursor.partition, fetched->page->next)) {
    fetcher_->Add({begun, ""});
  }
  return std::optional(*std::move(fetched->page));
}

std::string PartitionWalk::position() const {
  return position_->ToString();
}

uint32_t PartitionWalk::partitions() const {
  return position_->partitions();
}

uint32_t PartitionWalk::partitions_done() const {
  return position_->done();
}

}  // namespace kvd::client
