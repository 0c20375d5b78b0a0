#include "server/partition/parts/audit.h"

#include <fmt/format.h>

#include <utility>

#include "common/hash.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

uint64_t HashOfSet(PartsId id) {
  return Hash64(PartAddress{id}.Key());
}

}  // namespace

StatusOr<std::vector<storage::StoredKey>> LivePartReader::Next(
    const storage::PartitionSnapshot& snapshot, uint64_t max_bytes) {
  std::vector<storage::StoredKey> records;
  uint64_t bytes = 0;
  const auto take = [&](const storage::RangeRecord& record) {
    if (!record.head) return true;
    const PartAddress address = PartAddress::Of(record.key);
    if (!address.number) live_ = address.id;
    if (address.id != live_) {
      next_ = address.Rest().end;
    } else if (bytes >= max_bytes) {
      next_ = record.key;
    } else {
      records.push_back({std::string(record.key), {.value = std::string(record.value)}});
      bytes += sizeof(storage::StoredKey) + record.value.size();
    }
    return !next_;
  };
  const storage::AppliedRecord& applied = snapshot.applied();
  while (applied.parts && next_ && records.empty()) {
    const auto reader = snapshot.OpenRange({*std::exchange(next_, std::nullopt)});
    KVD_RETURN_IF_ERROR(
        reader->Visit(storage::PartTableOf(applied.generation), Direction::kForward, take));
  }
  return records;
}

void PartAudit::AddOwner(PartsId id) {
  if (id != 0) balance_ += HashOfSet(id);
}

void PartAudit::AddRecord(std::string_view key, std::string_view value) {
  const PartAddress address = PartAddress::Of(key);
  is_sound_ = is_sound_ && key > last_key_ && address.id != kTrashList;
  if (address.number) {
    is_sound_ = is_sound_ && address.id == PartAddress::Of(last_key_).id;
    found_ += {1, value.size()};
  } else {
    const auto head = SetHead::Decode(value);
    is_sound_ = is_sound_ && head.ok() && found_ == counted_;
    if (head.ok()) counted_ += head->size;
    balance_ -= HashOfSet(address.id);
  }
  last_key_ = key;
}

StatusOr<storage::PartsSize> PartAudit::Finish(const PartLedger& ledger) const {
  if (!is_sound_ || found_ != counted_) {
    return MakeStatus(StatusCode::kDataLoss,
                      fmt::format("keys have {} parts of {} bytes, and {} of {} bytes can be read",
                                  counted_.count, counted_.bytes, found_.count, found_.bytes));
  }
  uint64_t balance = balance_;
  for (const auto& [index, draft] : ledger.drafts) balance += HashOfSet(draft.id);
  if (balance == 0) return found_;
  return MakeStatus(StatusCode::kDataLoss,
                    "a key has lost its parts, or parts have lost their key");
}

}  // namespace kvd::partition
