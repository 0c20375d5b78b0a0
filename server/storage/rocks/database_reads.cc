// The reads of Database: lookups of single keys, and walks over ranges.

#include <utility>

#include "server/storage/keys.h"
#include "server/storage/record.h"
#include "server/storage/rocks/database.h"
#include "server/storage/rocks/directed.h"
#include "server/storage/rocks/range_deletions.h"
#include "server/storage/rocks/watched_reads.h"

namespace kvd::storage {

namespace {

rocksdb::ReadOptions Bounded(const rocksdb::Slice& lower, const rocksdb::Slice& upper,
                             rocksdb::ReadOptions options) {
  options.iterate_lower_bound = &lower;
  options.iterate_upper_bound = &upper;
  return options;
}

std::string_view View(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

}  // namespace

StatusOr<std::optional<std::string>> Database::Get(const rocksdb::ReadOptions& options,
                                                   const std::string& key) const {
  KVD_RETURN_IF_ERROR(Check());
  std::string value;
  const rocksdb::Status got = db_->Get(options, key, &value);
  if (got.ok()) return value;
  if (got.IsNotFound()) return std::nullopt;
  return ReadError(got);
}

StatusOr<std::optional<StoredValue>> Database::GetValue(const rocksdb::ReadOptions& options,
                                                        PartitionId partition,
                                                        Generation generation,
                                                        std::string_view key) const {
  KVD_RETURN_IF_ERROR(Check());
  rocksdb::PinnableSlice record;
  const rocksdb::Status got =
      db_->Get(options, db_->DefaultColumnFamily(), DataKey(partition, generation, key), &record);
  if (got.IsNotFound()) return std::nullopt;
  if (!got.ok()) return ReadError(got);
  KVD_ASSIGN_OR_RETURN(StoredValue value, DecodeStoredValue(partition, key, View(record)));
  return value;
}

std::optional<Database::Known> Database::Peek(const std::string& key) const {
  if (!Check().ok()) return std::nullopt;
  rocksdb::ReadOptions options;
  options.read_tier = rocksdb::kBlockCacheTier;
  std::string value;
  WatchedReads::Ban ban;
  const rocksdb::Status got = db_->Get(options, key, &value);
  if (ban.was_hit) return std::nullopt;
  if (got.ok()) return Known{std::move(value)};
  if (got.IsNotFound()) return Known{std::nullopt};
  return std::nullopt;
}

StatusOr<std::optional<Database::Record>> Database::Glance(const std::string& from,
                                                           const std::string& to,
                                                           bool ignores_range_deletions) const {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.ignore_range_deletions = ignores_range_deletions;
  std::optional<Record> first;
  const auto take = [&](std::string_view key, std::string_view value) {
    first = Record{.key = std::string(key), .value = std::string(value)};
    return false;
  };
  KVD_RETURN_IF_ERROR(Check());
  const rocksdb::Slice lower(from);
  const rocksdb::Slice upper(to);
  const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(Bounded(lower, upper, options)));
  KVD_RETURN_IF_ERROR(Walk(*it, from, to, take, Direction::kForward).status());
  return first;
}

bool Database::MayHold(const std::string& from, const std::string& to) const {
  bool is_found = false;
  const auto find = [&](std::string_view /*key*/, std::string_view /*value*/) {
    is_found = true;
    return false;
  };
  const Moment now(*this);
  Cursor cursor(*this, now, /*max_skips=*/1);
  const auto stopped = cursor.Visit(from, to, find, Direction::kForward);
  return is_found || !stopped.ok() || stopped->has_value();
}

rocksdb::ReadOptions Database::Moment::options() const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot_;
  return options;
}

Status Database::Visit(const rocksdb::ReadOptions& options, const std::string& from,
                       const std::string& to, const Visitor& visit) const {
  return VisitWith(options, from, to, visit).status();
}

StatusOr<std::optional<std::string>> Database::VisitUncached(
    const Moment& moment, const std::string& from, const std::string& to, uint64_t max_skips,
    const Visitor& visit, Direction direction) const {
  rocksdb::ReadOptions options = moment.options();
  options.fill_cache = false;
  options.max_skippable_internal_keys = max_skips;
  return VisitWith(std::move(options), from, to, visit, direction);
}

StatusOr<std::optional<std::string>> Database::Cursor::Visit(const std::string& from,
                                                             const std::string& to,
                                                             const Visitor& visit,
                                                             Direction direction) {
  KVD_RETURN_IF_ERROR(db_.Check());
  lower_ = range_.start.assign(from);
  upper_ = range_.end.assign(to);
  if (iterator_ == nullptr || !iterator_->status().ok()) {
    rocksdb::ReadOptions options = moment_.options();
    options.max_skippable_internal_keys = max_skips_;
    // In reverse, a range deletion just below the index could hide an error (range_deletions.h).
    options.ignore_range_deletions = true;
    iterator_.reset(db_.db_->NewIterator(Bounded(lower_, upper_, std::move(options))));
  }
  return db_.Walk(*iterator_, from, to, visit, direction);
}

StatusOr<std::optional<std::string>> Database::VisitWith(rocksdb::ReadOptions options,
                                                         const std::string& from,
                                                         const std::string& to,
                                                         const Visitor& visit,
                                                         Direction direction) const {
  KVD_RETURN_IF_ERROR(Check());
  const rocksdb::Slice lower(from);
  const rocksdb::Slice upper(to);
  RangeDeletionGuard guard(options);
  const std::unique_ptr<rocksdb::Iterator> it(
      db_->NewIterator(Bounded(lower, upper, std::move(options))));
  return Walk(*it, from, to, visit, direction, &guard);
}

StatusOr<std::optional<std::string>> Database::Walk(rocksdb::Iterator& it, const std::string& from,
                                                    const std::string& to, const Visitor& visit,
                                                    Direction direction,
                                                    const RangeDeletionGuard* guard) const {
  const bool is_forward = direction == Direction::kForward;
  for (SeekIn(direction, it, is_forward ? from : to); it.Valid(); StepIn(direction, it)) {
    KVD_ASSIGN_OR_RETURN(const bool go_on, visit(View(it.key()), View(it.value())));
    if (!go_on) break;
  }
  std::string reached(it.Valid() ? View(it.key()) : std::string_view(is_forward ? to : from));
  rocksdb::Status status = it.status();
  const bool gave_up = status.IsIncomplete();
  if (gave_up) status = it.GetProperty("rocksdb.iterator.internal-key", &reached);
  if (!status.ok()) return ReadError(status);
  const std::string& lowest = is_forward ? from : reached;
  const std::string& highest = is_forward ? reached : to;
  status = first_blocks_.Check(*db_, it, lowest, highest, direction);
  if (status.ok() && guard != nullptr) status = guard->Check(*db_, lowest, highest, direction);
  if (!status.ok()) return ReadError(status);
  if (gave_up) return reached;
  return std::nullopt;
}

}  // namespace kvd::storage
