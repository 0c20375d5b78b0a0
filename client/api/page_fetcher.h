// Fetches the pages of one or several scans of a range, each scan on a thread of its own. A scan is
// one page ahead of the reader at most, which bounds the memory.
//
// Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/answers.h"
#include "client/api/range_reader.h"
#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

class PageFetcher {
 public:
  struct Cursor {
    std::optional<PartitionId> partition;
    std::string after;
    uint64_t left = UINT64_MAX;  // The scan ends after so many more entries.
  };

  struct Fetched {
    Cursor cursor;
    Result<ScanPage> page;
  };

  // `reader` must outlive this object.
  PageFetcher(const RangeReader& reader, ScanOptions options);

  // Cancels the calls in progress.
  ~PageFetcher();
  PageFetcher(const PageFetcher&) = delete;
  PageFetcher& operator=(const PageFetcher&) = delete;

  // Adds a scan, which begins with the next Take().
  void Add(Cursor cursor);

  // Waits for the next page of any scan. Returns nullopt once all scans have ended. If fetching a
  // page failed, the next Take() requests that page again.
  std::optional<Fetched> Take() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Request(Cursor cursor) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Work() ABSL_LOCKS_EXCLUDED(mu_);
  std::optional<Cursor> AwaitRequest() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool HasWork() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return closing_ || !requested_.empty();
  }
  [[nodiscard]] bool HasPage() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !fetched_.empty(); }

  const RangeReader& reader_;
  const ScanOptions options_;
  std::stop_source stop_;
  std::vector<Cursor> added_;
  size_t underway_ = 0;  // Pages that were requested and not yet taken.
  std::vector<std::thread> threads_;

  absl::Mutex mu_;
  std::deque<Cursor> requested_ ABSL_GUARDED_BY(mu_);
  std::deque<Fetched> fetched_ ABSL_GUARDED_BY(mu_);
  bool closing_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::client
