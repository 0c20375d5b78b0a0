#include "server/partition/reads/scan_read.h"

#include <algorithm>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/hash.h"
#include "common/reserved_keys.h"
#include "common/sabotage.h"
#include "server/partition/mutate.h"
#include "server/partition/reads/count_read.h"
#include "server/partition/reads/parts_view.h"
#include "server/partition/transactions.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

constexpr uint64_t kValueBytesPerStep = 16U << 10U;

// A snapshot scan returns only a hash for values that the client already has. A page ends once such
// values total this multiple of ScanQuery::max_bytes. That bounds the disk reads per page, so a
// client can limit the load on the disk by slowing its calls.
constexpr uint64_t kHashedPerPageByte = 16;

// Seeking in a partition costs as much as passing over so many entries of the key index.
constexpr uint64_t kEntriesPerSeek = 64;

// Merging so many entries, instead of finding them cached, costs as much as one uncached lookup.
constexpr uint64_t kMergedPerLookup = 8;

// Unless the disk is slow, a page is merged above so many uncached lookups per partition. Merging
// ends sooner from six on, because all owners work at once, and takes less CPU time from eleven on.
constexpr uint64_t kLookupsPerMerge = 7;

// So many uncached values tell how many a page has in all.
constexpr uint64_t kSampledMisses = 4;

// The default limit. One thread merges such a page of so few partitions as fast as several nodes.
constexpr uint32_t kUsualPage = 1000;
constexpr size_t kQuickSeeks = 32;

// The number of uncached lookups that cost as much as a seek in every partition.
uint64_t FewLookups(const IndexView& view) {
  return kLookupsPerSeek * view.partitions.size();
}

// The number of entries that a page has if its range does not end before.
uint64_t ExpectedEntries(const IndexView& view, const ScanQuery& query) {
  const auto [keys, bytes] = view.size;
  if (query.want != ScanWant::kValues || keys == 0 || bytes < keys) return query.limit;
  return std::min<uint64_t>(query.limit, query.max_bytes / (bytes / keys) + 1);
}

// Returns the entries of the page, at most `expected`, unless looking them up is dearer than
// merging.
StatusOr<std::optional<uint64_t>> CountIfAffordable(const IndexView& view, const ScanQuery& query,
                                                    uint64_t expected) {
  const uint64_t most = view.is_slow ? FewLookups(view) : kLookupsPerMerge * view.partitions.size();
  uint64_t entries = 0;
  uint64_t patience = kEntriesPerSeek * view.partitions.size() / 4;
  const auto count = [&](const storage::IndexEntry& entry) {
    return view.Find(entry) != nullptr ? ++entries < std::min(expected, most + 1) : --patience > 0;
  };
  KVD_ASSIGN_OR_RETURN(const bool is_whole,
                       view.reader->Visit(query.range, query.direction, count));
  return is_whole && entries <= most && patience > 0 ? std::optional(entries) : std::nullopt;
}

// `value`, if not null, holds the value of `record`, and is taken in place of a copy.
ScanEntry ScanEntryOf(const storage::RangeRecord& record, ScanWant want, UnixMillis time,
                      std::string* value) {
  ScanEntry entry{.key = std::string(record.key)};
  if (want == ScanWant::kKeys) return entry;
  if (want == ScanWant::kValues)
    entry.value = value ? std::move(*value) : std::string(record.value);
  entry.version = record.head->version;
  entry.value_bytes = record.head->bytes;
  entry.expires_at = record.head->expires_at;
  entry.has_parts = record.head->parts != 0;
  if (entry.expires_at != 0) entry.expires_in_ms = std::max(entry.expires_at, time + 1) - time;
  if (want == ScanWant::kHeads &&
      IsComparedByValue(entry.expires_at, entry.value_bytes, entry.has_parts)) {
    entry.value_hash = Hash64(record.value);
  }
  return entry;
}

// How much of a partition is read after one seek.
struct ReadQuota {
  // A page's share of each of `partitions`, and a margin for chance.
  static ReadQuota ShareOf(const ScanQuery& query, size_t partitions) {
    constexpr size_t kManyPartitions = 16;
    if (partitions <= 1) return {};
    return {.records = query.limit * uint64_t{5} / 4 / partitions + 4,
            .bytes = query.max_bytes * uint64_t{5} / 4 / partitions + 1,
            .are_records_steps = partitions < kManyPartitions};
  }

  uint64_t records = std::numeric_limits<uint64_t>::max();
  uint64_t bytes = std::numeric_limits<uint64_t>::max();

  // A small share costs about as much as its seek. A late read that cut it short would save little,
  // and lose most of what the other partitions have given.
  bool are_records_steps = true;
};

// The read of one partition for a page.
struct PartitionCursor {
  const ScanSource& source;
  std::unique_ptr<storage::RangeReader> reader;
  ReadQuota quota = {};
  storage::Generation generation = 0;
  UnixMillis time = 0;
  std::unique_ptr<Transactions> locks = nullptr;  // Null if it has none.
};

class PageReader {
 public:
  PageReader(const ScanQuery& query, const ScanPace& pace)
      : query_(query), pace_(pace), page_(query), paused_(KeyOrder{query.direction}) {}

  // The part of the query's range that can still be in the page.
  [[nodiscard]] KeyRange Wanted() const {
    return query_.range.Before(page_.next(), query_.direction);
  }

  // Reads a partition up to its quota.
  Status Read(PartitionCursor cursor) {
    pace_.between_steps();
    KVD_ASSIGN_OR_RETURN(const storage::AppliedRecord applied, cursor.reader->Applied());
    if (applied.index < cursor.source.applied) return OkStatus();
    partitions_.push_back(cursor.source.partition);
    cursor.generation = applied.generation;
    cursor.time = applied.time;
    if (applied.transactions && applied.transactions->intents > 0) {
      KVD_ASSIGN_OR_RETURN(Transactions open, Transactions::Load(*cursor.reader, applied));
      NoteWriters(cursor.source, open);
      cursor.locks = std::make_unique<Transactions>(std::move(open));
    }
    return Advance(std::move(cursor));
  }

  // Reads on in the partitions whose quota has ended within the page.
  Status ReadPaused() {
    while (!paused_.empty() && page_.Reaches(paused_.begin()->first)) {
      auto first = paused_.extract(paused_.begin());
      KeyRange rest = Wanted();
      rest.origin(query_.direction) = BoundBefore(std::move(first.key()), query_.direction);
      PartitionCursor& cursor = first.mapped();
      cursor.reader->Narrow(rest);
      cursor.quota = {.records = 2 * cursor.quota.records, .bytes = 2 * cursor.quota.bytes};
      KVD_RETURN_IF_ERROR(Advance(std::move(cursor)));
    }
    return OkStatus();
  }

  // Looks up the page's `expected` entries. Stops if too many of them lead nowhere, or with
  // `if_cached` are not cached. The reader is spoilt then. Call it first.
  enum class Lookups : uint8_t { kDone, kUncached, kFruitless };
  StatusOr<Lookups> Read(const IndexView& view, uint64_t expected, bool if_cached) {
    const std::vector<IndexView::Partition>& indexed = view.partitions;
    using Cache = storage::IndexReader::Cache;
    // Listings, and walks with the default limit, should not displace what gets need.
    const bool is_few = (if_cached ? query_.limit : expected) <= FewLookups(view);
    const Cache cache = is_few && query_.want == ScanWant::kValues ? Cache::kFill : Cache::kLeave;
    const uint64_t affordable = FewLookups(view) + expected / kMergedPerLookup;
    const uint64_t earlier_hits = view.reader->hits();
    uint64_t lookups = 0;
    bool is_dear = false;
    uint64_t patience = kEntriesPerSeek * indexed.size();
    const auto visit = [&](const storage::IndexEntry& entry) -> StatusOr<bool> {
      const IndexView::Partition* of = view.Find(entry);
      if (of == nullptr || IsMessageKey(entry.key)) return --patience > 0;
      const uint64_t misses = lookups - (view.reader->hits() - earlier_hits);
      is_dear = if_cached && misses >= kSampledMisses && expected > FewLookups(view) &&
                (view.is_slow || misses * expected > affordable * lookups);
      if (is_dear) return false;
      ++lookups;
      KVD_ASSIGN_OR_RETURN(auto value, view.reader->Get(entry, cache));
      if (!value) return --patience > 0;
      const storage::RangeRecord record = storage::RangeRecordOf(entry.key, *value);
      Step(record);
      // A page that has to be atomic is discarded after a change, so it need not be long.
      if (first_changed_ && read_.records >= kUsualPage) page_.CutBefore(record.key);
      if (page_.Reaches(record.key))
        Take({.partition = entry.partition, .bound = of->bound}, of->time, /*locks=*/nullptr,
             record, &value->value);
      return page_.Reaches(record.key);
    };
    KVD_ASSIGN_OR_RETURN(const bool is_whole,
                         view.reader->Visit(query_.range, query_.direction, visit));
    partitions_.resize(indexed.size());
    std::ranges::transform(indexed, partitions_.begin(), &IndexView::Partition::id);
    if (is_dear) return Lookups::kUncached;
    return is_whole && patience > 0 ? Lookups::kDone : Lookups::kFruitless;
  }

  // For a cut: adds what the committed intents write, in place of what is stored. Call it first.
  Status AddCommitted(const storage::PartitionSnapshot& cut) {
    KVD_ASSIGN_OR_RETURN(const Transactions open,
                         Transactions::Load(*cut.OpenRange({}), cut.applied()));
    for (const auto& [vote, intent] : open.list().intents) {
      if (std::ranges::count(CommittedVotesOf(query_.view), vote) == 0) continue;
      for (const KeyWrite& item : intent->items) {
        if (item.writes() && query_.range.Contains(item.key) && !IsMessageKey(item.key)) {
          KVD_RETURN_IF_ERROR(AddCommitted(item, cut));
        }
      }
    }
    return OkStatus();
  }

  // Makes the tests of ReadBound that remain when all sources are read. Finish() makes the last
  // one, for intents. Keys that were read beyond the end of the page do not count.
  [[nodiscard]] bool IsUnchanged(std::span<const ScanSource> sources) const {
    if (sources.empty() || !sources.front().bound) return false;
    if (first_changed_ && page_.Reaches(*first_changed_)) return false;
    const KeyRange range = Wanted();
    return std::ranges::all_of(sources, [&](const ScanSource& source) {
      const std::optional<ReadBound>& bound = source.bound;
      return bound && bound->index() <= source.applied && !bound->MayHaveRemoved(range);
    });
  }

  ScanRead Finish() && {
    const bool is_locked = first_locked_ && (!query_.lists_keys() || page_.Reaches(*first_locked_));
    if (is_locked) return {.obstacle = ScanRead::Obstacle::kLocked};
    read_.page = std::move(page_).Build();
    if (!std::ranges::is_sorted(partitions_)) std::ranges::sort(partitions_);
    read_.page.partitions = std::move(partitions_);
    return std::move(read_);
  }

 private:
  Status Advance(PartitionCursor cursor) {
    steps_ = 0;
    uint64_t records = 0;
    uint64_t bytes = 0;
    std::optional<std::string> paused_at;
    const auto visit = [&](const storage::RangeRecord& record) {
      Step(record, cursor.quota.are_records_steps);
      if (!record.head || !page_.Reaches(record.key)) return page_.Reaches(record.key);
      if (records++ >= cursor.quota.records || bytes >= cursor.quota.bytes) {
        paused_at = record.key;
        return false;
      }
      bytes += record.key.size() + (query_.want == ScanWant::kValues ? record.value.size() : 0);
      Take(cursor.source, cursor.time, cursor.locks.get(), record);
      if (!page_.Reaches(record.key)) return false;
      if (!query_.lists_keys()) read_.stored.Add(record.key);
      return true;
    };
    KVD_RETURN_IF_ERROR(cursor.reader->Visit(cursor.generation, query_.direction, visit));
    if (paused_at) paused_.emplace(*std::move(paused_at), std::move(cursor));
    return OkStatus();
  }

  Status AddCommitted(const KeyWrite& item, const storage::PartitionSnapshot& cut) {
    KVD_ASSIGN_OR_RETURN(auto stored, cut.Get(cut.applied().generation, item.key));
    const UnixMillis time = cut.applied().time;
    const auto value = ValueAfter(item, std::move(stored), cut.applied().index, time);
    replaced_.insert(item.key);
    if (!value || storage::HasExpired(value->expires_at, time)) return OkStatus();
    ScanEntry entry = SnapshotEntryOf(storage::RangeRecordOf(item.key, *value));
    if (item.has_edit()) {
      KVD_ASSIGN_OR_RETURN(const PartsView parts, PartsView::Open(cut, item.key, &item));
      KVD_ASSIGN_OR_RETURN(const storage::PartsSize size, parts.Size());
      entry.has_parts = size.count > 0;
    }
    page_.Add(std::move(entry));
    return OkStatus();
  }

  void NoteWriters(const ScanSource& source, const Transactions& open) {
    if (!source.heeds_locks || (source.bound && IsBroken(Rule::kBoundIgnoresIntents))) return;
    open.ForEachWriterIn(Wanted(), [&](std::string_view key, const Intent& intent) {
      if (IsMessageKey(key)) return;
      const bool is_new = intent.vote > source.applied;
      if (!is_new || !IsBroken(Rule::kScanSkipsNewIntents)) KeepFirst(first_locked_, key);
    });
  }

  void KeepFirst(std::optional<std::string>& first, std::string_view key) const {
    if (!first || KeyOrder{query_.direction}(key, *first)) first = key;
  }

  void Step(const storage::RangeRecord& record, bool is_record_a_step = true) {
    pace_.between_steps();
    if (steps_ >= pace_.min_steps) {
      steps_ = 0;
      if (pace_.is_late()) page_.CutBefore(record.key);
    }
    if (is_record_a_step || !record.head) ++steps_;
    if (record.head) steps_ += record.head->bytes / kValueBytesPerStep;
  }

  void Take(const ScanSource& source, UnixMillis time, const Transactions* locks,
            const storage::RangeRecord& record, std::string* value = nullptr) {
    ++read_.records;
    if (IsMessageKey(record.key)) return;
    const UnixMillis end = record.head->expires_at;
    if (source.bound && !source.bound->IsUnchanged(record.head->version, end, time)) {
      KeepFirst(first_changed_, record.key);
    }
    const bool is_past = storage::HasExpired(end, time);
    if (is_past && (locks == nullptr || locks->LockOn(record.key) == nullptr)) return;
    if (is_past && source.heeds_locks) KeepFirst(first_locked_, record.key);
    if (!query_.lists_keys()) return TakeOfSnapshot(record);
    if (end != 0 && !is_past && query_.is_of_latest()) {
      auto& earliest = read_.earliest_expiries.try_emplace(source.partition, end).first->second;
      earliest = std::min(earliest, end);
    }
    if (query_.want == ScanWant::kCount) return page_.Count();
    page_.Add(ScanEntryOf(record, query_.want, time, value));
  }

  void TakeOfSnapshot(const storage::RangeRecord& record) {
    if (replaced_.contains(record.key)) return;
    if (hashed_bytes_ > kHashedPerPageByte * query_.max_bytes) return page_.CutBefore(record.key);
    ScanEntry entry = SnapshotEntryOf(record);
    if (entry.value_hash) hashed_bytes_ += entry.value_bytes;
    page_.Add(std::move(entry));
  }

  [[nodiscard]] ScanEntry SnapshotEntryOf(const storage::RangeRecord& record) const {
    ScanEntry entry{.key = std::string(record.key),
                    .version = record.head->version,
                    .value_bytes = record.head->bytes,
                    .expires_at = record.head->expires_at,
                    .has_parts = record.head->parts != 0};
    const auto* backup = std::get_if<BackupQuery>(&query_.subject);
    if (backup == nullptr || entry.version > backup->known) {
      entry.value = record.value;
    } else {
      entry.value_hash = Hash64(record.value);
    }
    return entry;
  }

  const ScanQuery& query_;
  const ScanPace& pace_;
  PageBuilder page_;
  std::vector<PartitionId> partitions_;
  uint64_t steps_ = 0;  // Steps in this partition since the last call of is_late().
  uint64_t hashed_bytes_ = 0;
  std::multimap<std::string, PartitionCursor, KeyOrder> paused_;  // By their next key.
  std::optional<std::string> first_locked_;
  std::optional<std::string> first_changed_;     // The first key that has changed since its bound.
  std::set<std::string, std::less<>> replaced_;  // The keys that AddCommitted() has dealt with.
  ScanRead read_;
};

StatusOr<std::unique_ptr<storage::RangeReader>> OpenRangeOf(const storage::Store& store,
                                                            const ScanSource& source,
                                                            const KeyRange& range) {
  if (source.cut) return source.cut->OpenRange(range);
  return store.OpenRange(source.partition, range);
}

StatusOr<ScanRead> OpenStates(const storage::Store& store, std::span<const ScanSource> sources) {
  ScanRead read;
  for (const ScanSource& source : sources) {
    KVD_ASSIGN_OR_RETURN(auto state, store.OpenSnapshot(source.partition));
    if (state->applied().index < source.applied) continue;
    read.page.partitions.push_back(source.partition);
    read.states.push_back(std::move(state));
  }
  return read;
}

// Reads the sources that are not among `indexed`.
StatusOr<ScanRead> ReadRest(PageReader reader, const storage::Store& store, const ScanQuery& query,
                            std::span<const ScanSource> sources,
                            std::span<const IndexView::Partition> indexed) {
  const ReadQuota share = ReadQuota::ShareOf(query, sources.size());
  for (const ScanSource& source : sources) {
    if (!indexed.empty() && indexed.front().id == source.partition) {
      indexed = indexed.subspan(1);
      continue;
    }
    KVD_ASSIGN_OR_RETURN(auto range, OpenRangeOf(store, source, reader.Wanted()));
    KVD_RETURN_IF_ERROR(reader.Read({source, std::move(range), share}));
  }
  KVD_RETURN_IF_ERROR(reader.ReadPaused());
  const bool is_unchanged = reader.IsUnchanged(sources);
  ScanRead read = std::move(reader).Finish();
  read.page.is_atomic = is_unchanged && read.obstacle == ScanRead::Obstacle::kNone;
  return read;
}

StatusOr<ScanRead> ReadThroughView(const storage::Store& store, const IndexView& view,
                                   const ScanQuery& query, std::span<const ScanSource> sources,
                                   const ScanPace& pace) {
  uint64_t expected = ExpectedEntries(view, query);
  for (const bool if_cached : {true, false}) {
    if (view.partitions.empty()) break;
    PageReader reader(query, pace);
    KVD_ASSIGN_OR_RETURN(const auto lookups, reader.Read(view, expected, if_cached));
    if (lookups == PageReader::Lookups::kFruitless) break;
    if (lookups == PageReader::Lookups::kDone)
      return ReadRest(std::move(reader), store, query, sources, view.partitions);
    KVD_ASSIGN_OR_RETURN(const auto entries, CountIfAffordable(view, query, expected));
    if (!entries) break;
    expected = *entries;
  }
  const bool is_quick = !view.is_slow && sources.size() <= kQuickSeeks && query.limit <= kUsualPage;
  if (query.only_if_quick && !is_quick) return ScanRead();
  return ReadRest(PageReader(query, pace), store, query, sources, {});
}

}  // namespace

StatusOr<IndexView> IndexView::Open(const storage::Store& store, const ScanQuery& query,
                                    std::span<const ScanSource> sources) {
  IndexView view{.is_slow = store.is_slow()};
  if (sources.size() <= 1) return view;
  std::vector<PartitionId> ids(sources.size());
  std::ranges::transform(sources, ids.begin(), &ScanSource::partition);
  // Some of the entries may be deleted or expired.
  const size_t entries = 2 * std::min(query.limit, kUsualPage) + 16;
  KVD_ASSIGN_OR_RETURN(view.reader,
                       store.OpenIndexFor(ids, {query.range, query.direction, entries}));
  view.partitions.reserve(sources.size());
  for (const ScanSource& source : sources) {
    if (!view.reader->Covers(source.partition)) continue;
    KVD_ASSIGN_OR_RETURN(const auto applied, view.reader->Applied(source.partition));
    const bool has_locks = applied.transactions && applied.transactions->intents > 0 &&
                           !IsBroken(Rule::kIndexIgnoresIntents);
    if (has_locks || applied.index < source.applied) continue;
    view.partitions.push_back({source.partition, applied.generation, applied.time, source.bound});
    const storage::DataSize size = applied.size_estimate.total();
    view.size = {view.size.keys + size.keys, view.size.bytes + size.bytes};
  }
  return view;
}

const IndexView::Partition* IndexView::Find(const storage::IndexEntry& entry) const {
  const std::vector<Partition>& all = partitions;
  const uint32_t number = entry.partition.value;
  const bool is_in_place = number < all.size() && all[number].id == entry.partition;
  const auto found = is_in_place
                         ? all.begin() + number
                         : std::ranges::lower_bound(all, entry.partition, {}, &Partition::id);
  const bool is_wanted =
      found != all.end() && found->id == entry.partition && found->generation == entry.generation;
  return is_wanted ? &*found : nullptr;
}

StatusOr<ScanRead> ReadPage(const storage::Store& store, const IndexView& view,
                            const ScanQuery& query, std::span<const ScanSource> sources,
                            const ScanPace& pace) {
  if (query.want != ScanWant::kCount || sources.size() <= 1) {
    return ReadThroughView(store, view, query, sources, pace);
  }
  KVD_ASSIGN_OR_RETURN(auto counted, CountLongRange(view, query, sources, pace));
  if (counted) return *std::move(counted);
  ScanQuery listing = query;
  listing.want = ScanWant::kKeys;
  return ReadThroughView(store, view, listing, sources, pace);
}

StatusOr<ScanRead> ReadPage(const storage::Store& store, const ScanQuery& query,
                            std::span<const ScanSource> sources, const ScanPace& pace) {
  if (!sources.empty() && sources.front().opens) return OpenStates(store, sources);
  if (std::holds_alternative<RangeSnapshot>(query.view))
    return ReadRest(PageReader(query, pace), store, query, sources, {});
  KVD_ASSIGN_OR_RETURN(const IndexView view, IndexView::Open(store, query, sources));
  return ReadPage(store, view, query, sources, pace);
}

StatusOr<ScanRead> ReadPage(const storage::PartitionSnapshot& snapshot, const ScanSource& source,
                            const ScanQuery& query, const ScanPace& pace) {
  PageReader reader(query, pace);
  if (!CommittedVotesOf(query.view).empty() && !IsBroken(Rule::kCutOmitsIntents)) {
    KVD_RETURN_IF_ERROR(reader.AddCommitted(snapshot));
  }
  KVD_RETURN_IF_ERROR(reader.Read({source, snapshot.OpenRange(reader.Wanted())}));
  ScanRead read = std::move(reader).Finish();
  read.page.index = snapshot.applied().index;
  read.page.has_transactions = snapshot.applied().transactions.has_value();
  return read;
}

}  // namespace kvd::partition
