#include "server/storage/segments/old_segment.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <optional>
#include <utility>

#include "common/machine/owner.h"
#include "server/storage/disk_check.h"
#include "server/storage/files.h"
#include "server/storage/record.h"
#include "server/storage/segments/changes.h"
#include "server/storage/segments/index_file.h"
#include "server/storage/segments/segment_file.h"

namespace kvd::storage {
namespace {

Status AddToTable(const LogBatch& batch, EntryTable& table) {
  ChangeReader changes(batch.body);
  while (const auto change = changes.Next()) {
    if (change->kind != ChangeKind::kEntry && change->kind != ChangeKind::kMoved) continue;
    KVD_ASSIGN_OR_RETURN(const EntryRange entry, EntryOf(*change));
    AddToRuns(table[entry.group], entry, batch.body_at + change->offset);
  }
  return changes.exhausted() ? OkStatus() : MalformedRecord("changes of wrong length");
}

// Batches that are lost at the end of a segment show only by the number of the next segment's first
// batch. Without this check, an entry that they had replaced could come back.
Status CheckNextBatch(const std::string& path, SegmentNumber number, uint64_t last_batch) {
  const std::string next = path.substr(0, path.rfind('/') + 1) + SegmentName(number + 1);
  KVD_ASSIGN_OR_RETURN(const std::string bytes,
                       ReadOnlyFile(next).Read(0, kSegmentHeaderBytes + kBatchHeaderBytes));
  if (FirstBatchNumber(bytes) == last_batch + 1) return OkStatus();
  return MalformedRecord(fmt::format("{} does not go on after batch {}", next, last_batch));
}

StatusOr<EntryTable> TableOfBytes(const OldSegment& segment, std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(const SegmentHeader header, DecodeSegmentHeader(bytes));
  const SegmentScan scan = ScanSegment(bytes, segment.salt, std::nullopt);
  if (scan.batches.empty() || scan.begun || scan.stray_batch) {
    return MalformedRecord(fmt::format("at byte {}", scan.end));
  }
  KVD_RETURN_IF_ERROR(CheckNextBatch(segment.path, header.number, scan.batches.back().number));
  EntryTable table;
  for (const LogBatch& batch : scan.batches) KVD_RETURN_IF_ERROR(AddToTable(batch, table));
  return table;
}

StatusOr<EntryTable> RebuildTable(const OldSegment& segment) {
  KVD_ASSIGN_OR_RETURN(const std::string bytes, ReadOnlyFile(segment.path).Read(0, segment.bytes));
  auto table = TableOfBytes(segment, bytes);
  if (!table.ok()) return Annotate(table.status(), segment.path);
  return table;
}

StatusOr<uint64_t> ReadSalt(const ReadOnlyFile& file, SegmentNumber number) {
  KVD_ASSIGN_OR_RETURN(const std::string bytes, file.Read(0, kSegmentHeaderBytes));
  KVD_ASSIGN_OR_RETURN(const SegmentHeader header, DecodeSegmentHeader(bytes));
  if (header.number == number) return header.salt;
  return MalformedRecord(fmt::format("segment {} by its header", header.number));
}

}  // namespace

uint64_t SaveIndex(const OldSegment& segment, const EntryTable& table) {
  const std::string path = IndexPathOf(segment.path);
  const FileHandle file(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kFileMode));
  if (!file.ok()) return 0;
  machine::LeaveToOwner(path);
  const std::string bytes = EncodeIndexFile(segment.salt, table);
  if (WriteAll(file.get(), bytes, path).ok()) return bytes.size();
  unlink(path.c_str());
  return 0;
}

StatusOr<std::vector<EntryRange>> IndexedRanges(const OldSegment& segment) {
  KVD_ASSIGN_OR_RETURN(IndexSummary summary,
                       ReadIndexSummary(ReadOnlyFile(IndexPathOf(segment.path))));
  if (summary.salt != segment.salt) return MalformedRecord("index of another segment");
  return std::move(summary.ranges);
}

StatusOr<std::vector<Slot>> SlotsIn(const OldSegment& segment, const EntryRange& wanted,
                                    RebuiltTable& rebuilt) {
  auto slots = ReadIndexSlots(ReadOnlyFile(IndexPathOf(segment.path)), segment.salt, wanted);
  if (slots.ok() || slots.status().code() == StatusCode::kUnavailable) return slots;
  if (!rebuilt) {
    rebuilt = RebuildTable(segment);
    if (rebuilt->ok()) (void)SaveIndex(segment, rebuilt->value());
  }
  if (!rebuilt->ok()) return rebuilt->status();
  return FindSlots(rebuilt->value()[wanted.group], wanted);
}

StatusOr<LoadedSegment> LoadOldSegment(const std::string& path, SegmentNumber number) {
  const ReadOnlyFile file(path);
  const ReadOnlyFile index(IndexPathOf(path));
  OldSegment segment{.path = path, .bytes = file.size(), .index_bytes = index.size()};
  const auto salt = ReadSalt(file, number);
  auto summary = ReadIndexSummary(index);
  // Reading an entry needs nothing from the header, so an intact index makes up for a damaged one.
  if (summary.ok() &&
      (salt.ok() ? *salt == summary->salt : salt.status().code() == StatusCode::kDataLoss)) {
    segment.salt = summary->salt;
    return LoadedSegment{.segment = std::move(segment), .ranges = std::move(summary->ranges)};
  }
  if (!salt.ok()) return Annotate(salt.status(), path);
  segment.salt = *salt;
  KVD_ASSIGN_OR_RETURN(const EntryTable table, RebuildTable(segment));
  segment.index_bytes = SaveIndex(segment, table);
  return LoadedSegment{.segment = std::move(segment), .ranges = RangesOf(table)};
}

Status VerifyOldSegment(const OldSegment& segment) {
  ReadOnlyFile(segment.path).Evict(0, segment.bytes);
  return RebuildTable(segment).status();
}

}  // namespace kvd::storage
