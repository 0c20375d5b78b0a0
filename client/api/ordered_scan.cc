#include "client/api/ordered_scan.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "client/codec/op.h"
#include "client/net/fork.h"

namespace kvd::client {
namespace {

constexpr uint64_t kReadAheadBytes = uint64_t{4} << 20U;

// After a first page with more keys, reading ahead twice would cost more than a lasting snapshot.
constexpr size_t kManyKeys = 1000;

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
  if (NeedsSnapshot(options, *first, IsLastPage(*first, total_))) {
    return BeginInSnapshot(options, first->entries.size() > kManyKeys);
  }
  options.atomic = false;
  read_ahead_.push_back(*std::move(first));
  ContinueAfterReadAhead(options);
  return std::nullopt;
}

std::optional<Error> OrderedScan::BeginInSnapshot(ScanOptions options, bool has_many_keys) {
  reader_.PreferLongPages();
  uint64_t bytes = kReadAheadBytes;
  const auto read = [&](const ScanOptions& in) { return reader_.ReadPages(in, total_, bytes); };
  if (!has_many_keys) {
    auto ahead = reader_.ReadInSnapshot<RangeReader::Pages>(options, read);
    if (!ahead.ok()) return ahead.error();
    if (ahead->is_complete) {
      std::ranges::move(ahead->pages, std::back_inserter(read_ahead_));
      return std::nullopt;
    }
    bytes = 1;  // The scan is known to be long, so it delivers from its first page on.
  }
  auto ahead = reader_.ReadInSnapshot<RangeReader::Pages>(options, read, &snapshot_);
  if (!ahead.ok()) return ahead.error();
  std::ranges::move(ahead->pages, std::back_inserter(read_ahead_));
  options.snapshot = snapshot_->token();
  ContinueAfterReadAhead(std::move(options));
  return std::nullopt;
}

void OrderedScan::ContinueAfterReadAhead(ScanOptions options) {
  uint64_t left = total_;
  for (const ScanPage& page : read_ahead_) left -= std::min<uint64_t>(left, page.entries.size());
  const std::string& next = read_ahead_.back().next;
  if (left == 0 || next.empty()) {
    snapshot_.reset();
  } else {
    fetcher_.emplace(reader_, std::move(options)).Add({options_.partition, next, left});
  }
}

}  // namespace kvd::client
