#include "server/storage/rocks/rocks_range.h"

#include <cstdint>
#include <optional>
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
  KVD_RETURN_IF_ERROR(db_.Visit(*moment_, TransactionKey(partition_, generation, 0),
                                EndOfTransactions(partition_, generation), collect));
  return found;
}

StatusOr<std::string> RocksRange::Note(Generation generation, uint32_t number) const {
  KVD_ASSIGN_OR_RETURN(const auto bytes,
                       db_.Get(moment_->options(), NoteKey(partition_, generation, number)));
  if (!bytes) return std::string();
  return DecodeNote(partition_, *bytes);
}

Status RocksRange::Visit(Generation generation, const Visitor& visit) const {
  std::string unseen = DataKey(partition_, generation, range_.start);  // The next key to visit.
  const std::string end = range_.end.empty() ? EndOfValues(partition_, generation)
                                             : DataKey(partition_, generation, range_.end);
  const auto show = [&](std::string_view data_key, std::string_view record) -> StatusOr<bool> {
    unseen.assign(data_key).push_back('\0');
    const std::string_view key = UserKey(data_key);
    KVD_ASSIGN_OR_RETURN(const StoredValue value, DecodeStoredValue(partition_, key, record));
    return visit(RangeRecordOf(key, value));
  };
  uint64_t max_skips = kSkipsPerMark;
  while (unseen < end) {
    const std::string from = unseen;
    KVD_ASSIGN_OR_RETURN(const auto stopped,
                         db_.VisitUncached(*moment_, from, end, max_skips, show));
    if (!stopped) break;
    if (*stopped <= unseen) {
      max_skips *= 2;  // No progress: one key has more old versions than `max_skips`.
      continue;
    }
    unseen = *stopped;
    if (!visit({.key = UserKey(unseen)})) break;
  }
  return OkStatus();
}

}  // namespace kvd::storage
