#include "server/partition/scan_read.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

constexpr uint64_t kValueBytesPerStep = 16U << 10U;

ScanEntry ScanEntryOf(const storage::RangeRecord& record, ScanWant want, UnixMillis time) {
  ScanEntry entry{.key = std::string(record.key)};
  if (want == ScanWant::kKeys) return entry;
  if (want == ScanWant::kValues) entry.value = record.value;
  entry.version = record.head->version;
  entry.value_bytes = record.head->bytes;
  entry.expires_at = record.head->expires_at;
  if (entry.expires_at != 0) entry.expires_in_ms = entry.expires_at - time;
  return entry;
}

class PageReader {
 public:
  PageReader(const ScanQuery& query, const ScanPace& pace)
      : query_(query), pace_(pace), page_(query) {}

  Status Read(const storage::Store& store, const ScanSource& source) {
    const auto reader =
        store.OpenRange(source.partition, {.range = query_.range.Intersect({.end = page_.next()}),
                                           .values = query_.want == ScanWant::kValues,
                                           .max_keys = query_.limit,
                                           .max_bytes = query_.max_bytes});
    KVD_ASSIGN_OR_RETURN(const storage::AppliedRecord applied, reader->Applied());
    if (applied.index < source.applied) return OkStatus();
    partitions_.push_back(source.partition);
    page_.CutAt(reader->cut());
    steps_ = 0;
    return reader->Visit(applied.generation, [&](const storage::RangeRecord& record) {
      Step(record);
      if (record.head && page_.Reaches(record.key)) Take(source.partition, applied.time, record);
      return page_.Reaches(record.key);
    });
  }

  ScanRead Finish() && {
    read_.page = std::move(page_).Build();
    read_.page.partitions = std::move(partitions_);
    return std::move(read_);
  }

 private:
  // Ends the page before the record if the time is up.
  void Step(const storage::RangeRecord& record) {
    if (steps_ >= pace_.min_steps) {
      steps_ = 0;
      if (pace_.is_late()) page_.CutAt(record.key);
    }
    steps_ += 1 + (record.head ? record.head->bytes / kValueBytesPerStep : 0);
  }

  void Take(PartitionId partition, UnixMillis time, const storage::RangeRecord& record) {
    ++read_.records;
    const UnixMillis end = record.head->expires_at;
    if (storage::HasExpired(end, time)) return;
    if (end != 0) {
      UnixMillis& earliest = read_.earliest_ends.try_emplace(partition, end).first->second;
      earliest = std::min(earliest, end);
    }
    if (query_.want == ScanWant::kCount) return page_.Count();
    page_.Add(ScanEntryOf(record, query_.want, time));
  }

  const ScanQuery& query_;
  const ScanPace& pace_;
  PageBuilder page_;
  std::vector<PartitionId> partitions_;
  uint64_t steps_ = 0;  // In this partition, since the time was looked at.
  ScanRead read_;
};

}  // namespace

StatusOr<ScanRead> ReadPage(const storage::Store& store, const ScanQuery& query,
                            std::span<const ScanSource> sources, const ScanPace& pace) {
  PageReader reader(query, pace);
  for (const ScanSource& source : sources) KVD_RETURN_IF_ERROR(reader.Read(store, source));
  return std::move(reader).Finish();
}

}  // namespace kvd::partition
