// The pages of a ScanIterator, which all show one state unless its options say otherwise.
//
// If the first page is not all of the scan, the scan reads up to 4 MiB ahead in a brief snapshot.
// Most scans thus release their snapshot before they deliver anything, however slow their reader
// is. A longer one starts again in a lasting snapshot, and keeps that until its last page. If the
// first page has many keys, the scan takes the lasting snapshot at once.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "client/api/owned_snapshot.h"
#include "client/api/page_fetcher.h"
#include "client/api/range_reader.h"
#include "client/client.h"

namespace kvd::client {

class OrderedScan {
 public:
  // Whether the caller sees where pages end. If it does not, ScanOptions::limit need not be kept.
  enum class Unit : uint8_t { kPages, kEntries };

  OrderedScan(const Client& client, KeyRange range, ScanOptions options, uint64_t total);

  // Returns the next page, or nullopt at the end. After an error the next call tries the same step
  // again. Only the `unit` of the first call counts.
  Result<std::optional<ScanPage>> NextPage(Unit unit);

 private:
  [[nodiscard]] std::optional<Error> Begin(Unit unit);
  [[nodiscard]] std::optional<Error> BeginInSnapshot(ScanOptions options, bool has_many_keys);

  // Prepares to fetch the pages that follow those of `read_ahead_`. REQUIRES: it has the first
  // page.
  void ContinueAfterReadAhead(ScanOptions options);

  RangeReader reader_;
  const ScanOptions options_;
  const uint64_t total_;
  bool has_begun_ = total_ == 0;
  std::deque<ScanPage> read_ahead_;          // These are delivered before those of `fetcher_`.
  std::unique_ptr<OwnedSnapshot> snapshot_;  // Null unless `fetcher_` reads from it.
  std::optional<PageFetcher> fetcher_;
};

}  // namespace kvd::client
