#include "client/api/ordered_scan.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/codec/op.h"
#include "client/net/fork.h"

namespace kvd::client {
namespace {

constexpr uint64_t kReadAheadBytes = uint64_t{4} << 20U;

}  // namespace

OrderedScan::OrderedScan(const Client& client, KeyRange range, ScanOptions options, uint64_t total)
    : reader_(client, std::move(range)), options_(std::move(options)), total_(total) {}

Result<std::optional<ScanPage>> OrderedScan::NextPage(Unit unit) {
  if (IsForkedChild()) return ForkError();
  if (!has_begun_) {
    if (auto error = Begin(unit)) return *std::move(error);
    has_begun_ = true;
  }
  if (!read_ahead_.empty()) {
    std::optional page(std::move(read_ahead_.front()));
    read_ahead_.pop_front();
    return page;
  }
  auto fetched = fetcher_ ? fetcher_->Take() : std::nullopt;
  if (!fetched) return std::optional<ScanPage>();
  if (!fetched->page.ok()) {
    return snapshot_ ? ExplainLostSnapshot(fetched->page.error()) : fetched->page.error();
  }
  if (IsLastPage(*fetched->page, fetched->cursor.left)) snapshot_.reset();
  return std::optional(*std::move(fetched->page));
}

std::optional<Error> OrderedScan::Begin(Unit unit) {
  if (!AsksForOneState(options_)) {
    fetcher_.emplace(reader_, options_).Add({options_.partition, options_.after, total_});
    return std::nullopt;
  }
  ScanOptions options = options_;
  if (unit == Unit::kEntries) options.limit = std::max(options.limit, kMaxPageEntries);
  options.limit = PageLimit(options.limit, total_);
  auto first = reader_.Page(options);
  if (!first.ok()) return first.error();
  if (NeedsSnapshot(options, *first, IsLastPage(*first, total_))) return BeginInSnapshot(options);
  options.atomic = false;
  ContinueAfter(*std::move(first), options);
  return std::nullopt;
}

std::optional<Error> OrderedScan::BeginInSnapshot(ScanOptions options) {
  reader_.PreferLongPages();
  {
    auto ahead = reader_.ReadInSnapshot<RangeReader::Pages>(options, [&](const ScanOptions& in) {
      return reader_.ReadPages(in, total_, kReadAheadBytes);
    });
    if (!ahead.ok()) return ahead.error();
    if (ahead->is_complete) {
      std::ranges::move(ahead->pages, std::back_inserter(read_ahead_));
      return std::nullopt;
    }
  }
  auto first = reader_.ReadInSnapshot<ScanPage>(
      options, [&](const ScanOptions& in) { return reader_.Page(in); }, &snapshot_);
  if (!first.ok()) return first.error();
  options.snapshot = snapshot_->token();
  ContinueAfter(*std::move(first), std::move(options));
  return std::nullopt;
}

void OrderedScan::ContinueAfter(ScanPage first, ScanOptions options) {
  if (IsLastPage(first, total_)) {
    snapshot_.reset();
  } else {
    fetcher_.emplace(reader_, std::move(options))
        .Add({options_.partition, first.next, total_ - first.entries.size()});
  }
  read_ahead_.push_back(std::move(first));
}

}  // namespace kvd::client
