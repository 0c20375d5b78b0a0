// The segments that a log uses, and their total size. They have consecutive numbers: first come the
// old ones (old_segment.h), then the recent ones, whose files are open.
//
// Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "server/storage/segments/old_segment.h"
#include "server/storage/segments/segment_file.h"
#include "server/storage/segments/segment_supply.h"

namespace kvd::storage {

struct Segment {
  std::shared_ptr<SegmentFile> file;
  uint64_t end = 0;  // The offset after the segment's last batch.

  [[nodiscard]] uint64_t file_bytes() const;
};

class SegmentSet {
 public:
  // Both add a segment, or replace the recent one of that number.
  void PutRecent(const Segment& segment);
  void PutOld(SegmentNumber number, OldSegment segment);

  // These three require a segment.
  [[nodiscard]] RetiredSegment TakeFirst();
  [[nodiscard]] SegmentNumber first_number() const;
  [[nodiscard]] const Segment& last() const { return recent_.rbegin()->second; }

  [[nodiscard]] const std::map<SegmentNumber, Segment>& recent() const { return recent_; }
  [[nodiscard]] const std::map<SegmentNumber, OldSegment>& old() const { return old_; }
  [[nodiscard]] size_t size() const { return old_.size() + recent_.size(); }
  [[nodiscard]] bool empty() const { return recent_.empty(); }

  // The size of the old segments, and of what was written to the recent ones.
  [[nodiscard]] uint64_t used_bytes() const { return old_bytes_ + recent_bytes_; }

  // The size of all segments and index files.
  [[nodiscard]] uint64_t file_bytes() const;

 private:
  std::map<SegmentNumber, OldSegment> old_;
  std::map<SegmentNumber, Segment> recent_;
  uint64_t old_bytes_ = 0;
  uint64_t index_bytes_ = 0;
  uint64_t recent_bytes_ = 0;
};

}  // namespace kvd::storage
