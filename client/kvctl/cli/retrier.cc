#include "client/kvctl/cli/retrier.h"

#include <algorithm>
#include <thread>

#include "client/kvctl/cli/exit_code.h"

namespace kvd::kvctl {

Duration CallTimeout(const Session& session, const RetryPolicy& policy) {
  const Duration left = session.TimeLeft().value_or(policy.call_timeout);
  return std::min(std::max(left, policy.min_call_timeout), policy.call_timeout);
}

Retrier::Retrier(const Session& session, const RetryPolicy& policy, RetryCallbacks callbacks)
    : session_(session), policy_(policy), callbacks_(std::move(callbacks)) {}

Result<> Retrier::Await(absl::FunctionRef<PollResult(Duration timeout)> poll) {
  Reset();
  std::optional<PollResult> previous;
  while (true) {
    PollResult found = poll(call_timeout());
    if (auto* end = std::get_if<Result<>>(&found.held_)) return std::move(*end);
    const auto* error = std::get_if<client::Error>(&found.held_);
    if (error != nullptr) KVD_RETURN_IF_ERROR(CheckRetryable(*error));
    if (CheckTimeIsUp()) {
      const bool was_cut_short = error != nullptr && previous && session_.IsOutOfTime();
      return Describe(was_cut_short ? *previous : found);
    }
    if (error == nullptr) unreachable_since_.reset();
    KVD_RETURN_IF_ERROR(error != nullptr ? ReportAndPause(*error) : Pause(Describe(found).message));
    previous = std::move(found);
  }
}

Result<> Retrier::PauseAfter(const client::Error& error) {
  KVD_RETURN_IF_ERROR(CheckRetryable(error));
  return CheckTimeIsUp() ? Describe(error) : ReportAndPause(error);
}

Result<> Retrier::CheckRetryable(const client::Error& error) {
  const bool repeats =
      policy_.retry_on == RetryOn::kTransient ? IsTransient(error) : !IsPermanent(error);
  if (!repeats) return Describe(error);
  if (error.kind != client::ErrorKind::kUnreachable) {
    unreachable_since_.reset();
    return Ok();
  }
  const Time now = std::chrono::steady_clock::now();
  if (!unreachable_since_) unreachable_since_ = now;
  const Duration limit = policy_.max_unreachable.value_or(Duration::max());
  return now - *unreachable_since_ < limit ? Ok() : Describe(error);
}

void Retrier::Reset() {
  began_at_ = std::chrono::steady_clock::now();
  unreachable_since_.reset();
  ran_out_of_time_ = false;
}

bool Retrier::CheckTimeIsUp() {
  if (policy_.give_up_after && !session_.settings().timeout_given) {
    ran_out_of_time_ = std::chrono::steady_clock::now() - began_at_ >= *policy_.give_up_after;
  } else {
    ran_out_of_time_ = !policy_.outlasts_timeout && session_.IsOutOfTime();
  }
  return ran_out_of_time_;
}

Failure Retrier::Describe(const PollResult& obstacle) const {
  const auto* error = std::get_if<client::Error>(&obstacle.held_);
  if (error == nullptr) return std::get<PollResult::Pending>(obstacle.held_).why;
  return callbacks_.describe ? callbacks_.describe(*error) : FromError(*error);
}

Result<> Retrier::ReportAndPause(const client::Error& error) {
  if (callbacks_.on_error) KVD_RETURN_IF_ERROR(callbacks_.on_error(error));
  return Pause(error.message);
}

Result<> Retrier::Pause(std::string_view cause) {
  constexpr Duration kTick = std::chrono::milliseconds(100);
  // A pause ends with the session's time. A wait that goes on beyond that time takes whole pauses.
  const Duration left =
      session_.IsOutOfTime() ? policy_.pause : session_.TimeLeft().value_or(policy_.pause);
  const Time end = std::chrono::steady_clock::now() + std::min(policy_.pause, left);
  while (true) {
    const Time now = std::chrono::steady_clock::now();
    if (callbacks_.on_wait) KVD_RETURN_IF_ERROR(callbacks_.on_wait(cause, now - began_at_));
    if (now >= end) return Ok();
    std::this_thread::sleep_until(std::min(end, now + kTick));
  }
}

}  // namespace kvd::kvctl
