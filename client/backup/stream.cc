#include "client/backup/stream.h"

#include <fmt/format.h>

#include <string_view>
#include <vector>

#include <optional>
#include <utility>
#include "common/bytes.h"

namespace kvd::backup {
namespace {

constexpr std::string_view kStreamMagic = "KVDPIPE\n";

std::string Framed(std::string_view bytes) {
  return ByteWriter().String(bytes).Take();
}

Status WritePartition(Source& source, Manifest& manifest, const ByteSink& sink,
                      const PieceSizes& sizes) {
  Spool spool;
  uint64_t bytes = 0;
  const auto hold_back = [&](const Piece& piece) {
    bytes += piece.bytes.size();
    return spool.Append(Framed(piece.bytes));
  };
  const auto partition = static_cast<uint32_t>(manifest.partitions.size());
  const bool is_last = partition + 1 == manifest.partition_count;
  source.Expect(is_last ? std::nullopt : std::optional(Source::Start{partition + 1}));
  KVD_ASSIGN_OR_RETURN(auto record, CopyPartition(source, partition, {}, sizes, hold_back));
  KVD_RETURN_IF_ERROR(sink(Framed(EncodePartition(record))));
  manifest.partitions.push_back(std::move(record));
  manifest.written_bytes += bytes;
  return spool.Drain(sink);
}

}  // namespace

StatusOr<Manifest> WriteStream(Source& source, Manifest manifest, const ByteSink& sink,
                               PieceSizes sizes) {
  sizes.values_of_key_list = sizes.values;  // Every key list has exactly one piece of values.
  // The header is held back until the first partition is ready, so a refused backup writes nothing.
  std::optional<Manifest> head = manifest;
  const ByteSink write = [&](std::string_view bytes) {
    if (auto unwritten = std::exchange(head, std::nullopt)) {
      manifest.is_one_moment = unwritten->is_one_moment = source.is_one_moment();
      KVD_RETURN_IF_ERROR(sink(std::string(kStreamMagic) + Framed(EncodeManifest(*unwritten))));
    }
    return sink(bytes);
  };
  while (!manifest.is_complete()) {
    Status written = WritePartition(source, manifest, write, sizes);
    const bool may_repeat =
        written.code() == StatusCode::kAborted || (written.code() == kStartOver && head);
    if (!written.ok() && !may_repeat) return written;
  }
  manifest.finished_at = source.Now();
  KVD_RETURN_IF_ERROR(write(Framed(EncodeManifest(manifest))));
  return manifest;
}

StatusOr<Manifest> StreamReader::ReadAll(const Visitor& visit, const HeadVisitor& on_head) {
  KVD_RETURN_IF_ERROR(ReadMagic());
  auto manifest = ReadFrames(visit, on_head);
  if (!IsDamage(manifest.status())) return manifest;
  return Annotate(manifest.status(), fmt::format("{}, frame at byte {}", name_, frame_offset_));
}

Status StreamReader::ReadMagic() {
  KVD_ASSIGN_OR_RETURN(const std::string magic, ReadUpTo(kStreamMagic.size()));
  if (magic == kStreamMagic) return OkStatus();
  return MakeStatus(
      StatusCode::kFailedPrecondition,
      fmt::format("{} {}; give it what kvctl backup create - wrote, and an export to kvctl import",
                  name_, magic.empty() ? "is empty" : "does not begin like a backup"));
}

StatusOr<Manifest> StreamReader::ReadFrames(const Visitor& visit, const HeadVisitor& on_head) {
  KVD_ASSIGN_OR_RETURN(const std::string first, ReadFrame(kMaxPieceBytes));
  KVD_ASSIGN_OR_RETURN(Manifest seen, DecodeManifest(first));
  if (!seen.partitions.empty()) return Damaged("the beginning is missing");
  if (on_head) KVD_RETURN_IF_ERROR(on_head(seen));
  while (!seen.is_complete()) {
    KVD_ASSIGN_OR_RETURN(PartitionRecord record, ReadPartition(seen, visit));
    seen.partitions.push_back(std::move(record));
  }
  KVD_ASSIGN_OR_RETURN(const std::string last, ReadFrame(kMaxManifestBytes));
  KVD_ASSIGN_OR_RETURN(Manifest manifest, DecodeManifest(last));
  if (manifest.series != seen.series || manifest.partitions != seen.partitions) {
    return Damaged("the partitions differ from the manifest");
  }
  frame_offset_ = offset_;
  KVD_ASSIGN_OR_RETURN(const std::string more, ReadUpTo(1));
  if (!more.empty()) return Damaged("bytes follow the end of the backup");
  return manifest;
}

StatusOr<PartitionRecord> StreamReader::ReadPartition(const Manifest& so_far,
                                                      const Visitor& visit) {
  KVD_ASSIGN_OR_RETURN(const std::string frame, ReadFrame(kMaxManifestBytes));
  KVD_ASSIGN_OR_RETURN(PartitionRecord record, DecodePartition(frame));
  const Position position{static_cast<uint32_t>(so_far.partitions.size()), so_far.partition_count,
                          record.index};
  PartitionCheck check(so_far.series, record);
  for (const Digest& digest : record.key_lists) {
    const uint64_t values_offset = offset_;
    KVD_ASSIGN_OR_RETURN(std::string value_bytes, ReadFrame(kMaxPieceBytes));
    KVD_ASSIGN_OR_RETURN(std::string list_bytes, ReadFrame(kMaxPieceBytes));
    KVD_ASSIGN_OR_RETURN(const KeyList list, DecodeKeyList({digest, std::move(list_bytes)}));
    KVD_RETURN_IF_ERROR(check.Add(list));
    if (list.pieces.size() != 1) return Damaged("values are missing");
    frame_offset_ = values_offset;
    const Piece piece{list.pieces[0].digest, std::move(value_bytes)};
    std::vector<std::string> values;
    KVD_ASSIGN_OR_RETURN(const auto records, RecordsOf(list, 0, piece, values));
    KVD_RETURN_IF_ERROR(visit(position, records));
  }
  KVD_RETURN_IF_ERROR(check.Finish());
  return record;
}

StatusOr<std::string> StreamReader::ReadFrame(size_t limit) {
  frame_offset_ = offset_;
  KVD_ASSIGN_OR_RETURN(const std::string length, ReadUpTo(sizeof(uint32_t)));
  const auto size = ByteReader(length).U32();
  if (!size) return Damaged("truncated");
  if (*size > limit) return Damaged("too large");
  KVD_ASSIGN_OR_RETURN(std::string frame, ReadUpTo(*size));
  if (frame.size() < *size) return Damaged("truncated");
  return frame;
}

StatusOr<std::string> StreamReader::ReadUpTo(size_t size) {
  while (ahead_.size() < size) {
    KVD_ASSIGN_OR_RETURN(const std::string chunk, input_());
    if (chunk.empty()) break;
    ahead_ += chunk;
  }
  std::string bytes = ahead_.substr(0, size);
  ahead_.erase(0, size);
  offset_ += bytes.size();
  return bytes;
}

}  // namespace kvd::backup
