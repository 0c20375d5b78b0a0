#include "server/storage/segments/index_file.h"

#include <utility>

#include "common/bytes.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

constexpr size_t kIndexBuckets = 256;
constexpr size_t kSummaryRecord = 0;
constexpr size_t kEncodedSlotBytes = 8;

size_t BucketRecord(GroupId group) {
  return 1 + group.value % kIndexBuckets;
}

void WriteRange(const EntryRange& range, ByteWriter& out) {
  out.Integers(range.group.value, range.first, static_cast<uint32_t>(range.count()), range.term,
               range.bytes);
}

StatusOr<EntryRange> ReadRange(ByteReader& in) {
  EntryRange range;
  range.group = GroupId{in.U32().value_or(0)};
  range.first = in.U64().value_or(0);
  range.last = range.first + in.U32().value_or(0) - 1;
  range.term = in.U64().value_or(0);
  range.bytes = in.U32().value_or(0);
  if (in.ok() && range.first > 0 && range.first <= range.last) return range;
  return MalformedRecord("invalid range of entries");
}

std::vector<Slot> DecodeSlots(std::string_view bytes) {
  std::vector<Slot> slots(bytes.size() / kEncodedSlotBytes);
  ByteReader in(bytes);
  for (Slot& slot : slots) slot = {.offset = in.U32().value_or(0), .bytes = in.U32().value_or(0)};
  return slots;
}

// The offsets need no checksum: wrong ones give a record whose own checksum fails.
StatusOr<std::string> ReadIndexRecord(const ReadOnlyFile& file, size_t number) {
  KVD_ASSIGN_OR_RETURN(const std::string offsets,
                       file.Read(number * sizeof(uint32_t), 2 * sizeof(uint32_t)));
  ByteReader in(offsets);
  const uint32_t begin = in.U32().value_or(0);
  const uint32_t end = in.U32().value_or(0);
  if (end <= begin) return MalformedRecord("invalid offsets");
  return file.Read(begin, end - begin);
}

}  // namespace

std::string EncodeIndexFile(uint64_t salt, const EntryTable& table) {
  std::vector<ByteWriter> records(1 + kIndexBuckets);
  records[kSummaryRecord] = BeginRecord(RecordKind::kIndexSummary).U64(salt);
  for (const GroupId group : table.SortedKeys()) {
    ByteWriter& bucket = records[BucketRecord(group)];
    if (bucket.bytes().empty()) bucket = BeginRecord(RecordKind::kIndexBucket).U64(salt);
    for (const EntryRun& run : table.at(group)) {
      WriteRange(run.range, records[kSummaryRecord]);
      WriteRange(run.range, bucket);
      for (const Slot& slot : run.slots) bucket.Integers(slot.offset, slot.bytes);
    }
  }
  const size_t offsets_bytes = (records.size() + 1) * sizeof(uint32_t);
  ByteWriter file;
  file.U32(static_cast<uint32_t>(offsets_bytes));
  std::string sealed;
  for (ByteWriter& record : records) {
    if (!record.bytes().empty()) sealed += Seal(std::move(record));
    file.U32(static_cast<uint32_t>(offsets_bytes + sealed.size()));
  }
  return file.Raw(sealed).Take();
}

StatusOr<IndexSummary> ReadIndexSummary(const ReadOnlyFile& file) {
  KVD_ASSIGN_OR_RETURN(const std::string record, ReadIndexRecord(file, kSummaryRecord));
  KVD_ASSIGN_OR_RETURN(ByteReader in, Unseal(RecordKind::kIndexSummary, record));
  IndexSummary summary{.salt = in.U64().value_or(0)};
  while (!in.exhausted()) {
    KVD_ASSIGN_OR_RETURN(const EntryRange range, ReadRange(in));
    summary.ranges.push_back(range);
  }
  return summary;
}

StatusOr<std::vector<Slot>> ReadIndexSlots(const ReadOnlyFile& file, uint64_t salt,
                                           const EntryRange& wanted) {
  KVD_ASSIGN_OR_RETURN(const std::string record, ReadIndexRecord(file, BucketRecord(wanted.group)));
  KVD_ASSIGN_OR_RETURN(ByteReader in, Unseal(RecordKind::kIndexBucket, record));
  if (in.U64() != salt) return MalformedRecord("index of another segment");
  std::vector<EntryRun> runs;
  while (!in.exhausted()) {
    KVD_ASSIGN_OR_RETURN(const EntryRange range, ReadRange(in));
    const auto slots = in.Raw(range.count() * kEncodedSlotBytes);
    if (!slots) return MalformedRecord("run of wrong length");
    if (range.group == wanted.group && range.first <= wanted.last && wanted.first <= range.last) {
      runs.push_back({.range = range, .slots = DecodeSlots(*slots)});
    }
  }
  return FindSlots(runs, wanted);
}

}  // namespace kvd::storage
