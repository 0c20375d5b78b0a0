// The format of a log segment: a header, consecutive batches, then zeros in place of the next batch
// header. The bytes after those zeros are ignored; a recycled file has stale data there.
//
//   segment   a record (record.h) of number u64 | salt u64 | filled u64
//   batch     magic u32 | body length u32 | number u64 | checksum of the body u64
//             | checksum u64 of the salt and all that precedes it | body
//   body      changes, see changes.h
//
// Every segment has its own random salt, so that neither stale bytes of a recycled file nor a value
// that looks like a batch is ever mistaken for a batch.
//
// A batch and the zeros after it are one write. Nonzero bytes after the last intact batch therefore
// mean a torn write or damage.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace kvd::storage {

using SegmentNumber = uint32_t;  // From 1, consecutive, never reused within a log.

struct SegmentHeader {
  SegmentNumber number = 0;
  uint64_t salt = 0;
  uint64_t filled_bytes = 0;  // The initial size of the file. The file never gets shorter.

  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;
};

inline constexpr uint32_t kSegmentHeaderBytes = 30;
inline constexpr uint32_t kBatchHeaderBytes = 32;

// The size limit of a batch, including its header. Offsets within a segment have 32 bits.
inline constexpr uint64_t kMaxSegmentBytes = uint64_t{3} << 30U;

[[nodiscard]] std::string EncodeSegmentHeader(const SegmentHeader& header);

// Decodes the header at the start of `bytes`, a segment's content. Errors as in record.h.
[[nodiscard]] StatusOr<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);

// Encodes a batch (header and `body`), followed by kBatchHeaderBytes zeros.
[[nodiscard]] std::string EncodeBatch(uint64_t salt, uint64_t number, std::string_view body);

// Like EncodeBatch(), in place. `batch` holds kBatchHeaderBytes arbitrary bytes, then the body.
void SealBatch(uint64_t salt, uint64_t number, std::string& batch);

// The number of the first batch of `segment`. Reads only two headers; nullopt if one is damaged.
[[nodiscard]] std::optional<uint64_t> FirstBatchNumber(std::string_view segment);

struct LogBatch {
  uint64_t number = 0;
  uint32_t body_at = 0;   // The offset of the body in the segment.
  std::string_view body;  // Points into the segment's bytes.

  [[nodiscard]] uint64_t end() const { return uint64_t{body_at} + body.size(); }
};

// Decodes the batch at offset `at` of the bytes `segment`; nullopt unless the batch is intact.
[[nodiscard]] std::optional<LogBatch> ReadBatch(std::string_view segment, uint64_t at,
                                                uint64_t salt);

struct SegmentScan {
  std::vector<LogBatch> batches;       // The segment's intact, consecutively numbered batches.
  uint64_t end = kSegmentHeaderBytes;  // The offset after the last intact batch.
  bool begun = false;                  // Nonzero bytes follow `end`: a torn write or damage.
  // The number in an intact batch header that is out of sequence or follows the damage at `end`.
  std::optional<uint64_t> stray_batch;
};

// Finds the batches in `segment`. `expected` is the required number of the first batch; nullopt
// accepts any number.
[[nodiscard]] SegmentScan ScanSegment(std::string_view segment, uint64_t salt,
                                      std::optional<uint64_t> expected);

}  // namespace kvd::storage
