// One file of the log. It is filled with zeros in advance, or recycled, so that writing into it
// changes no metadata of the file system. A synced write is then one write to the disk.
//
// Threading: thread-safe. Each byte range must be written by one thread, and read only afterwards.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"
#include "server/storage/files.h"
#include "server/storage/segments/batch.h"

namespace kvd::storage {

// A segment's name is like "0000000012.segment". A spare is an unused file kept for recycling.
[[nodiscard]] std::string SegmentName(SegmentNumber number);
[[nodiscard]] std::optional<SegmentNumber> NumberOfSegment(std::string_view name);
[[nodiscard]] std::string SpareName(SegmentNumber number);
[[nodiscard]] bool IsSpare(std::string_view name);

// The path or name of a segment's index file (index_file.h), from that of the segment.
[[nodiscard]] std::string IndexPathOf(std::string_view segment);
[[nodiscard]] std::optional<SegmentNumber> NumberOfIndex(std::string_view name);

class SegmentFile {
 public:
  // Opens an existing file and reads its header. Errors name the path. Their codes are as in
  // record.h for the header, and otherwise as in files.h.
  [[nodiscard]] static StatusOr<std::shared_ptr<SegmentFile>> Open(const std::string& path);

  // Whether to continue filling a file with zeros.
  enum class Filling : uint8_t {
    kGoOn,
    kLeave,  // The file is needed now. Leave it empty; appends will grow it.
    kStop    // The file is no longer needed.
  };

  // Turns the file `from` in `folder` into segment `header.number`, durable on return. Creates the
  // file if needed, fills it with zeros to `header.filled_bytes`, and renames it. Calls `how` after
  // every 512 KiB. On a full disk or after kLeave the file is left unfilled, and grows with
  // appends. Returns CANCELLED after kStop.
  [[nodiscard]] static StatusOr<std::shared_ptr<SegmentFile>> Make(
      const std::string& folder, const std::string& from, SegmentHeader header,
      const std::function<Filling()>& how);

  SegmentFile(std::string path, std::unique_ptr<FileHandle> file, const SegmentHeader& header)
      : path_(std::move(path)), file_(std::move(file)), header_(header) {}

  [[nodiscard]] const SegmentHeader& header() const { return header_; }
  [[nodiscard]] SegmentNumber number() const { return header_.number; }
  [[nodiscard]] const std::string& path() const { return path_; }

  // Reads `bytes` bytes at `offset`. DATA_LOSS if the file ends before `offset + bytes`.
  [[nodiscard]] StatusOr<std::string> Read(uint64_t offset, uint64_t bytes) const;

  [[nodiscard]] Status WriteSynced(uint64_t offset, std::string_view bytes) const;

 private:
  const std::string path_;
  const std::unique_ptr<FileHandle> file_;
  const SegmentHeader header_;
};

}  // namespace kvd::storage
