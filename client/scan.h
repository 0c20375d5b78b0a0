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
// All pages show the range as it was at one moment. A scan that needs more than one page takes a
// snapshot for that, renews it while the object lives, and releases it at its end. If the snapshot
// is lost before anything was returned, the scan starts again by itself. A later loss fails the
// scan with NOT_FOUND. After any other error the next call requests the same page again, so nothing
// is skipped. The timeout applies to each request.
//
// If ScanOptions::atomic is false, a key that exists throughout the scan is returned exactly once,
// even if nodes fail. A key created or deleted during the scan is returned at most once.
//
// Both classes share the connections of a Client, and may outlive that Client.
//
// Threading: confined to one thread at a time. A scan of several pages has background threads,
// which prefetch pages and renew the snapshot.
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

class OrderedScan;
class RangeWalk;

// Reads a range in key order. It reads about 4 MiB ahead before it returns anything, so most scans
// have released their snapshot by then. A longer scan starts again, and is then one page ahead.
// Each page queries all partitions, unless the prefix contains a key tag such as {u42}, which
// selects one partition (common/key_placement.h).
class ScanIterator {
 public:
  // Sends no request yet. The scan ends after `total` entries. ScanOptions::limit is the size of a
  // page, but an atomic scan that begins with Next() uses the longest pages.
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
  std::unique_ptr<OrderedScan> scan_;
  ScanPage page_;
  size_t taken_ = 0;  // Entries of `page_` already returned.
};

// Reads a range partition by partition, with four partitions in progress at a time. If the prefix
// contains a key tag, only the partition of that tag is read. A range that fits into one page takes
// one request, however many partitions there are.
class PartitionWalk {
 public:
  // Starts a walk by fetching the partition map. Fails with kBadRequest unless ScanOptions::after
  // is empty or the position() of a walk over the same range.
  static Result<PartitionWalk> Open(const Client& client, KeyRange range, ScanOptions options = {});

  PartitionWalk(PartitionWalk&&) noexcept;
  PartitionWalk& operator=(PartitionWalk&&) noexcept;
  ~PartitionWalk();

  // Returns the next page, or nullopt at the end. A page may come from any partitions and be empty.
  Result<std::optional<ScanPage>> NextPage();

  // Returns an ASCII token. Passed as ScanOptions::after, it resumes after the pages read so far.
  // The resumed walk shows a later state than this one.
  [[nodiscard]] std::string position() const;

  // Returns the token of the snapshot that the latest page is from, or an empty string. Pass it as
  // PartsReadOptions::cut to read that page's keys with parts in the same state.
  [[nodiscard]] std::string snapshot() const;

  [[nodiscard]] uint32_t partitions() const;
  [[nodiscard]] uint32_t partitions_done() const;

 private:
  explicit PartitionWalk(std::unique_ptr<RangeWalk> walk);

  std::unique_ptr<RangeWalk> walk_;
};

}  // namespace kvd::client
