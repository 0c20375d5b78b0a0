#include "client/kvctl/backup/restore_writer.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/keys/bulk.h"
#include "common/collection_format.h"

namespace kvd::kvctl {
namespace {

// Larger batches would hold up the other clients of their partitions.
constexpr size_t kRestoreBatchBytes = size_t{128} << 10U;
constexpr size_t kMaxSentBytes = size_t{4} << 20U;
constexpr size_t kBytesPerItem = 128;  // Beside its key and value.

// If it does not, its single puts at least name the key that is refused. A cluster that cannot be
// reached is not waited for twice.
bool MaySucceedKeyByKey(const client::Error& error) {
  if (error.kind == client::ErrorKind::kOutcomeUnknown) return HasForgottenId(error);
  return !IsTransient(error) || ExitCodeOf(error) == ExitCode::kLimit;
}

}  // namespace

void RestoreWriter::Put(const backup::Record& record, bool was_absent) {
  formats::Record put{.key = std::string(record.key),
                      .value = std::string(record.value),
                      .part = record.part,
                      .parts = record.parts};
  if (record.expires_at != 0) put.expiry = client::Expiry::At(record.expires_at);
  if (recorder_ != nullptr && recorder_->is_recording() && put.is_whole_key()) {
    unsaved_.push_back({std::move(put), was_absent});
  } else {
    Add(std::move(put), recorder_ != nullptr ? std::nullopt : std::optional<Version>(0));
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
    Add(std::move(round[at].put), (*conditions)[at]);
  }
}

void RestoreWriter::Add(formats::Record put, std::optional<Version> if_version) {
  // Only single puts check the feature level.
  if (put.is_whole_key() && !collection::HasGroups(put.value)) {
    AddToBatch({.key = std::move(put.key),
                .value = std::move(put.value),
                .if_version = if_version,
                .expiry = put.expiry});
  } else if (!failure_) {
    singles_.Put(std::move(put), if_version);
  }
}

void RestoreWriter::AddToBatch(client::BatchItem item) {
  const size_t bytes = kBytesPerItem + item.key.size() + item.value->size();
  Batch& batch = filling_[placement_.PartitionOf(item.key)];
  if (batch.bytes + bytes > kRestoreBatchBytes || batch.items.size() == client::kMaxBatchItems) {
    Send(std::exchange(batch, {}));
  }
  batch.items.push_back(std::move(item));
  batch.bytes += bytes;
}

void RestoreWriter::Flush() {
  SaveAndAdd();
  for (auto& [partition, batch] : std::exchange(filling_, {})) Send(std::move(batch));
}

void RestoreWriter::AwaitAll() {
  Flush();
  while (!sent_.empty()) AwaitOldest();
  singles_.AwaitAll();
}

void RestoreWriter::Send(Batch batch) {
  const size_t most = client::PipelineOptions{}.max_underway;
  while (sent_bytes_ >= kMaxSentBytes || sent_.size() >= most) AwaitOldest();
  if (batch.items.empty() || failure()) return;
  batch.answer = pipeline_.Batch(batch.items, {.timeout = BulkTimeout(session_)});
  sent_bytes_ += batch.bytes;
  sent_.push_back(std::move(batch));
}

void RestoreWriter::AwaitOldest() {
  Batch batch = std::move(sent_.front());
  sent_.pop_front();
  sent_bytes_ -= batch.bytes;
  const auto answer = batch.answer.get();
  if (answer.ok() && answer->written()) {
    written_ += batch.items.size();
    for (const client::BatchItem& item : batch.items) {
      if (recorder_ != nullptr) recorder_->OnAnswer(item.key, {answer->version, {}, {}});
    }
    return;
  }
  if (failure()) return;
  if (!answer.ok() && !MaySucceedKeyByKey(answer.error())) {
    failure_ = BulkFailure(session_, answer.error());
    failure_->message = fmt::format("key {}: {}", ShowKey(batch.items[0].key), failure_->message);
    return;
  }
  for (client::BatchItem& item : batch.items) {
    singles_.Put({std::move(item.key), *std::move(item.value), item.expiry}, item.if_version);
  }
}

}  // namespace kvd::kvctl
