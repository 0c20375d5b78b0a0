#include "client/kvctl/bulk/bulk_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

// Half of the pending writes are in flight while the others come together.
constexpr size_t kMaxPendingWrites = 32'768;
constexpr size_t kMaxPendingBytes = size_t{16} << 20U;
constexpr size_t kMaxPendingCollections = 32;

// Further requests wait here and not in the pipeline, where the wait would not count toward
// --timeout, and nothing would be reported.
constexpr size_t kMaxRequestsInFlight = client::PipelineOptions{}.max_underway;
constexpr Duration kAnswerTick = std::chrono::milliseconds(100);

// Larger batches would hold up the other clients of their partitions.
constexpr size_t kBulkBatchBytes = size_t{128} << 10U;
constexpr size_t kBytesPerItem = 132;  // Beside its key and value.
static_assert(kBulkBatchBytes / kBytesPerItem <= client::kMaxBatchItems);

// If it does not, its single writes at least name the key that is refused. A cluster that cannot be
// reached is not waited for twice.
bool MaySucceedKeyByKey(const client::Error& error) {
  if (error.kind == client::ErrorKind::kOutcomeUnknown) return HasForgottenId(error);
  return !IsTransient(error) || ExitCodeOf(error) == ExitCode::kLimit;
}

}  // namespace

formats::Record RecordOfKey(std::string key, std::string value, UnixMillis expires_at,
                            uint64_t parts) {
  const auto expiry = expires_at == 0 ? client::Expiry{} : client::Expiry::At(expires_at);
  return {.key = std::move(key), .value = std::move(value), .expiry = expiry, .parts = parts};
}

size_t BulkWriter::Write::bytes() const {
  return commit ? kMaxPendingBytes / kMaxPendingCollections
                : record.key.size() + record.value.size();
}

// Only an import has expiries that are no points in time, and it saves nothing.
KeyContent BulkWriter::Write::after() const {
  const auto expires_at = static_cast<UnixMillis>(record.expiry.milliseconds);
  return deletes ? KeyContent{} : KeyContent::Of(record.value, expires_at);
}

Result<> BulkWriter::Put(formats::Record record, Before before, Done done) {
  if (is_stopped_) return result_;
  if (record.is_whole_key()) {
    return Add({.record = std::move(record), .done = std::move(done)}, std::move(before));
  }
  const bool if_absent = policy_.keeps_others && before && before->version == 0;
  auto whole = collections_.Add(std::move(record), if_absent);
  if (!whole) return Ok();
  return Add({.record = std::move(whole->root),
              .done = std::move(done),
              .commit = std::move(whole->commit)},
             std::move(before));
}

Result<> BulkWriter::Delete(std::string key, Before before, Done done) {
  return Add({.record = {.key = std::move(key)}, .deletes = true, .done = std::move(done)},
             std::move(before));
}

Result<> BulkWriter::PutInOrder(const std::string& sequence, formats::Record record, Done done) {
  return Add({.record = std::move(record), .done = std::move(done), .sequence = sequence}, {});
}

Result<> BulkWriter::DeleteInOrder(const std::string& sequence, std::string key, Before before,
                                   Done done) {
  return Add({.record = {.key = std::move(key)},
              .deletes = true,
              .done = std::move(done),
              .sequence = sequence},
             std::move(before));
}

// It waits while a key is repeated, because no follower is sent between two calls.
Result<> BulkWriter::Flush() {
  EnqueueUnsent();
  return RunUntil([&] { return by_key_.size() == pending_.size() && unsent_.empty(); });
}

Result<> BulkWriter::AwaitAll() {
  EnqueueUnsent();
  (void)RunUntil([] { return false; }).ok();
  return result_;
}

Result<> BulkWriter::Add(Write write, Before before) {
  if (policy_.keeps_others && before) write.if_version = before->version;
  if (unsent_.size() >= window_ / 2 || unsent_bytes_ >= kMaxPendingBytes / 2) EnqueueUnsent();
  const bool can_follow = !write.commit && write.sequence.empty();
  KVD_RETURN_IF_ERROR(RunUntil([&] {
    return pending_.size() < window_ && pending_bytes_ < kMaxPendingBytes &&
           (can_follow || !by_key_.contains(write.record.key));
  }));
  if (before && policy_.recorder != nullptr && policy_.recorder->checks_keys()) {
    const auto saved = policy_.recorder->Add(write.record.key, *std::move(before), write.after());
    StopUnless(saved.ok() ? Ok() : saved.status());
    if (is_stopped_) return result_;
    if (!policy_.keeps_others) write.if_version = *saved;
    write.is_saved = true;
  }
  Write& added = pending_.emplace_back(std::move(write));
  const auto earlier = by_key_.extract(added.record.key);
  by_key_[added.record.key] = &added;
  pending_bytes_ += added.bytes();
  if (added.commit) {
    Enqueue({&added});  // At once, because the cluster drops a draft that waits for long.
    return RunUntil([] { return true; });
  }
  if (!added.sequence.empty()) {
    AddToSequence(added);
  } else if (earlier && !(earlier.mapped()->answer && earlier.mapped()->answer->ok())) {
    earlier.mapped()->follower = &added;
  } else {
    AddUnsent(added);
  }
  return Ok();
}

void BulkWriter::AddUnsent(Write& write) {
  unsent_.push_back(&write);
  unsent_bytes_ += write.bytes();
}

void BulkWriter::AddToSequence(Write& write) {
  Sequence& sequence = sequences_[write.sequence];
  sequence.waiting.push_back(&write);
  if (sequence.sent == 0 && sequence.waiting.size() == 1) AddUnsent(write);
}

// Takes back a write that was sent. Call it for the last one first.
void BulkWriter::ReturnToSequence(Write& write) {
  sequences_.at(write.sequence).waiting.push_front(&write);
  LeaveSequence(write);
}

void BulkWriter::LeaveSequence(const Write& write) {
  if (write.sequence.empty()) return;
  Sequence& sequence = sequences_.at(write.sequence);
  if (--sequence.sent > 0) return;
  if (!sequence.waiting.empty()) return AddUnsent(*sequence.waiting.front());
  sequences_.erase(write.sequence);
}

Result<> BulkWriter::Save(const std::vector<Write*>& writes) {
  UndoRecorder& recorder = *policy_.recorder;
  std::vector<Write*> unsaved;
  std::vector<PlannedChange> changes;
  for (Write* write : writes) {
    if (std::exchange(write->is_saved, true) || !recorder.checks_keys()) continue;
    unsaved.push_back(write);
    changes.push_back({write->record.key, write->after()});
  }
  KVD_ASSIGN_OR_RETURN(const auto conditions, recorder.Save(changes));
  for (size_t at = 0; at < unsaved.size(); ++at) unsaved[at]->if_version = conditions[at];
  return recorder.Sync();
}

// Appends `first` to `writes`, and as many later writes of its sequence as fit into its batch.
BulkWriter::Group BulkWriter::TakeGroup(Write& first, std::vector<Write*>& writes) {
  writes.push_back(&first);
  Group group{.writes = 1, .bytes = kBytesPerItem + first.bytes()};
  if (first.sequence.empty()) return group;
  Sequence& sequence = sequences_.at(first.sequence);
  std::deque<Write*>& waiting = sequence.waiting;
  const bool may_grow = placement_ && !first.goes_alone;
  for (waiting.pop_front(); may_grow && !waiting.empty(); waiting.pop_front()) {
    const size_t bytes = kBytesPerItem + waiting.front()->bytes();
    if (waiting.front()->goes_alone || group.bytes + bytes > kBulkBatchBytes) break;
    writes.push_back(waiting.front());
    group = {group.writes + 1, group.bytes + bytes};
  }
  sequence.sent = group.writes;
  return group;
}

void BulkWriter::Enqueue(const std::vector<Write*>& firsts) {
  if (firsts.empty()) return;
  if (!placement_ && (firsts.size() > 1 || !sequences_.empty()) && !is_stopped_) {
    const auto ring = session_.cluster().GetRing({.timeout = PollTimeout(session_)});
    if (ring.ok()) placement_ = ring->key_placement();
  }
  std::vector<Write*> writes;
  std::vector<Group> groups;
  groups.reserve(firsts.size());
  for (Write* first : firsts) groups.push_back(TakeGroup(*first, writes));
  if (policy_.recorder != nullptr && !is_stopped_) StopUnless(Save(writes));
  std::map<PartitionId, Request> batches;
  auto next = writes.begin();
  for (const Group& group : groups) {
    for (size_t i = 0; i < group.writes; ++i) {
      Write* const write = *next++;
      if (!placement_ || write->commit || write->goes_alone) {
        queue_.push_back({.writes = {write}});
        continue;
      }
      // A cluster without key tags spreads a group over its partitions. It has no event logs.
      Request& batch = batches[placement_->PartitionOf(write->record.key)];
      const size_t bytes = kBytesPerItem + write->bytes();
      if (batch.bytes > 0 && batch.bytes + (i == 0 ? group.bytes : bytes) > kBulkBatchBytes) {
        queue_.push_back(std::exchange(batch, {}));
      }
      batch.writes.push_back(write);
      batch.bytes += bytes;
    }
  }
  for (auto& [partition, batch] : batches) queue_.push_back(std::move(batch));
}

void BulkWriter::EnqueueUnsent() {
  unsent_bytes_ = 0;
  Enqueue(std::exchange(unsent_, {}));
}

// Empties the queue, takes the answers that have come, and waits for more until `holds`. A writer
// with an OutageHandler that has stopped leaves its requests behind, because they may take as long
// as the outage.
Result<> BulkWriter::RunUntil(absl::FunctionRef<bool()> holds) {
  while (!pending_.empty() && (!is_stopped_ || policy_.outages == nullptr)) {
    const bool is_done = queue_.empty() && holds();
    if (!queue_.empty() && in_flight_.size() < (has_outage_ ? 1 : kMaxRequestsInFlight)) {
      SendNext();
    } else if (in_flight_.empty()) {
      if (is_done) break;
      EnqueueUnsent();
    } else {
      const std::future<Answer>& oldest = in_flight_.front().answer;
      if (is_done && oldest.wait_for(Duration::zero()) != std::future_status::ready) break;
      AwaitOldest();
    }
    RetireAnswered();
  }
  return is_stopped_ ? result_ : Ok();
}

void BulkWriter::SendNext() {
  Request request = std::move(queue_.front());
  queue_.pop_front();
  has_outage_ = false;
  const bool is_late = policy_.outages == nullptr && session_.IsOutOfTime();
  if (!is_stopped_ && !is_late) StopUnless(Send(request));
  if (request.answer.valid()) return in_flight_.push_back(std::move(request));
  const client::Error not_sent{.kind = client::ErrorKind::kTimedOut, .message = "not sent"};
  for (Write* write : request.writes) write->answer = not_sent;
}

Result<> BulkWriter::Send(Request& request) {
  const Write& first = *request.writes.front();
  if (first.commit) {
    request.answer = std::async(std::launch::async, first.commit, first.if_version);
    return Ok();
  }
  std::optional<Duration> timeout = BulkTimeout(session_);
  if (policy_.outages != nullptr) {
    KVD_ASSIGN_OR_RETURN(timeout, policy_.outages->AwaitTurn());
  }
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session_.OpenPipeline());
  std::promise<Answer> promise;
  request.answer = promise.get_future();
  request.age = {};
  auto done = [promise = std::move(promise)](const auto& got) mutable -> void {
    if (!got.ok()) return promise.set_value(got.error());
    const std::optional<Version> version = got->version;
    promise.set_value(client::PutAnswer{version.value_or(0), got->actual_version, {}});
  };
  const client::WriteOptions options{.timeout = timeout,
                                     .if_version = first.if_version,
                                     .request_id = request.id,
                                     .expiry = first.record.expiry};
  if (request.writes.size() > 1) {
    std::vector<client::BatchItem> items;
    items.reserve(request.writes.size());
    for (const Write* write : request.writes) {
      items.push_back({.key = write->record.key,
                       .value = write->deletes ? std::nullopt : std::optional(write->record.value),
                       .if_version = write->if_version,
                       .expiry = write->record.expiry});
    }
    pipeline->Batch(items, std::move(done), {.timeout = timeout, .request_id = request.id});
  } else if (first.deletes) {
    pipeline->Delete(first.record.key, std::move(done), options);
  } else {
    pipeline->Put(first.record.key, first.record.value, std::move(done), options);
  }
  return Ok();
}

void BulkWriter::AwaitOldest() {
  if (in_flight_.front().answer.wait_for(kAnswerTick) == std::future_status::ready) {
    Request request = std::move(in_flight_.front());
    in_flight_.pop_front();
    Settle(std::move(request));
  } else if (policy_.outages != nullptr) {
    StopUnless(policy_.outages->OnWait(in_flight_.front().age.Elapsed()));
  }
}

void BulkWriter::Settle(Request request) {
  const Answer answer = request.answer.get();
  const auto split = [&] {
    for (Write* write : request.writes) {
      if (write->sequence.empty()) queue_.push_back({.writes = {write}});
    }
    for (size_t i = request.writes.size(); i-- > 0;) {
      Write* const write = request.writes[i];
      if (write->sequence.empty()) continue;
      write->goes_alone = true;
      ReturnToSequence(*write);
    }
  };
  const bool is_batch = request.writes.size() > 1;
  if (answer.ok()) {
    if (is_batch && !answer->written()) return split();
    for (Write* write : request.writes) OnAnswer(*write, *answer);
    return;
  }
  const client::Error& error = answer.error();
  for (Write* write : request.writes) write->may_be_applied |= HasForgottenId(error);
  // A batch that may yet be applied stays whole, because only its own id keeps it from coming late.
  request.id = client::IdForRetry(error, request.id);
  if (is_batch && !is_stopped_ && !request.id && MaySucceedKeyByKey(error)) return split();
  if (policy_.outages != nullptr) {
    policy_.outages->OnError(error, request.writes.front()->record.key);
    has_outage_ = true;
    return queue_.push_front(std::move(request));
  }
  if (!is_stopped_ && HasForgottenId(error) && !std::exchange(request.was_forgotten, true)) {
    return queue_.push_front(std::move(request));
  }
  if (error.kind == client::ErrorKind::kOutcomeUnknown) totals_.unknown += request.writes.size();
  for (Write* write : request.writes) write->answer = error;
}

void BulkWriter::OnAnswer(Write& write, client::PutAnswer answer) {
  if (write.deletes) answer.version = 0;
  // The key is gone after the first attempt. An undo would not put back a key that was refused.
  if (write.deletes && write.may_be_applied && answer.actual_version == Version{0}) {
    answer.actual_version.reset();
  }
  if (policy_.recorder != nullptr) policy_.recorder->OnAnswer(write.record.key, answer);
  if (!answer.written() && !policy_.keeps_others) {
    write.is_saved = false;
    write.if_version.reset();
    return write.sequence.empty() ? AddUnsent(write) : ReturnToSequence(write);
  }
  if (answer.written()) ++(write.deletes ? totals_.deleted : totals_.written);
  if (answer.actual_version.value_or(0) != 0) ++totals_.kept;
  if (write.follower != nullptr) AddUnsent(*std::exchange(write.follower, nullptr));
  LeaveSequence(write);
  if (write.done) write.done(write.record.key, answer.written());
  write.answer = std::move(answer);
}

// The window grows with the answers, so an import that stops early leaves few lines in doubt.
// A condition that fails shrinks it, because its whole batch was sent again key by key.
void BulkWriter::RetireAnswered() {
  constexpr size_t kUsualBatch = 64;
  for (; !pending_.empty() && pending_.front().answer; pending_.pop_front()) {
    const Write& write = pending_.front();
    const Answer& answer = *write.answer;
    if (!is_stopped_) next_line_ = answer.ok() ? write.record.next_line : write.record.line;
    if (!answer.ok()) {
      Fail(write.record, answer.error());
      LeaveSequence(write);  // The writer has stopped now, and drops the rest of the sequence.
    }
    if (write.follower != nullptr) AddUnsent(*write.follower);  // A stopped writer drops it.
    if (by_key_.at(write.record.key) == &write) by_key_.erase(write.record.key);
    pending_bytes_ -= write.bytes();
    const bool is_changed = answer.ok() && answer->written();
    window_ = std::clamp(is_changed ? window_ + 1 : window_ - kUsualBatch, kFirstWindow,
                         kMaxPendingWrites);
  }
}

void BulkWriter::Fail(const formats::Record& record, const client::Error& error) {
  if (is_stopped_) return;
  Failure failure = BulkFailure(session_, error);
  if (record.line == 0) {
    failure.message = fmt::format("key {}: {}", ShowKey(record.key), failure.message);
  } else {
    failure.message = fmt::format("line {}: {}", record.line, failure.message);
    failure.metadata["line"] = std::to_string(record.line);
  }
  const bool is_too_large =
      error.reason == Reason::kValueTooLarge || error.reason == Reason::kKeyTooLarge;
  is_stopped_ = !is_too_large || !policy_.skips_too_large;
  if (is_stopped_ || result_.ok()) result_ = std::move(failure);
}

void BulkWriter::StopUnless(const Result<>& result) {
  if (!result.ok() && !std::exchange(is_stopped_, true)) result_ = result;
}

}  // namespace kvd::kvctl
