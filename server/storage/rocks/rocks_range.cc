#include "server/storage/rocks/rocks_range.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "server/storage/keys.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

// After skipping this many deleted or overwritten records, a scan reports progress to its visitor.
constexpr uint64_t kSkipsPerMark = 256;

}  // namespace

StatusOr<AppliedRecord> RocksRange::Applied() const {
  if (applied_) return *applied_;
  KVD_ASSIGN_OR_RETURN(const auto bytes, db_.Get(moment_->options(), AppliedKey(partition_)));
  if (!bytes) return AppliedRecord();
  return DecodeApplied(partition_, *bytes);
}

StatusOr<std::vector<StoredTransaction>> RocksRange::Transactions(Generation generation) const {
  std::vector<StoredTransaction> found;
  const auto collect = [&](std::string_view /*key*/, std::string_view record) -> StatusOr<bool> {
    KVD_ASSIGN_OR_RETURN(found.emplace_back(), DecodeTransaction(partition_, record));
    return true;
  };
  KVD_RETURN_IF_ERROR(db_.Visit(moment_->options(), TransactionKey(partition_, generation, 0),
                                EndOfTransactions(partition_, generation), collect));
  return found;
}

StatusOr<std::string> RocksRange::Note(Generation generation, uint32_t number) const {
  KVD_ASSIGN_OR_RETURN(const auto bytes,
                       db_.Get(moment_->options(), NoteKey(partition_, generation, number)));
  if (!bytes) return std::string();
  return DecodeNote(partition_, *bytes);
}

Status RocksRange::Visit(Generation generation, Direction direction, const Visitor& visit) const {
  KeyRange unseen{DataKey(partition_, generation, range_.start),
                  range_.end.empty() ? EndOfValues(partition_, generation)
                                     : DataKey(partition_, generation, range_.end)};
  std::string& reached = unseen.origin(direction);
  const auto show = [&](std::string_view data_key, std::string_view record) -> StatusOr<bool> {
    reached.assign(data_key);
    if (direction == Direction::kForward) reached.push_back('\0');
    const std::string_view key = UserKey(data_key);
    KVD_ASSIGN_OR_RETURN(const StoredValue value, DecodeStoredValue(partition_, key, record));
    return visit(RangeRecordOf(key, value));
  };
  uint64_t max_skips = kSkipsPerMark;
  while (!unseen.empty()) {
    const KeyRange rest = unseen;
    KVD_ASSIGN_OR_RETURN(const auto stopped, db_.VisitUncached(*moment_, rest.start, rest.end,
                                                               max_skips, show, direction));
    if (!stopped) break;
    const std::string bound = BoundBefore(*stopped, direction);
    if (!KeyOrder{direction}(reached, bound)) {
      max_skips *= 2;  // No progress: one key has more old versions than `max_skips`.
      continue;
    }
    reached = bound;
    if (!visit({.key = UserKey(*stopped)})) break;
  }
  return OkStatus();
}

}  // namespace kvd::storage
