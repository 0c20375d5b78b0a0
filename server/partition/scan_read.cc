#include "server/partition/scan_read.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/hash.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

constexpr uint64_t kValueBytesPerStep = 16U << 10U;

// A snapshot scan returns only a hash for values that the client already has. A page ends once such
// values total this multiple of ScanQuery::max_bytes. That bounds the disk reads per page, so a
// client can limit the load on the disk by slowing its calls.
constexpr uint64_t kHashedPerPageByte = 16;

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

  // The part of the query's range that can still be in the page.
  [[nodiscard]] KeyRange Wanted() const { return query_.range.Intersect({.end = page_.next()}); }

  Status Read(const storage::RangeReader& reader, const ScanSource& source) {
    pace_.between_steps();
    KVD_ASSIGN_OR_RETURN(const storage::AppliedRecord applied, reader.Applied());
    if (applied.index < source.applied) return OkStatus();
    partitions_.push_back(source.partition);
    steps_ = 0;
    return reader.Visit(applied.generation, [&](const storage::RangeRecord& record) {
      Step(record);
      if (record.head && page_.Reaches(record.key)) Take(source.partition, applied.time, record);
      if (!page_.Reaches(record.key)) return false;
      if (record.head && query_.snapshot) read_.stored.Add(record.key);
      return true;
    });
  }

  ScanRead Finish() && {
    read_.page = std::move(page_).Build();
    read_.page.partitions = std::move(partitions_);
    return std::move(read_);
  }

 private:
  void Step(const storage::RangeRecord& record) {
    pace_.between_steps();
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
    if (query_.snapshot) return TakeOfSnapshot(record);
    if (end != 0) {
      UnixMillis& earliest = read_.earliest_expiries.try_emplace(partition, end).first->second;
      earliest = std::min(earliest, end);
    }
    if (query_.want == ScanWant::kCount) return page_.Count();
    page_.Add(ScanEntryOf(record, query_.want, time));
  }

  void TakeOfSnapshot(const storage::RangeRecord& record) {
    if (hashed_bytes_ > kHashedPerPageByte * query_.max_bytes) return page_.CutAt(record.key);
    ScanEntry entry{.key = std::string(record.key),
                    .version = record.head->version,
                    .value_bytes = record.head->bytes,
                    .expires_at = record.head->expires_at};
    if (entry.version > query_.snapshot->known) {
      entry.value = record.value;
    } else {
      entry.value_hash = Hash64(record.value);
      hashed_bytes_ += entry.value_bytes;
    }
    page_.Add(std::move(entry));
  }

  const ScanQuery& query_;
  const ScanPace& pace_;
  PageBuilder page_;
  std::vector<PartitionId> partitions_;
  uint64_t steps_ = 0;  // Steps in this partition since the last call of is_late().
  uint64_t hashed_bytes_ = 0;
  ScanRead read_;
};

}  // namespace

StatusOr<ScanRead> ReadPage(const storage::Store& store, const ScanQuery& query,
                            std::span<const ScanSource> sources, const ScanPace& pace) {
  PageReader reader(query, pace);
  for (const ScanSource& source : sources) {
    KVD_ASSIGN_OR_RETURN(const auto range, store.OpenRange(source.partition, reader.Wanted()));
    KVD_RETURN_IF_ERROR(reader.Read(*range, source));
  }
  return std::move(reader).Finish();
}

StatusOr<ScanRead> ReadPage(const storage::PartitionSnapshot& snapshot, PartitionId partition,
                            const ScanQuery& query, const ScanPace& pace) {
  PageReader reader(query, pace);
  KVD_RETURN_IF_ERROR(reader.Read(*snapshot.OpenRange(reader.Wanted()), {partition}));
  ScanRead read = std::move(reader).Finish();
  read.page.index = snapshot.applied().index;
  return read;
}

}  // namespace kvd::partition
