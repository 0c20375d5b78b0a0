// One scan of a load: reads a number of records in key order. Pages may be short, so the scan can
// need several requests.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>

#include "client/client.h"
#include "client/load/operation.h"
#include "client/load/records.h"

namespace kvd::load {

class RecordScan {
 public:
  RecordScan(const RecordFormat& format, const LoadOperation& operation)
      : range_{.prefix = format.options().prefix, .start = format.Key(operation.record)},
        options_{.limit = operation.length} {}

  // The arguments for requesting the next page.
  [[nodiscard]] const client::KeyRange& range() const { return range_; }
  [[nodiscard]] const client::ScanOptions& options() const { return options_; }

  // Returns true if the scan needs another page.
  [[nodiscard]] bool OnPage(const client::ScanPage& page) {
    if (!page.entries.empty() && page.entries.front().key == range_.start) absent_ = false;
    if (page.next.empty() || page.entries.size() >= options_.limit) return false;
    options_.limit -= static_cast<uint32_t>(page.entries.size());
    options_.after = page.next;
    return true;
  }

  // Whether the record at which the scan should start was missing from the results.
  [[nodiscard]] bool absent() const { return absent_; }

 private:
  client::KeyRange range_;
  client::ScanOptions options_;
  bool absent_ = true;
};

}  // namespace kvd::load
