// The requests of one call that reads a range, and the rules by which such a call shows one state.
//
// The call first asks for an atomic page. If that page is all that the call needs, it is the
// answer. Otherwise the call discards it, and reads from a snapshot. A cluster below feature level
// 11 does not confirm that a page is atomic. There a call goes on with plain pages, unless
// ScanOptions::atomic is true.
//
// Threading: Page() is thread-safe. The other methods must not run concurrently with it.
#pragma once

#include <any>
#include <atomic>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/api/owned_snapshot.h"
#include "client/api/snapshot_restarts.h"
#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

// Lowers ScanOptions::limit so that a page, and thus its cursor, ends within `left` entries.
[[nodiscard]] uint32_t PageLimit(uint32_t limit, uint64_t left);

// Whether a scan that wants at most `left` more entries ends with `page`.
[[nodiscard]] inline bool IsLastPage(const ScanPage& page, uint64_t left) {
  return page.next.empty() || page.entries.size() >= left;
}

// Whether a call must discard its first page, and read from a snapshot. `is_enough` says whether
// that page has all the entries that the call needs.
[[nodiscard]] bool NeedsSnapshot(const ScanOptions& options, const ScanPage& first, bool is_enough);

// Adds advice to the error of a call that has lost the snapshot which it took by itself. Returns
// any other error unchanged.
[[nodiscard]] Error ExplainLostSnapshot(Error error);

class RangeReader {
 public:
  // Consecutive pages of a range.
  struct Pages {
    std::vector<ScanPage> pages{};
    bool is_complete = false;  // They reach the end of the range, or the number of entries wanted.
  };

  RangeReader(const Client& client, KeyRange range);

  // Fetches one page. Whatever the options demand, the caller must check ScanPage::atomic.
  Result<ScanPage> Page(const ScanOptions& options, const std::stop_token& stop = {}) const;

  // Fetches pages until they have `entries` entries, or until they take about `bytes` of memory.
  Result<Pages> ReadPages(ScanOptions options, uint64_t entries, uint64_t bytes = UINT64_MAX) const;

  // Lets later pages have as many bytes as the nodes allow, unless their options set a limit or the
  // link is slow. An ordered page of a snapshot costs a seek in every partition, so few long pages
  // are cheaper than many short ones.
  void PreferLongPages() { prefers_long_pages_ = true; }

  Result<std::unique_ptr<OwnedSnapshot>> TakeSnapshot(OwnedSnapshot::Lifetime lifetime,
                                                      const ScanOptions& options) const;
  [[nodiscard]] SnapshotRestarts RestartsFor(const ScanOptions& options) const;

  // Takes a snapshot, and calls `read` with options that read from it. If the snapshot is lost,
  // both steps are repeated with a lasting one. After a success the snapshot is moved to `kept`, or
  // released if that is null.
  template <typename Answer, typename Read>
  Result<Answer> ReadInSnapshot(ScanOptions options, const Read& read,
                                std::unique_ptr<OwnedSnapshot>* kept = nullptr) const {
    using Lifetime = OwnedSnapshot::Lifetime;
    SnapshotRestarts restarts = RestartsFor(options);
    for (auto lifetime = kept != nullptr ? Lifetime::kLasting : Lifetime::kBrief;;
         lifetime = Lifetime::kLasting) {
      auto snapshot = TakeSnapshot(lifetime, options);
      if (!snapshot.ok()) return snapshot.error();
      options.snapshot = (*snapshot)->token();
      Result<Answer> answer = read(options);
      if (answer.ok()) {
        if (kept != nullptr) *kept = *std::move(snapshot);
        return answer;
      }
      if (!restarts.Allow(answer.error())) return ExplainLostSnapshot(answer.error());
    }
  }

 private:
  const std::shared_ptr<Core> core_;
  const KeyRange range_;
  const std::any context_;  // The AttemptInfo::context of the thread that began the call.
  bool prefers_long_pages_ = false;
  mutable std::atomic<bool> was_last_page_slow_ = false;
};

}  // namespace kvd::client
