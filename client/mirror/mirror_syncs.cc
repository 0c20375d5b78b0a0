#include "client/mirror/mirror_syncs.h"

#include <fmt/format.h>

#include <utility>

#include "config/units.h"

namespace kvd::client {
namespace {

Error NotSynced(Duration timeout, const std::optional<Error>& cause) {
  return {.kind = ErrorKind::kTimedOut,
          .message = fmt::format("the mirror has not caught up within {}{}; it keeps its last "
                                 "state and goes on trying, so call Sync() again",
                                 config::FormatDuration(timeout),
                                 cause ? " (" + cause->message + ")" : ""),
          .timed_out = true};
}

}  // namespace

Result<std::monostate> MirrorSyncs::Await(Duration timeout) {
  std::unique_lock lock(mu_);
  if (!next_) next_ = std::make_shared<Round>();
  const std::shared_ptr<Round> round = next_;
  if (!current_ && may_end_watch_) interrupt_.request_stop();
  changed_.notify_all();
  ++round->waiters;
  const auto has_ended = [&] { return round->result.has_value(); };
  if (timeout == Duration::zero() || timeout > Duration::max() / 2) {
    changed_.wait(lock, has_ended);
  } else {
    changed_.wait_for(lock, timeout, has_ended);
  }
  --round->waiters;
  return round->result.value_or(NotSynced(timeout, outage_));
}

void MirrorSyncs::Close() {
  const std::lock_guard lock(mu_);
  is_closed_ = true;
  interrupt_.request_stop();
  changed_.notify_all();
}

std::optional<MirrorSyncs::Turn> MirrorSyncs::NextTurn(bool is_catching_up) {
  const std::lock_guard lock(mu_);
  if (is_closed_) return std::nullopt;
  if (interrupt_.stop_requested()) interrupt_ = {};
  may_end_watch_ = !is_catching_up;
  const bool begins_round = next_ && !current_ && may_end_watch_;
  if (begins_round) current_ = std::exchange(next_, nullptr);
  return Turn{begins_round, interrupt_.get_token()};
}

bool MirrorSyncs::IsAwaited() const {
  const std::lock_guard lock(mu_);
  return current_ && current_->waiters > 0;
}

void MirrorSyncs::OnCaughtUp() {
  const std::lock_guard lock(mu_);
  outage_.reset();
  EndRound(std::monostate());
}

void MirrorSyncs::OnError(const Error& error) {
  const std::lock_guard lock(mu_);
  if (IsOutage(error)) {
    outage_ = error;
  } else {
    EndRound(error);
  }
}

void MirrorSyncs::Pause(Duration time) {
  std::unique_lock lock(mu_);
  changed_.wait_for(lock, time, [this] { return is_closed_ || next_; });
}

void MirrorSyncs::EndRound(const Result<std::monostate>& result) {
  if (!current_) return;
  std::exchange(current_, nullptr)->result = result;
  changed_.notify_all();
}

}  // namespace kvd::client
