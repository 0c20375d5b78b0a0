#include "client/api/range_reader.h"

#include <algorithm>
#include <chrono>

#include "client/core/core.h"

namespace kvd::client {
namespace {

// After a page that took longer, the longest page might not arrive within the timeout.
constexpr Duration kSlowPage = std::chrono::milliseconds(500);

// A short page counts as larger than it is, so that a limit of bytes also bounds the requests.
uint64_t ChargedBytesOf(const ScanPage& page) {
  constexpr uint64_t kEntryOverheadBytes = 32;
  constexpr uint64_t kLeastPageBytes = uint64_t{16} << 10U;
  uint64_t bytes = 0;
  for (const ScanEntry& entry : page.entries) {
    bytes += kEntryOverheadBytes + entry.key.size() + entry.value.size() + entry.root.size();
  }
  return std::max(bytes, kLeastPageBytes);
}

}  // namespace

uint32_t PageLimit(uint32_t limit, uint64_t left) {
  constexpr uint32_t kDefaultPageEntries = 1000;
  return left < (limit == 0 ? kDefaultPageEntries : limit) ? static_cast<uint32_t>(left) : limit;
}

bool NeedsSnapshot(const ScanOptions& options, const ScanPage& first, bool is_enough) {
  if (!AsksForOneState(options)) return false;
  return first.atomic ? !is_enough : options.atomic == true;
}

Error ExplainLostSnapshot(Error error) {
  if (!IsSnapshotLost(error)) return error;
  error.message =
      "the scan cannot go on in the same state, because its snapshot is lost; start it again, or "
      "accept several states with atomic = false (kvctl: --no-atomic). The node said: " +
      error.message;
  return error;
}

RangeReader::RangeReader(const Client& client, KeyRange range)
    : core_(client.core_), range_(std::move(range)), context_(core_->CurrentContext()) {}

Result<ScanPage> RangeReader::Page(const ScanOptions& options, const std::stop_token& stop) const {
  auto op = Op::Scan(range_, options);
  if (!op.ok()) return op.error();
  op->context = context_;
  op->requires_atomic_page = false;
  if (prefers_long_pages_ && options.max_bytes == 0 && !was_last_page_slow_) {
    op->request->mutable_scan()->set_max_bytes(kMaxPageBytes);
  }
  const auto began = std::chrono::steady_clock::now();
  auto page = core_->Execute<ScanPage>(std::move(op), stop);
  was_last_page_slow_ = std::chrono::steady_clock::now() - began > kSlowPage;
  return page;
}

Result<RangeReader::Pages> RangeReader::ReadPages(ScanOptions options, uint64_t entries,
                                                  uint64_t bytes) const {
  Pages read;
  for (uint64_t charged = 0; !read.is_complete && charged < bytes;) {
    options.limit = PageLimit(options.limit, entries);
    auto page = Page(options);
    if (!page.ok()) return page.error();
    read.is_complete = IsLastPage(*page, entries);
    entries -= std::min<uint64_t>(entries, page->entries.size());
    charged += ChargedBytesOf(*page);
    options.after = page->next;
    read.pages.push_back(*std::move(page));
  }
  return read;
}

Result<std::unique_ptr<OwnedSnapshot>> RangeReader::TakeSnapshot(OwnedSnapshot::Lifetime lifetime,
                                                                 const ScanOptions& options) const {
  return OwnedSnapshot::Take(core_, {range_}, lifetime, {options.timeout});
}

SnapshotRestarts RangeReader::RestartsFor(const ScanOptions& options) const {
  return SnapshotRestarts(options.timeout.value_or(core_->timeout()));
}

}  // namespace kvd::client
