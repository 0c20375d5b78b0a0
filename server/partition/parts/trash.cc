#include "server/partition/parts/trash.h"

#include <cstdint>
#include <optional>
#include <string>

#include "common/bytes.h"
#include "server/partition/parts/part_table.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

// Work is counted in bytes read. Passing a run of deleted parts counts as a seek.
constexpr uint64_t kTrashWorkPerStep = uint64_t{1} << 20U;
constexpr uint64_t kTrashWorkPerPart = uint64_t{2} << 10U;
constexpr uint64_t kTrashWorkPerSeek = uint64_t{32} << 10U;

}  // namespace

StatusOr<TrashStep> NextTrashStep(const storage::Store& store, PartitionId partition,
                                  storage::Generation generation, TrashList trash) {
  const storage::Generation table = storage::PartTableOf(generation);
  TrashStep step{trash};
  uint64_t work = 0;
  bool is_cut_short = false;
  const auto remove = [&](const storage::RangeRecord& record) {
    step.left.next = PartAddress::Of(record.key).number.value_or(0);
    is_cut_short = work >= kTrashWorkPerStep;
    work += record.head ? kTrashWorkPerPart + record.value.size() : kTrashWorkPerSeek;
    if (is_cut_short || !record.head) return !is_cut_short;
    step.deletions.Add(storage::StoreBatch::Delete{partition, table, std::string(record.key)});
    step.freed += {1, record.value.size()};
    return true;
  };
  for (; !step.left.empty() && work < kTrashWorkPerStep; work += kTrashWorkPerSeek) {
    const std::string position = PartAddress{kTrashList, step.left.first}.Key();
    KVD_ASSIGN_OR_RETURN(const auto listed, store.Get(partition, table, position));
    const auto id = listed ? ByteReader(listed->value).U64() : std::nullopt;
    if (!id) return MakeStatus(StatusCode::kDataLoss, "the list of deleted parts has a gap");
    KVD_ASSIGN_OR_RETURN(const auto reader,
                         store.OpenRange(partition, PartAddress{*id, step.left.next}.Rest()));
    KVD_RETURN_IF_ERROR(reader->Visit(table, Direction::kForward, remove));
    if (is_cut_short) break;
    step.deletions.Add(storage::StoreBatch::Delete{partition, table, position});
    step.left = {.first = step.left.first + 1, .end = trash.end};
  }
  return step;
}

}  // namespace kvd::partition
