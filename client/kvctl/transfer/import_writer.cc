#include "client/kvctl/transfer/import_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

// Limits on the puts whose results have not been collected yet. Half of them are in flight while
// the others fill their batches.
constexpr size_t kMaxPendingPuts = 32'768;
constexpr size_t kMaxPendingBytes = size_t{16} << 20U;
constexpr size_t kMaxPendingCollections = 32;

}  // namespace

KeyContent ContentOfPut(const formats::Record& record) {
  return KeyContent::Of(record.value, static_cast<UnixMillis>(record.expiry.milliseconds));
}

void ImportWriter::Put(formats::Record record, std::optional<Version> if_version) {
  while (!pending_.empty() && (!HasCapacityFor(record.key) || IsOldestAnswered())) AwaitOldest();
  if (failure_) return;
  if (const auto error = level_.Refuse(record.value, session_, BulkTimeout(session_))) {
    return FailAfterPending(*error, record);
  }
  if (!record.is_whole_key()) return AddToCollection(std::move(record));
  const size_t bytes = record.key.size() + record.value.size();
  Track({std::move(record), bytes, if_version});
}

void ImportWriter::Track(Pending put) {
  if (if_absent_) put.if_version = 0;
  Send(put);
  pending_bytes_ += put.bytes;
  pending_keys_.insert(put.record.key);
  unflushed_bytes_ += put.bytes;
  pending_.push_back(std::move(put));
  if (++unflushed_ >= window_ / 2 || unflushed_bytes_ >= kMaxPendingBytes / 2) Flush();
}

void ImportWriter::Flush() {
  failure_ ? batcher_.Cancel() : batcher_.Flush();
  unflushed_ = unflushed_bytes_ = 0;
}

void ImportWriter::Send(Pending& put) {
  const formats::Record& record = put.record;
  if (put.commit) {
    put.answer = std::async(std::launch::async, put.commit, put.if_version);
    return;
  }
  put.answer = batcher_.Add({.key = record.key,
                             .value = record.value,
                             .if_version = put.if_version,
                             .expiry = record.expiry});
}

PutBatcher::Answer ImportWriter::SendAgain(Pending& put) {
  Send(put);
  Flush();
  return put.answer.get();
}

// Returns false after a failure.
bool ImportWriter::Save(Pending& put) {
  if (recorder_ == nullptr) return true;
  const auto conditions = recorder_->Save({{put.record.key, ContentOfPut(put.record)}});
  if (conditions.ok()) put.if_version = conditions->front();
  if (!conditions.ok() && !failure_) failure_ = conditions.status();
  return conditions.ok();
}

void ImportWriter::AwaitAll() {
  Flush();
  while (!pending_.empty()) AwaitOldest();
}

bool ImportWriter::HasCapacityFor(const std::string& key) const {
  return pending_.size() < window_ && pending_bytes_ < kMaxPendingBytes &&
         !pending_keys_.contains(key);
}

bool ImportWriter::IsOldestAnswered() const {
  return pending_.front().answer.wait_for(Duration::zero()) == std::future_status::ready;
}

void ImportWriter::AwaitOldest() {
  if (pending_.size() <= unflushed_ && !IsOldestAnswered()) Flush();
  Pending put = std::move(pending_.front());
  pending_.pop_front();
  pending_keys_.erase(put.record.key);
  pending_bytes_ -= put.bytes;
  auto answer = put.answer.get();
  if (!failure_ && !put.commit && !answer.ok() && HasForgottenId(answer.error())) {
    answer = SendAgain(put);
  }
  while (recorder_ != nullptr && answer.ok()) {
    recorder_->OnAnswer(put.record.key, *answer);
    if (answer->written()) break;
    if (failure_ || !Save(put)) return;
    answer = SendAgain(put);
  }
  Count(answer);
  if (failure_) return;
  next_line_ = answer.ok() ? put.record.next_line : put.record.line;
  if (!answer.ok()) Fail(answer.error(), put.record.key, put.record.line);
}

// The window grows with the keys written, so an import that stops early leaves few lines in doubt.
// A key that exists shrinks it, because its whole batch was sent again key by key.
void ImportWriter::Count(const PutBatcher::Answer& answer) {
  constexpr size_t kUsualBatch = 64;
  if (!answer.ok()) {
    if (answer.error().kind == client::ErrorKind::kOutcomeUnknown) ++unknown_;
    return;
  }
  ++(answer->written() ? written_ : existing_);
  window_ = std::clamp(answer->written() ? window_ + 1 : window_ - kUsualBatch, kFirstWindow,
                       kMaxPendingPuts);
}

void ImportWriter::AddToCollection(formats::Record record) {
  const formats::Record place{
      .key = record.key, .line = record.line, .next_line = record.next_line};
  auto whole = collections_.Add(std::move(record));
  if (!whole.ok()) return FailAfterPending(whole.error(), place);
  if (!*whole) return;
  Pending put{.record = std::move((*whole)->root),
              .bytes = kMaxPendingBytes / kMaxPendingCollections,
              .commit = std::move((*whole)->commit)};
  put.record.next_line = place.next_line;
  if (Save(put)) Track(std::move(put));
}

void ImportWriter::FailAfterPending(const client::Error& error, const formats::Record& record) {
  AwaitAll();
  if (!failure_) Fail(error, record.key, record.line);
}

void ImportWriter::Fail(const client::Error& error, const std::string& key, uint64_t line) {
  failure_ = BulkFailure(session_, error);
  if (line == 0) {
    failure_->message = fmt::format("key {}: {}", ShowKey(key), failure_->message);
    return;
  }
  failure_->message = fmt::format("line {}: {}", line, failure_->message);
  failure_->metadata["line"] = std::to_string(line);
}

}  // namespace kvd::kvctl
