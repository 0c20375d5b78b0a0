#include "server/storage/segments/segment_supply.h"

#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <random>
#include <utility>

#include "common/check.h"
#include "server/storage/files.h"

namespace kvd::storage {
namespace {

// A flush retires many segments at once, and a busy log soon needs as many again. Writing a new
// file takes much more CPU time than overwriting one.
constexpr size_t kMaxSpares = 16;
constexpr size_t kMaxIdleSpares = 2;
constexpr std::chrono::seconds kIdleAfter{1};
// A truncation may retire thousands of segments. An append waits for at most this many.
constexpr int kMaxRetiredInARow = 4;
constexpr const char* kNewName = "new-segment";

}  // namespace

SegmentHeader NewSegmentHeader(SegmentNumber number, uint64_t bytes) {
  std::random_device machine;
  const uint64_t salt = (uint64_t{machine()} << 32U) | machine();
  return {.number = number, .salt = salt, .filled_bytes = bytes};
}

SegmentSupply::SegmentSupply(Options options, FirstError& first_error)
    : folder_(std::move(options.folder)),
      segment_bytes_(options.segment_bytes),
      first_error_(first_error),
      spares_(std::move(options.spares)),
      wanted_(options.ready ? options.ready->number() : 0),
      made_(wanted_),
      ready_(std::move(options.ready)),
      thread_([this] { Run(); }) {}

SegmentSupply::~SegmentSupply() {
  {
    const std::lock_guard lock(mu_);
    stopping_ = true;
    changed_.notify_all();
  }
  thread_.join();
  while (spares_.size() > kMaxIdleSpares) RemoveSpare();
}

void SegmentSupply::Prepare(SegmentNumber number, bool with_zeros) {
  const std::lock_guard lock(mu_);
  if (wanted_ >= number) return;
  wanted_ = number;
  with_zeros_ = with_zeros;
  changed_.notify_all();
}

StatusOr<std::shared_ptr<SegmentFile>> SegmentSupply::Take(SegmentNumber number) {
  Prepare(number, /*with_zeros=*/true);
  std::unique_lock lock(mu_);
  KVD_CHECK_OP(==, wanted_, number);
  awaited_ = true;
  changed_.wait(lock, [&] { return made_ == number; });
  awaited_ = false;
  return std::exchange(ready_, nullptr);
}

void SegmentSupply::Retire(RetiredSegment segment) {
  const std::lock_guard lock(mu_);
  retired_bytes_ += segment.bytes;
  retired_.push_back(std::move(segment));
  changed_.notify_all();
}

SegmentFile::Filling SegmentSupply::HowToFill() {
  const std::lock_guard lock(mu_);
  if (stopping_) return SegmentFile::Filling::kStop;
  return awaited_ ? SegmentFile::Filling::kLeave : SegmentFile::Filling::kGoOn;
}

void SegmentSupply::RemoveSpare() {
  unlink((folder_ + "/" + spares_.back()).c_str());  // If it stays, the next start finds it.
  spares_.pop_back();
}

void SegmentSupply::AwaitWork(std::unique_lock<std::mutex>& lock) {
  const auto has_work = [this] { return stopping_ || !retired_.empty() || made_ < wanted_; };
  if (spares_.size() > kMaxIdleSpares) changed_.wait_for(lock, kIdleAfter, has_work);
  while (spares_.size() > kMaxIdleSpares && !has_work()) {
    lock.unlock();
    RemoveSpare();
    lock.lock();
  }
  changed_.wait(lock, has_work);
}

void SegmentSupply::Run() {
  std::unique_lock lock(mu_);
  while (true) {
    AwaitWork(lock);
    if (stopping_) return;
    // Retire first: the next segment may recycle one of these files.
    for (int count = 0; count < kMaxRetiredInARow && !retired_.empty(); ++count) {
      RetiredSegment segment = std::move(retired_.front());
      retired_.pop_front();
      lock.unlock();
      if (const Status put = Put(segment); !put.ok()) first_error_.Fail(put);
      segment.file.reset();  // Closing a removed file frees its blocks, which may take long.
      retired_bytes_ -= segment.bytes;
      lock.lock();
    }
    if (stopping_ || made_ == wanted_) continue;
    const SegmentNumber number = wanted_;
    const bool with_zeros = with_zeros_;
    lock.unlock();
    auto made = Make(number, with_zeros);
    lock.lock();
    ready_ = std::move(made);
    made_ = number;
    changed_.notify_all();
  }
}

Status SegmentSupply::Put(const RetiredSegment& segment) {
  const std::shared_ptr<SegmentFile>& file = segment.file;
  if (file == nullptr) {
    KVD_RETURN_IF_ERROR(RemoveFile(segment.path));
    unlink(IndexPathOf(segment.path).c_str());  // If it stays, the next start removes it.
    return OkStatus();
  }
  // A file that a reader still has open must not be overwritten, so it is unlinked, not recycled.
  const bool recycle =
      spares_.size() < kMaxSpares && file.use_count() == 1 && 2 * segment.bytes >= segment_bytes_;
  if (!recycle) return RemoveFile(file->path());
  const std::string name = SpareName(file->number());
  if (rename(file->path().c_str(), (folder_ + "/" + name).c_str()) != 0) {
    return ErrnoStatus("rename " + file->path());
  }
  spares_.push_back(name);
  return SyncFolder(folder_);
}

StatusOr<std::shared_ptr<SegmentFile>> SegmentSupply::Make(SegmentNumber number, bool with_zeros) {
  const uint64_t bytes = with_zeros || !spares_.empty() ? segment_bytes_ : 0;
  std::string from = kNewName;
  if (!spares_.empty()) {
    from = std::move(spares_.back());
    spares_.pop_back();
  }
  return SegmentFile::Make(folder_, from, NewSegmentHeader(number, bytes),
                           [this] { return HowToFill(); });
}

}  // namespace kvd::storage
