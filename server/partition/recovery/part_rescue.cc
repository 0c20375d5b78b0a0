#include "server/partition/recovery/part_rescue.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/partition/parts/audit.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {

// The set is read twice, because it may be larger than memory.
Status PartRescue::CopySet(storage::Generation generation, PartsId id) {
  const storage::Generation table = storage::PartTableOf(generation);
  KVD_ASSIGN_OR_RETURN(const auto reader, from_.OpenRange(partition_, PartAddress{id}.Rest()));
  PartAudit audit;
  audit.AddOwner(id);
  const auto count = [&](const storage::RangeRecord& record) {
    if (record.head) audit.AddRecord(record.key, record.value);
    return true;
  };
  KVD_RETURN_IF_ERROR(reader->Visit(table, Direction::kForward, count));
  KVD_ASSIGN_OR_RETURN(const storage::PartsSize size, audit.Finish());

  Status written;
  const auto copy = [&](const storage::RangeRecord& record) {
    if (!record.head) return true;
    storage::StoreBatch batch;
    batch.Add(storage::StoreBatch::Put{
        partition_, table, std::string(record.key), {.value = std::string(record.value)}});
    written = to_.Write(std::move(batch));
    return written.ok();
  };
  if (const Status read = reader->Visit(table, Direction::kForward, copy); !read.ok()) {
    return MakeStatus(StatusCode::kInternal, Message(read) + "; it was readable a moment ago");
  }
  copied_ += size;
  ledger_.last_id = std::max(ledger_.last_id, id);
  return written;
}

Status PartRescue::CopyKey(storage::Generation generation, std::string_view key, PartsId id) {
  KVD_RETURN_IF_ERROR(CopySet(generation, id));
  ledger_.owners.Add(key);
  return OkStatus();
}

StatusOr<bool> PartRescue::CopyDrafts(const storage::AppliedRecord& old) {
  if (!old.parts) return true;
  const auto reader = from_.OpenRange(partition_, {});
  const auto ledger = reader.ok() ? PartLedger::Load(**reader, old) : reader.status();
  if (ledger.status().code() == StatusCode::kDataLoss) return false;
  KVD_RETURN_IF_ERROR(ledger.status());
  for (const auto& [index, draft] : ledger->drafts) {
    const Status copied = CopySet(old.generation, draft.id);
    if (copied.code() == StatusCode::kDataLoss) continue;
    KVD_RETURN_IF_ERROR(copied);
    ledger_.drafts.emplace(index, draft);
  }
  return ledger_.drafts.size() == ledger->drafts.size();
}

StatusOr<PartLedger> PartRescue::Finish(storage::AppliedRecord& record) {
  record.parts.reset();
  if (ledger_.last_id == 0) return ledger_;
  record.parts = {.live = copied_};
  storage::StoreBatch batch;
  batch.Add(ledger_.Note(partition_, record.generation));
  KVD_RETURN_IF_ERROR(to_.Write(std::move(batch)));
  return ledger_;
}

}  // namespace kvd::partition
