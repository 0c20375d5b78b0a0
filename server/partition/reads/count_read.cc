#include "server/partition/reads/count_read.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/reserved_keys.h"
#include "server/storage/index_reader.h"

namespace kvd::partition {
namespace {

// A range with fewer entries of the key index than this is short.
constexpr uint64_t kLongRangeEntries = 256;

// A page of a count has up to this many times ScanQuery::limit keys. Such a page still takes less
// time than the snapshot that a second page would need.
constexpr uint64_t kCountedPerListed = 10;

// Counting one key through the index takes about as long as passing over this many cached keys.
constexpr uint64_t kCachedPerIndexed = 16;

// The cached keys are counted only if there are no more than this, which takes about 10 ms.
constexpr uint64_t kMaxCachedKeys = 250'000;

// The metadata of this many entries is looked up at a time.
constexpr size_t kEntriesPerBatch = 64;

// A count through the index gives up once more than one in this many entries is not cached or
// leads to no key.
constexpr uint64_t kEntriesPerMiss = 4;

// What a count has found in one partition. It is all that the tests of ReadBound need.
struct KeyTally {
  void Add(const storage::StoredHead& head, UnixMillis time) {
    ++records;
    newest = std::max(newest, head.version);
    if (storage::HasExpired(head.expires_at, time)) {
      last_expired = std::max(last_expired, head.expires_at);
      return;
    }
    ++keys;
    if (head.expires_at != 0 && (next_expiry == 0 || head.expires_at < next_expiry)) {
      next_expiry = head.expires_at;
    }
  }

  uint64_t records = 0;  // This includes the keys that have expired, and `keys` does not.
  uint64_t keys = 0;
  Version newest = 0;
  UnixMillis last_expired = 0;  // The latest expiry time that has passed, or 0.
  UnixMillis next_expiry = 0;   // The earliest expiry time that has not passed, or 0.
};

// Adds a partition's tally to `read`. `range` is that of the page, and `time` that of the state.
void AddTally(const KeyTally& tally, const ScanSource& source, const KeyRange& range,
              UnixMillis time, ScanRead& read) {
  read.page.partitions.push_back(source.partition);
  read.page.count += tally.keys;
  read.records += tally.records;
  if (tally.next_expiry != 0) read.earliest_expiries.emplace(source.partition, tally.next_expiry);
  const std::optional<ReadBound>& bound = source.bound;
  read.page.is_atomic = read.page.is_atomic && bound && bound->index() <= source.applied &&
                        bound->IsUnchanged(tally.newest, tally.last_expired, time) &&
                        !bound->MayHaveRemoved(range);
}

// Returns the number of entries that the range has in the key index, but at most `most`.
StatusOr<uint64_t> CountEntries(const IndexView& view, const ScanQuery& query, uint64_t most) {
  uint64_t entries = 0;
  const auto count = [&](const storage::IndexEntry& /*entry*/) { return ++entries < most; };
  KVD_RETURN_IF_ERROR(view.reader->Visit(query.range, query.direction, count).status());
  return entries;
}

// Each partition is read at a moment of its own, as in a page that is merged.
std::optional<ScanRead> CountCached(const IndexView& view, const KeyRange& range,
                                    std::span<const ScanSource> sources, const ScanPace& pace) {
  const bool may_count_reserved = IsReservedKey(range.start);
  ScanRead read{.page = {.is_atomic = true}};
  for (const ScanSource& source : sources) {
    pace.between_steps();
    KeyTally tally;
    bool has_reserved = false;
    const auto visit = [&](std::string_view key, const storage::StoredHead& head, UnixMillis time) {
      if (!range.Contains(key) || IsMessageKey(key)) return;
      has_reserved = has_reserved || IsReservedKey(key);
      tally.Add(head, time);
    };
    const auto applied = view.reader->VisitCached(source.partition, visit);
    if (!applied || applied->index < source.applied) return std::nullopt;
    if (applied->transactions && applied->transactions->intents > 0) return std::nullopt;
    if (has_reserved && !may_count_reserved) return std::nullopt;
    AddTally(tally, source, range, applied->time, read);
  }
  return read;
}

// Counts through the key index, in the order of the scan.
class IndexCounter {
 public:
  IndexCounter(const IndexView& view, const ScanQuery& query, const ScanPace& pace)
      : view_(view), query_(query), pace_(pace), tallies_(view.partitions.size()) {
    batch_.reserve(kEntriesPerBatch);
  }

  // REQUIRES: the view has all of `sources`.
  StatusOr<std::optional<ScanRead>> Count(std::span<const ScanSource> sources) {
    const auto visit = [this](const storage::IndexEntry& entry) { return Visit(entry); };
    KVD_ASSIGN_OR_RETURN(const bool is_whole,
                         view_.reader->Visit(query_.range, query_.direction, visit));
    if (!is_whole || has_given_up_) return std::nullopt;
    KVD_RETURN_IF_ERROR(CountBatch());
    const KeyRange range = query_.range.Before(next_, query_.direction);
    ScanRead read{.page = {.next = next_, .is_atomic = true}};
    for (size_t i = 0; i < sources.size(); ++i) {
      AddTally(tallies_[i], sources[i], range, view_.partitions[i].time, read);
    }
    return read;
  }

 private:
  // Returns whether the count goes on.
  StatusOr<bool> Visit(const storage::IndexEntry& entry) {
    if (IsMessageKey(entry.key) || view_.Find(entry) == nullptr) {
      ++entries_;
      ++misses_;
      has_given_up_ = MissesTooOften();
      return !has_given_up_;
    }
    if (batch_.size() == kEntriesPerBatch) {
      KVD_RETURN_IF_ERROR(CountBatch());
      has_given_up_ = MissesTooOften();
      if (has_given_up_) return false;
      if (IsPageFull()) {
        next_ = BoundBefore(std::string(entry.key), query_.direction);
        return false;
      }
    }
    has_given_up_ = IsReservedKey(entry.key) && !IsReservedKey(query_.range.start);
    std::string& key = keys_.at(batch_.size()).assign(entry.key);
    batch_.push_back({key, entry.partition, entry.generation});
    return !has_given_up_;
  }

  Status CountBatch() {
    pace_.between_steps();
    std::array<storage::IndexReader::KnownHead, kEntriesPerBatch> heads;
    view_.reader->PeekHeads(batch_, std::span(heads).first(batch_.size()));
    for (size_t i = 0; i < batch_.size(); ++i) {
      KVD_ASSIGN_OR_RETURN(const auto head, HeadOfEntry(batch_[i], heads.at(i)));
      if (!head) continue;
      const IndexView::Partition& of = *view_.Find(batch_[i]);
      tallies_[static_cast<size_t>(&of - view_.partitions.data())].Add(*head, of.time);
      has_changed_ = has_changed_ || (of.bound && head->version > of.bound->index());
    }
    entries_ += batch_.size();
    batch_.clear();
    return OkStatus();
  }

  StatusOr<std::optional<storage::StoredHead>> HeadOfEntry(
      const storage::IndexEntry& entry, const storage::IndexReader::KnownHead& known) {
    if (known) return *known;
    ++misses_;
    KVD_ASSIGN_OR_RETURN(const auto value,
                         view_.reader->Get(entry, storage::IndexReader::Cache::kLeave));
    return storage::HeadOf(value);
  }

  [[nodiscard]] bool MissesTooOften() const {
    return misses_ >= kEntriesPerBatch && misses_ * kEntriesPerMiss > entries_;
  }

  // A page that cannot be atomic is read again, so it is no longer than one that lists its keys.
  [[nodiscard]] bool IsPageFull() const {
    return entries_ >= query_.limit * (has_changed_ ? 1 : kCountedPerListed) || pace_.is_late();
  }

  const IndexView& view_;
  const ScanQuery& query_;
  const ScanPace& pace_;
  std::vector<KeyTally> tallies_;           // One for each partition of the view.
  std::vector<storage::IndexEntry> batch_;  // Their keys are kept in `keys_`.
  std::array<std::string, kEntriesPerBatch> keys_;
  uint64_t entries_ = 0;  // How many entries were visited before those of the batch.
  uint64_t misses_ = 0;
  bool has_changed_ = false;
  bool has_given_up_ = false;
  std::string next_;
};

}  // namespace

StatusOr<std::optional<ScanRead>> CountLongRange(const IndexView& view, const ScanQuery& query,
                                                 std::span<const ScanSource> sources,
                                                 const ScanPace& pace) {
  if (view.partitions.size() != sources.size()) return std::nullopt;
  const bool is_small_store = view.size.keys <= kMaxCachedKeys;
  const uint64_t good_part = is_small_store ? view.size.keys / kCachedPerIndexed : 0;
  KVD_ASSIGN_OR_RETURN(const uint64_t entries,
                       CountEntries(view, query, std::max(good_part, kLongRangeEntries)));
  if (entries < kLongRangeEntries) return std::nullopt;
  if (is_small_store && entries >= good_part) {
    if (auto read = CountCached(view, query.range, sources, pace)) return read;
  }
  return IndexCounter(view, query, pace).Count(sources);
}

}  // namespace kvd::partition
