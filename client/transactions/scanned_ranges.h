// What the scans of one run of a transaction function have seen, and the stamps by which its commit
// checks that.
//
// Pure. Threading: a value.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/transaction.h"

namespace kvd::client {

// The writes of a run, by key.
using OwnWrites = std::map<std::string, BatchItem>;

// The pages of one scan.
struct StampedPages {
  std::vector<ScanEntry> entries{};
  std::map<std::string, uint64_t> stamps{};  // With the number of keys of each.
  bool is_complete = false;                  // They reach the end of the range.
};

class ScannedRanges {
 public:
  // Returns an error if a transaction cannot check these pages too.
  [[nodiscard]] std::optional<Error> RefuseExcess(const StampedPages& pages) const;

  // Adds the pages of a scan from the beginning of `range`.
  void Add(KeyRange range, const TransactionScanOptions& options, const StampedPages& pages);

  // What a scan has seen of the key, which may be that it is absent. Null: the key was not scanned,
  // or without its value.
  [[nodiscard]] const std::optional<Entry>* Find(const std::string& key) const;

  [[nodiscard]] const std::map<std::string, uint64_t>& stamps() const { return stamps_; }

 private:
  std::vector<KeyRange> covered_;
  std::map<std::string, std::optional<Entry>> entries_;  // nullopt: the value was not read.
  std::map<std::string, uint64_t> stamps_;
};

// How many stored keys a scan must read, because `written` may delete some of them.
[[nodiscard]] uint64_t StoredKeysNeeded(const KeyRange& range, uint64_t limit,
                                        const OwnWrites& written);

// The result of a scan: the `stored` entries with the writes of the run laid over them.
Result<std::vector<ScanEntry>> WithOwnWrites(std::vector<ScanEntry> stored, const KeyRange& range,
                                             const TransactionScanOptions& options,
                                             const OwnWrites& written);

// Adds to a value as a node does.
Result<int64_t> SumOf(std::string_view key, const std::optional<std::string>& value, int64_t by);

[[nodiscard]] inline bool IsIncrement(const BatchItem& item) {
  return item.action == BatchItem::Action::kIncrement;
}

}  // namespace kvd::client
