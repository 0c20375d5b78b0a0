#include "server/storage/segments/segment_set.h"

#include <algorithm>
#include <utility>

namespace kvd::storage {

uint64_t Segment::file_bytes() const {
  return std::max(file->header().filled_bytes, end + kBatchHeaderBytes);
}

void SegmentSet::PutRecent(const Segment& segment) {
  Segment& place = recent_[segment.file->number()];
  recent_bytes_ += segment.end - place.end;
  place = segment;
}

void SegmentSet::PutOld(SegmentNumber number, OldSegment segment) {
  if (const auto replaced = recent_.extract(number)) recent_bytes_ -= replaced.mapped().end;
  old_bytes_ += segment.bytes;
  index_bytes_ += segment.index_bytes;
  old_.emplace(number, std::move(segment));
}

RetiredSegment SegmentSet::TakeFirst() {
  if (old_.empty()) {
    const Segment segment = recent_.extract(recent_.begin()).mapped();
    recent_bytes_ -= segment.end;
    return {.path = segment.file->path(), .bytes = segment.file_bytes(), .file = segment.file};
  }
  const OldSegment segment = old_.extract(old_.begin()).mapped();
  old_bytes_ -= segment.bytes;
  index_bytes_ -= segment.index_bytes;
  return {.path = segment.path, .bytes = segment.bytes + segment.index_bytes};
}

SegmentNumber SegmentSet::first_number() const {
  return old_.empty() ? recent_.begin()->first : old_.begin()->first;
}

uint64_t SegmentSet::file_bytes() const {
  uint64_t bytes = old_bytes_ + index_bytes_;
  for (const auto& [number, segment] : recent_) bytes += segment.file_bytes();
  return bytes;
}

}  // namespace kvd::storage
