// The records of a load: their numbers, keys and values.
//
// Every key is a prefix and a number, zero-padded to a fixed size. A load touches no other keys.
// Values are random bytes.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/random.h"

namespace kvd::load {

// Builds the keys and values of records. Pure. Threading: immutable.
class RecordFormat {
 public:
  // The minimum number of digits in a key, enough for 10^12 records.
  static constexpr size_t kMinDigits = 12;
  static constexpr uint64_t kMaxRecords = 1'000'000'000;

  // Every prefix begins with this, so that a load cannot overwrite or delete other keys.
  static constexpr std::string_view kRoot = "bench/";

  struct Options {
    std::string prefix = std::string(kRoot);
    size_t key_bytes = 24;  // The size of each key; at least the prefix's size plus kMinDigits.
    size_t value_bytes = 1024;
  };
  explicit RecordFormat(Options options);

  // The key of a record, such as "bench/000000000000000042".
  [[nodiscard]] std::string Key(uint64_t record) const;

  // Returns a value that cannot be compressed. The view is valid as long as this object.
  [[nodiscard]] std::string_view Value(Random& random) const;

  [[nodiscard]] const Options& options() const { return options_; }

 private:
  const Options options_;
  std::string noise_;  // Random bytes from which Value() takes substrings.
};

// Tracks the number of records during concurrent inserts.
//
// Threading: thread-safe, by one lock held for a few instructions.
class RecordCount {
 public:
  // Records 0 to `count` - 1 already exist.
  explicit RecordCount(uint64_t count) : count_(count), next_(count) {}

  // Returns n such that records 0 to n - 1 all exist. Records beyond a missing one do not count.
  [[nodiscard]] uint64_t count() const { return count_.load(); }

  // Reserves the number of a record to insert. REQUIRES: EndInsert() follows.
  [[nodiscard]] uint64_t BeginInsert() ABSL_LOCKS_EXCLUDED(mu_);

  // Finishes the insert of `record`. If `inserted` is false (it failed or its outcome is unknown),
  // BeginInsert() returns the same record number again, so that the numbering has no gap.
  void EndInsert(uint64_t record, bool inserted) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  std::atomic<uint64_t> count_;
  absl::Mutex mu_;
  uint64_t next_ ABSL_GUARDED_BY(mu_);
  std::set<uint64_t> inserted_ ABSL_GUARDED_BY(mu_);  // Inserted records above the first gap.
  std::vector<uint64_t> again_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::load
