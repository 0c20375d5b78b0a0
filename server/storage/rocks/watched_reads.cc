#include "server/storage/rocks/watched_reads.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/storage/disk_check.h"

namespace kvd::storage {
namespace {

// The kernel's cache answers within this time, plus a nanosecond for each byte. A read scores one
// point for each such time that it takes, but few enough that one preempted read decides nothing.
constexpr Duration kCachedRead = std::chrono::microseconds(50);
constexpr int64_t kMaxScoreOfRead = 100;
constexpr int64_t kSlowScore = 250;
constexpr int64_t kMaxScore = 1000;

constexpr Duration kSlowFor = std::chrono::seconds(30);

thread_local WatchedReads::Ban* ban_of_thread = nullptr;

}  // namespace

WatchedReads::Ban::Ban() {
  ban_of_thread = this;
}

WatchedReads::Ban::~Ban() {
  ban_of_thread = nullptr;
}

class WatchedReads::File final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  File(std::unique_ptr<rocksdb::FSRandomAccessFile> file, WatchedReads& reads)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), reads_(reads) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (ban_of_thread != nullptr) {
      ban_of_thread->was_hit = true;
      return rocksdb::IOStatus::Busy();
    }
    if (has_failed_) {
      const absl::MutexLock lock(&mu_);
      if (const auto bad = failures_.find(offset); bad != failures_.end()) return bad->second;
    }
    const Time begun = std::chrono::steady_clock::now();
    errno = 0;
    rocksdb::IOStatus read = target()->Read(offset, bytes, options, result, scratch, debug);
    if (read.ok() && !use_direct_io()) reads_.OnRead(bytes, begun);
    if (read.ok() || !IsMediaError(errno)) return read;
    const absl::MutexLock lock(&mu_);
    has_failed_ = true;
    return failures_[offset] = rocksdb::IOStatus::Corruption(read.ToString());
  }

 private:
  WatchedReads& reads_;
  mutable std::atomic<bool> has_failed_ = false;
  mutable absl::Mutex mu_;
  mutable std::map<uint64_t, rocksdb::IOStatus> failures_ ABSL_GUARDED_BY(mu_);  // By offset.
};

rocksdb::IOStatus WatchedReads::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* debug) {
  errno = 0;
  rocksdb::IOStatus opened = target()->NewRandomAccessFile(path, options, file, debug);
  if (!opened.ok() && IsMediaError(errno)) return rocksdb::IOStatus::Corruption(opened.ToString());
  if (opened.ok()) *file = std::make_unique<File>(std::move(*file), *this);
  return opened;
}

void WatchedReads::OnRead(size_t bytes, Time begun) {
  const Time now = std::chrono::steady_clock::now();
  const int64_t points = (now - begun) / (kCachedRead + std::chrono::nanoseconds(bytes));
  const int64_t score = score_;
  if (points > 0) {
    score_ = std::min(score + std::min(points, kMaxScoreOfRead), kMaxScore);
    last_slow_read_ = now;
  } else if (score > 0) {
    score_ = score - 1;
  }
}

bool WatchedReads::is_slow() const {
  return score_ >= kSlowScore &&
         std::chrono::steady_clock::now() < last_slow_read_.load() + kSlowFor;
}

}  // namespace kvd::storage
