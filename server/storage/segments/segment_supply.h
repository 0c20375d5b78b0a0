// Prepares the next segment file of the log in advance, recycling an obsolete segment if there is
// one. Filling, syncing and renaming a file takes too long to do during an append.
//
// Owns: a thread, because this work consists of waiting for the disk. If the appending thread did
// it in pieces, it would delay acknowledgements.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "common/status.h"
#include "server/storage/first_error.h"
#include "server/storage/segments/segment_file.h"

namespace kvd::storage {

struct RetiredSegment {
  std::string path;
  uint64_t bytes = 0;
  std::shared_ptr<SegmentFile> file = nullptr;  // Null for an old segment (old_segment.h).
};

class SegmentSupply {
 public:
  struct Options {
    std::string folder;
    uint64_t segment_bytes = 0;
    std::vector<std::string> spares = {};          // The names of recyclable files in the folder.
    std::shared_ptr<SegmentFile> ready = nullptr;  // An already prepared segment, or null.
  };

  // Errors outside of an append are reported to `first_error`, which must outlive this.
  SegmentSupply(Options options, FirstError& first_error);

  // Stops the thread and abandons pending work.
  ~SegmentSupply();
  SegmentSupply(const SegmentSupply&) = delete;
  SegmentSupply& operator=(const SegmentSupply&) = delete;

  // Starts preparing segment `number`. No-op if it was already requested. Without `with_zeros` a
  // new file stays empty, and grows with its batches.
  void Prepare(SegmentNumber number, bool with_zeros);

  // Waits for segment `number` and returns it. If the file is still being filled with zeros, the
  // filling is abandoned after the current 512 KiB, so that the append does not wait long.
  [[nodiscard]] StatusOr<std::shared_ptr<SegmentFile>> Take(SegmentNumber number);

  // Keeps a segment that the log no longer needs as a spare, or removes it. Segments are retired in
  // order, each durably before the next, so that a crash never leaves a gap.
  void Retire(RetiredSegment segment);

  // The size of the retired segments that are still on disk.
  [[nodiscard]] uint64_t retired_bytes() const { return retired_bytes_; }

 private:
  void Run();
  void RemoveSpare();
  // Removes most spares if no work comes soon.
  void AwaitWork(std::unique_lock<std::mutex>& lock);
  [[nodiscard]] Status Put(const RetiredSegment& segment);
  [[nodiscard]] StatusOr<std::shared_ptr<SegmentFile>> Make(SegmentNumber number, bool with_zeros);
  [[nodiscard]] SegmentFile::Filling HowToFill();

  const std::string folder_;
  const uint64_t segment_bytes_;
  FirstError& first_error_;
  std::vector<std::string> spares_;  // Names of recyclable files. Used only by `thread_`.
  std::atomic<uint64_t> retired_bytes_ = 0;

  // A std::mutex, because Abseil's thread analysis does not follow a condition variable.
  std::mutex mu_;
  std::condition_variable changed_;
  std::deque<RetiredSegment> retired_;
  SegmentNumber wanted_ = 0;  // The last segment requested.
  SegmentNumber made_ = 0;    // The last segment prepared, successfully or not.
  StatusOr<std::shared_ptr<SegmentFile>> ready_;
  bool with_zeros_ = true;  // How `wanted_` was requested.
  bool awaited_ = false;    // A thread is waiting in Take().
  bool stopping_ = false;

  std::thread thread_;  // Declared last, because the thread uses the other members.
};

[[nodiscard]] SegmentHeader NewSegmentHeader(SegmentNumber number, uint64_t bytes);

}  // namespace kvd::storage
