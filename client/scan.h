// Reads all keys of a range, page by page: in key order with a ScanIterator, or faster and in no
// order with a PartitionWalk.
//
//   kvd::client::ScanIterator users(*client, {.prefix = "user:"});
//   while (true) {
//     const auto entry = users.Next();
//     if (!entry.ok()) return Complain(entry.error());
//     if (!*entry) break;
//     std::cout << (*entry)->key << "\n";
//   }
//
// A key that exists throughout comes exactly once, whichever nodes fail meanwhile. A key that is
// created or deleted meanwhile comes at most once. The timeout is that of each page. After an error
// the next call asks for the same page again, so nothing is skipped.
//
// Both classes share the connections of a Client, which may be destroyed before them.
//
// Threading: confined to one thread at a time. Threads of their own fetch the next pages meanwhile.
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

// Fetches one page ahead. Every page asks all partitions, unless the prefix holds a key tag.
class ScanIterator {
 public:
  // Sends nothing yet. ScanOptions::limit is the size of a page, not of the scan.
  ScanIterator(const Client& client, KeyRange range, ScanOptions options = {});

  ScanIterator(ScanIterator&&) noexcept;
  ScanIterator& operator=(ScanIterator&&) noexcept;
  ~ScanIterator();

  // The next entry in key order; nullopt: that was all.
  Result<std::optional<ScanEntry>> Next();

  // The next page, which may be empty, or what Next() has left of one; nullopt: that was all.
  Result<std::optional<ScanPage>> NextPage();

 private:
  std::unique_ptr<PageFetcher> fetcher_;
  ScanPage page_;
  size_t taken_ = 0;  // Entries of `page_`.
};

// Reads one partition after another, four at a time, and only one if the prefix holds a key tag.
class PartitionWalk {
 public:
  // Asks for the ring. ScanOptions::after is empty, or a position() of a walk over the same range.
  // Anything else fails with kBadRequest.
  static Result<PartitionWalk> Open(const Client& client, KeyRange range, ScanOptions options = {});

  PartitionWalk(PartitionWalk&&) noexcept;
  PartitionWalk& operator=(PartitionWalk&&) noexcept;
  ~PartitionWalk();

  // The next page of some partition, which may be empty; nullopt: that was all.
  Result<std::optional<ScanPage>> NextPage();

  // One word of ASCII. A walk that is opened with it goes on after the pages returned so far.
  [[nodiscard]] std::string position() const;

  // For showing progress.
  [[nodiscard]] uint32_t partitions() const;
  [[nodiscard]] uint32_t partitions_done() const;

 private:
  PartitionWalk(std::unique_ptr<PageFetcher> fetcher, std::unique_ptr<WalkPosition> position);

  std::unique_ptr<PageFetcher> fetcher_;
  std::unique_ptr<WalkPosition> position_;
};

}  // namespace kvd::client
