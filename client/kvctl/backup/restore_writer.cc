#include "client/kvctl/backup/restore_writer.h"

#include <string>
#include <utility>

namespace kvd::kvctl {

void RestoreWriter::Put(const backup::Record& record, bool was_absent) {
  formats::Record put{.key = std::string(record.key),
                      .value = std::string(record.value),
                      .part = record.part,
                      .parts = record.parts};
  if (record.expires_at != 0) put.expiry = client::Expiry::At(record.expires_at);
  if (recorder_ != nullptr && put.is_whole_key()) {
    unsaved_.push_back({std::move(put), was_absent});
  } else if (!failure_) {
    writer_.Put(std::move(put));
  }
}

void RestoreWriter::SaveAndAdd() {
  std::vector<Unsaved> round = std::exchange(unsaved_, {});
  if (round.empty() || failure()) return;
  std::vector<PlannedChange> changes;
  changes.reserve(round.size());
  for (const auto& [put, was_absent] : round)
    changes.push_back({put.key, ContentOfPut(put), was_absent});
  const auto conditions = recorder_->Save(changes);
  if (!conditions.ok()) failure_ = conditions.status();
  for (size_t at = 0; at < round.size() && !failure_; ++at) {
    writer_.Put(std::move(round[at].put), (*conditions)[at]);
  }
}

void RestoreWriter::Flush() {
  SaveAndAdd();
  writer_.Flush();
}

void RestoreWriter::AwaitAll() {
  SaveAndAdd();
  writer_.AwaitAll();
}

}  // namespace kvd::kvctl
