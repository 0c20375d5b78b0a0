#include "client/kvctl/transfer/put_batcher.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/exit_code.h"

namespace kvd::kvctl {
namespace {

// Larger batches would hold up the other clients of their partitions.
constexpr size_t kPutBatchBytes = size_t{128} << 10U;
constexpr size_t kBytesPerItem = 128;  // Beside its key and value.

// If it does not, its single puts at least name the key that is refused. A cluster that cannot be
// reached is not waited for twice.
bool MaySucceedKeyByKey(const client::Error& error) {
  if (error.kind == client::ErrorKind::kOutcomeUnknown) return HasForgottenId(error);
  return !IsTransient(error) || ExitCodeOf(error) == ExitCode::kLimit;
}

}  // namespace

bool HasForgottenId(const client::Error& error) {
  return error.kind == client::ErrorKind::kOutcomeUnknown && error.metadata.contains("base");
}

std::future<PutBatcher::Answer> PutBatcher::Add(client::BatchItem put) {
  const size_t bytes = kBytesPerItem + put.key.size() + put.value->size();
  Batch& batch = filling_[placement_ ? placement_->PartitionOf(put.key) : PartitionId{}];
  if (batch.bytes + bytes > kPutBatchBytes) Send(std::exchange(batch, {}));
  batch.puts.push_back(std::move(put));
  batch.bytes += bytes;
  std::future<Answer> answer = batch.answers.emplace_back().get_future();
  if (!placement_ || batch.bytes + bytes > kPutBatchBytes ||
      batch.puts.size() == client::kMaxBatchItems) {
    Send(std::exchange(batch, {}));
  }
  return answer;
}

void PutBatcher::Flush() {
  for (auto& [partition, batch] : std::exchange(filling_, {})) Send(std::move(batch));
}

void PutBatcher::Cancel() {
  for (auto& [partition, batch] : std::exchange(filling_, {})) Drop(batch);
}

void PutBatcher::Drop(Batch& batch) {
  const client::Error not_sent{.kind = client::ErrorKind::kTimedOut, .message = "not sent"};
  for (std::promise<Answer>& answer : batch.answers) answer.set_value(not_sent);
}

// It waits here and not in the pipeline, where the wait would not count toward --timeout.
void PutBatcher::Send(Batch batch) {
  if (batch.puts.empty()) return;
  AwaitFewerThan(client::PipelineOptions{}.max_underway);
  if (session_.IsOutOfTime()) return Drop(batch);
  batch.timeout = BulkTimeout(session_);
  batch.sent_at = std::chrono::steady_clock::now();
  if (batch.puts.size() == 1) return SendKeyByKey(batch);
  const auto sent = std::make_shared<Batch>(std::move(batch));
  CountRequests(+1);
  const auto done = [this, sent](const client::Result<client::BatchAnswer>& answer) {
    OnAnswer(*sent, answer);
    CountRequests(-1);
  };
  pipeline_.Batch(sent->puts, done, {.timeout = sent->timeout});
}

void PutBatcher::OnAnswer(Batch& batch, const client::Result<client::BatchAnswer>& answer) {
  if (answer.ok() ? !answer->written() : MaySucceedKeyByKey(answer.error())) {
    return SendKeyByKey(batch);
  }
  const Answer each =
      answer.ok() ? Answer(client::PutAnswer{answer->version, {}, {}}) : answer.error();
  for (std::promise<Answer>& promise : batch.answers) promise.set_value(each);
}

void PutBatcher::SendKeyByKey(Batch& batch) {
  constexpr Duration kTimeToBeRefused = std::chrono::seconds(1);
  if (batch.timeout > kTimeToBeRefused) {
    const Duration spent = std::chrono::steady_clock::now() - batch.sent_at;
    batch.timeout = std::max(*batch.timeout - spent, kTimeToBeRefused);
  }
  for (size_t i = 0; i < batch.puts.size(); ++i) {
    const client::BatchItem& put = batch.puts[i];
    CountRequests(+1);
    auto done = [this, promise = std::move(batch.answers[i])](Answer answer) mutable {
      promise.set_value(std::move(answer));
      CountRequests(-1);
    };
    pipeline_.Put(put.key, *put.value, std::move(done),
                  {.timeout = batch.timeout, .if_version = put.if_version, .expiry = put.expiry});
  }
}

void PutBatcher::CountRequests(int change) {
  const absl::MutexLock lock(&mu_);
  in_flight_ += change;
}

void PutBatcher::AwaitFewerThan(size_t requests) {
  const auto are_fewer = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return std::cmp_less(in_flight_, requests);
  };
  const absl::MutexLock lock(&mu_, absl::Condition(&are_fewer));
}

}  // namespace kvd::kvctl
