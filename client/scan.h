// Reads all keys of a range, page by page: in key order with a ScanIterator, or faster and
// unordered with a PartitionWalk.
//
//   kvd::client::ScanIterator users(*client, {.prefix = "user:"});
//   while (true) {
//     const auto entry = users.Next();
//     if (!entry.ok()) return Complain(entry.error());
//     if (!*entry) break;
//     std::cout << (*entry)->key << "\n";
//   }
//
// A key that exists throughout the scan is returned exactly once, even if nodes fail. A key created
// or deleted during the scan is returned at most once. The timeout applies to each page. After an
// error the next call requests the same page again, so nothing is skipped.
//
// Both classes share the connections of a Client, and may outlive that Client.
//
// Threading: confined to one thread at a time. Background threads prefetch pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "client/answers.h"
#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

class PageFetcher;
class WalkPosition;

// Reads a range in key order, and prefetches one page. Each page queries all partitions, unless the
// prefix contains a key tag such as {u42}, which selects one partition (common/key_placement.h).
class ScanIterator {
 public:
  // Sends no request yet. ScanOptions::limit is the size of a page. The scan ends after `total`
  // entries.
  ScanIterator(const Client& client, KeyRange range, ScanOptions options = {},
               uint64_t total = UINT64_MAX);

  ScanIterator(ScanIterator&&) noexcept;
  ScanIterator& operator=(ScanIterator&&) noexcept;
  ~ScanIterator();

  // Returns the next entry in key order, or nullopt at the end of the range.
  Result<std::optional<ScanEntry>> Next();

  // Returns the next page, which may be empty, or nullopt at the end of the range. If Next() has
  // consumed a part of the current page, returns the remainder of that page.
  Result<std::optional<ScanPage>> NextPage();

 private:
  std::unique_ptr<PageFetcher> fetcher_;
  ScanPage page_;
  size_t taken_ = 0;  // Entries of `page_` already returned.
};

// Reads a range partition by partition, with four partitions in progress at a time. If the prefix
// contains a key tag, only the partition of that tag is read.
class PartitionWalk {
 public:
  // Starts a walk by fetching the partition map. Fails with kBadRequest unless ScanOptions::after
  // is empty or the position() of a walk over the same range.
  static Result<PartitionWalk> Open(const Client& client, KeyRange range, ScanOptions options = {});

  PartitionWalk(PartitionWalk&&) noexcept;
  PartitionWalk& operator=(PartitionWalk&&) noexcept;
  ~PartitionWalk();

  // Returns the next page, or nullopt at the end. A page may come from any partition and be empty.
  Result<std::optional<ScanPage>> NextPage();

  // Returns an ASCII token. Passed as ScanOptions::after, it resumes after the pages read so far.
  [[nodiscard]] std::string position() const;

  [[nodiscard]] uint32_t partitions() const;
  [[nodiscard]] uint32_t partitions_done() const;

 private:
  PartitionWalk(std::unique_ptr<PageFetcher> fetcher, std::unique_ptr<WalkPosition> position);

  std::unique_ptr<PageFetcher> fetcher_;
  std::unique_ptr<WalkPosition> position_;
};

}  // namespace kvd::client
