#include "client/api/page_fetcher.h"

#include <utility>

#include "client/net/fork.h"

namespace kvd::client {

PageFetcher::PageFetcher(const RangeReader& reader, ScanOptions options)
    : reader_(reader), options_(std::move(options)) {}

PageFetcher::~PageFetcher() {
  {
    const absl::MutexLock lock(&mu_);
    closing_ = true;
  }
  stop_.request_stop();
  for (std::thread& thread : threads_) thread.join();
}

void PageFetcher::Add(Cursor cursor) {
  added_.push_back(std::move(cursor));
}

std::optional<PageFetcher::Fetched> PageFetcher::Take() {
  if (IsForkedChild()) return Fetched{{}, ForkError()};
  const absl::MutexLock lock(&mu_);
  for (Cursor& cursor : std::exchange(added_, {})) Request(std::move(cursor));
  if (underway_ == 0) return std::nullopt;
  mu_.Await(absl::Condition(this, &PageFetcher::HasPage));
  Fetched fetched = std::move(fetched_.front());
  fetched_.pop_front();
  --underway_;
  if (!fetched.page.ok()) {
    Add(fetched.cursor);
  } else if (!IsLastPage(*fetched.page, fetched.cursor.left)) {
    Request({fetched.cursor.partition, fetched.page->next,
             fetched.cursor.left - fetched.page->entries.size()});
  }
  return fetched;
}

void PageFetcher::Request(Cursor cursor) {
  requested_.push_back(std::move(cursor));
  if (++underway_ > threads_.size()) threads_.emplace_back([this] { Work(); });
}

void PageFetcher::Work() {
  ScanOptions options = options_;
  while (auto cursor = AwaitRequest()) {
    options.partition = cursor->partition;
    options.after = cursor->after;
    options.limit = PageLimit(options_.limit, cursor->left);
    auto page = reader_.Page(options, stop_.get_token());
    const absl::MutexLock lock(&mu_);
    fetched_.push_back({*std::move(cursor), std::move(page)});
  }
}

std::optional<PageFetcher::Cursor> PageFetcher::AwaitRequest() {
  const absl::MutexLock lock(&mu_, absl::Condition(this, &PageFetcher::HasWork));
  if (closing_) return std::nullopt;
  Cursor cursor = std::move(requested_.front());
  requested_.pop_front();
  return cursor;
}

}  // namespace kvd::client
