#include "server/storage/segments/verify_segment.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>

#include "server/storage/disk_check.h"
#include "server/storage/segments/batch.h"

namespace kvd::storage {

Status VerifySegment(const Segment& segment, bool is_last) {
  const std::string& path = segment.file->path();
  const SegmentHeader& header = segment.file->header();
  const auto damaged_at = [&](uint64_t offset) {
    return MakeStatus(StatusCode::kDataLoss, fmt::format("{}: damaged at byte {}", path, offset));
  };
  KVD_ASSIGN_OR_RETURN(const std::string bytes,
                       is_last ? ReadFromDisk(path, 0, segment.end) : ReadFromDisk(path));
  if (!bytes.starts_with(EncodeSegmentHeader(header))) return damaged_at(0);
  const SegmentScan scan = ScanSegment(bytes, header.salt, std::nullopt);
  if (scan.end != segment.end || scan.begun) return damaged_at(scan.end);
  if (header.filled_bytes <= bytes.size()) return OkStatus();
  KVD_ASSIGN_OR_RETURN(const std::string last_byte, ReadFromDisk(path, header.filled_bytes - 1, 1));
  return last_byte.empty() ? MakeStatus(StatusCode::kDataLoss, path + ": is truncated")
                           : OkStatus();
}

Status VerifyPreparedSegment(const std::string& path) {
  const auto bytes = ReadFromDisk(path, 0, kSegmentHeaderBytes);
  if (bytes.ok()) return Annotate(DecodeSegmentHeader(*bytes).status(), path);
  return bytes.status().code() == StatusCode::kNotFound ? OkStatus() : bytes.status();
}

}  // namespace kvd::storage
