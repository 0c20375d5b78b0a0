// Verifies the checksums of a database's files, so that damage is found before its replica is
// needed to mend other damage. The database keeps what is found. Private to rocks/.
//
// Each file is due once in a period, at a time of the wall clock that follows from its name. That
// spreads the work, and a restart loses no progress. All files are due at the start if damage was
// found in an earlier run.
//
// The *startup files* count as one file. They are those that only the next start would read: the
// MANIFEST, and the files of RocksStoreOptions::verify_other_files.
//
// Owns: a thread. Threading: thread-safe.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "common/clock.h"
#include "common/status.h"
#include "server/storage/rocks/database.h"
#include "server/storage/store.h"

namespace kvd::storage {

class Scrubber {
 public:
  using VerifyOthers = std::function<Status(const IsCancelled&)>;  // May be empty.

  // `db` must outlive this object. A `period` of zero verifies nothing by the clock.
  Scrubber(const Database& db, Duration period, VerifyOthers verify_others);
  ~Scrubber();
  Scrubber(const Scrubber&) = delete;
  Scrubber& operator=(const Scrubber&) = delete;

  // See Store::VerifyFiles(). The files of the key index count for every partition. Reads at full
  // speed, on the calling thread.
  [[nodiscard]] Status VerifyFiles(PartitionId partition, uint64_t run,
                                   const IsCancelled& is_cancelled) ABSL_LOCKS_EXCLUDED(mu_);

  void AddTo(RocksFigures& figures) const;

 private:
  void Run();
  void VerifyDue(UnixMillis after, UnixMillis through);

  // These record the damage that they find. They fail only if the check is incomplete.
  [[nodiscard]] Status VerifyAll();
  [[nodiscard]] Status Verify(const Database::File& file,
                              const std::shared_ptr<rocksdb::RateLimiter>& pace);
  [[nodiscard]] Status VerifyStartupFiles(const IsCancelled& is_cancelled) const;
  [[nodiscard]] Status VerifyStartupFilesSlowly() const;
  [[nodiscard]] Status Record(const Status& verified) const;

  const Database& db_;
  const Duration period_;
  const VerifyOthers verify_others_;
  const std::shared_ptr<rocksdb::RateLimiter> pace_;
  std::atomic<uint64_t> verified_bytes_ = 0;
  std::atomic<uint64_t> due_bytes_ = 0;
  absl::Mutex mu_;
  std::map<uint64_t, std::set<std::string>> runs_ ABSL_GUARDED_BY(mu_);  // Their verified files.
  absl::Notification stop_;
  std::thread thread_;
};

}  // namespace kvd::storage
