#include "client/watch/watch_session.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "client/codec/decode.h"
#include "client/codec/own_errors.h"
#include "client/codec/translate.h"
#include "client/net/fork.h"
#include "client/transport/instant.h"
#include "client/transport/unary_call.h"
#include "client/transport/warning.h"

namespace kvd::client {
namespace {

constexpr Duration kLeastProgress = std::chrono::milliseconds(100);
constexpr Duration kMostProgress = std::chrono::hours(1);
constexpr Duration kLongestStateInterval = std::chrono::seconds(10);
constexpr Duration kLeastSilence = std::chrono::seconds(3);
constexpr Duration kConnectWithin = std::chrono::seconds(2);

// A call that has lasted this long ends an outage, even if it is still catching up.
constexpr Duration kSteadyAfter = std::chrono::seconds(5);

Deadline SteadyNow() {
  return std::chrono::steady_clock::now();
}

std::optional<Error> WhyInvalid(const WatchedKeys& keys, const WatchOptions& options) {
  if (keys.key && keys.key->empty()) return BadRequest("the key to watch is empty");
  if (keys.key && !keys.prefix.empty()) return BadRequest("watch a prefix or a key, not both");
  if (options.progress < kLeastProgress || options.progress > kMostProgress) {
    return BadRequest("the interval of progress is 100 ms to 1 hour");
  }
  if (options.interval < Duration::zero() || options.interval > kLongestStateInterval) {
    return BadRequest("the interval between the states of a watch is at most 10 s");
  }
  if (!options.atomic && (options.interval != Duration::zero() || options.snapshot_for_parts)) {
    return BadRequest("the options interval and snapshot_for_parts need an atomic watch");
  }
  if (options.in_pieces && (!options.restarts || options.strict)) {
    return BadRequest("a watch in pieces needs the option restarts, and cannot be strict");
  }
  return std::nullopt;
}

WatchStream::Assembly AssemblyFor(const WatchOptions& options) {
  if (options.in_pieces) return WatchStream::Assembly::kPieces;
  return options.atomic && !options.strict ? WatchStream::Assembly::kMerge
                                           : WatchStream::Assembly::kJoin;
}

}  // namespace

bool MayPassForWatch(const Error& error) {
  return IsOutage(error) || error.kind == ErrorKind::kFault || error.reason == Reason::kDataDamaged;
}

WatchSession::WatchSession(std::shared_ptr<const PoolLease> lease, WatchedKeys keys,
                           WatchOptions options, Duration timeout, bool accepts_parts)
    : lease_(std::move(lease)),
      timeout_(options.timeout.value_or(timeout)),
      least_silence_(std::max(kLeastSilence, 3 * std::min(options.progress, kMostProgress))),
      refuses_parts_(!accepts_parts && !options.omit_values),
      assembly_(AssemblyFor(options)),
      invalid_(WhyInvalid(keys, options)),
      filter_(keys, options),
      most_silence_(least_silence_) {
  request_.set_prefix(std::move(keys.prefix));
  request_.set_key(std::move(keys.key).value_or(""));
  request_.set_from(options.from_now ? v1::WatchRequest::FROM_NOW : v1::WatchRequest::FROM_STATE);
  request_.set_resume(NodeToken(std::move(options.resume)));
  request_.set_omit_values(options.omit_values);
  request_.set_accepts_parts(true);
  request_.set_strict(options.strict || options.same_history);
  request_.set_atomic(options.atomic);
  request_.set_interval_ms(static_cast<uint32_t>(Milliseconds(options.interval)));
  request_.set_snapshot_for_parts(options.snapshot_for_parts);
  request_.set_progress_ms(static_cast<uint32_t>(Milliseconds(options.progress)));
}

Result<std::optional<WatchUpdate>> WatchSession::Next(Deadline until,
                                                      const std::stop_token& interrupt) {
  if (invalid_) return *invalid_;
  if (IsForkedChild()) return ForkError();
  do {
    std::optional<Error> failure;
    if (called_in_ != lease_->driver.generation()) stream_.reset();
    if (stream_) {
      auto next = NextOfStream(until, interrupt);
      if (interrupt.stop_requested()) {
        Reconnect();  // The call may have been cancelled.
        break;
      }
      if (next.ok() && *next) {
        auto refusal = CheckParts(**next);
        if (!refusal) refusal = filter_.Check(**next);
        if (refusal) {
          Reconnect();  // The next call resumes before this update, so it skips no event.
          return *std::move(refusal);
        }
        OnUpdate(**next);
        filter_.Apply(**next);
        return next;
      }
      failure = next.ok() ? CheckSilence() : next.error();
    } else if (SteadyNow() < call_at_) {
      std::this_thread::sleep_until(std::min(call_at_, until));
    } else {
      failure = Call(interrupt);
      if (interrupt.stop_requested()) break;
    }
    if (failure) failure = OnFailure(*std::move(failure));
    if (failure) return *std::move(failure);
  } while (SteadyNow() < until && !interrupt.stop_requested());
  return std::optional<WatchUpdate>();
}

Result<std::optional<WatchUpdate>> WatchSession::NextOfStream(Deadline until,
                                                              const std::stop_token& interrupt) {
  const std::stop_callback cancel(interrupt, [this] { stream_->Cancel(); });
  return stream_->Next(std::min(until, SteadyNow() + most_silence_ - stream_->silence()));
}

void WatchSession::Reconnect() {
  if (!broken_since_) broken_since_ = SteadyNow();
  stream_.reset();
}

void WatchSession::StartOver() {
  Reconnect();
  request_.clear_resume();
}

std::optional<Error> WatchSession::Call(const std::stop_token& interrupt) {
  auto chosen =
      ChooseConnection(lease_->driver, lease_->pool, passed_over_, kConnectWithin, interrupt);
  if (!chosen.ok()) {
    Error error = chosen.error();
    // These two end the watch, so they count only if no endpoint that may serve was left out.
    const bool is_final =
        error.reason == Reason::kNodeTooOld || error.reason == Reason::kWrongCluster;
    if (!is_final || passed_over_.empty()) return error;
    return Error{.kind = ErrorKind::kUnreachable, .message = std::move(error.message)};
  }
  stream_.emplace(std::move(chosen->connection), request_, assembly_);
  called_on_ = chosen->id;
  called_in_ = chosen->generation;
  called_at_ = SteadyNow();
  return std::nullopt;
}

bool WatchSession::PassOver(const Error& error) {
  passed_over_.insert(called_on_.node);
  EngineDriver& driver = lease_->driver;
  const EngineDriver::Lock lock = driver.Acquire();
  driver.engine(lock).OnWatchFailed(called_on_, error, Now());
  driver.Act(lock);
  return driver.engine(lock).nodes().CountExcept(passed_over_) > 0;
}

// The limit doubles, because a large update on a slow link looks like silence too.
std::optional<Error> WatchSession::CheckSilence() {
  if (stream_->silence() < most_silence_) return std::nullopt;
  most_silence_ = std::min(2 * most_silence_, 16 * least_silence_);
  const std::string& endpoint = stream_->connection()->name;
  return Error{.kind = ErrorKind::kTimedOut,
               .message = "no answer from " + endpoint,
               .endpoint = endpoint,
               .timed_out = true};
}

std::optional<Error> WatchSession::CheckParts(const WatchUpdate& update) const {
  if (!refuses_parts_) return std::nullopt;
  const auto event = std::ranges::find_if(update.events, &WatchEvent::has_parts);
  if (event == update.events.end()) return std::nullopt;
  return PartsRefusal(event->key);
}

void WatchSession::OnUpdate(const WatchUpdate& update) {
  if (!update.more) request_.set_resume(update.token);
  most_silence_ = least_silence_;
  gap_ = {.broken = broken_since_ ? SteadyNow() - *broken_since_ : Duration(),
          .silent = stream_->TakeLongestSilence()};
  if (update.caught_up) broken_since_.reset();
  if (!outage_since_ || (!update.caught_up && SteadyNow() - called_at_ < kSteadyAfter)) return;
  outage_since_.reset();
  cause_.reset();
  passed_over_.clear();
  backoff_.Reset();
}

std::optional<Error> WatchSession::OnFailure(Error error) {
  const Deadline now = SteadyNow();
  const Deadline failed_at = now - (stream_ && error.timed_out ? stream_->silence() : Duration());
  if (!outage_since_) outage_since_ = failed_at;
  if (!broken_since_) broken_since_ = failed_at;
  if (!stream_ || !PassOver(error)) {
    passed_over_.clear();
    call_at_ = now + backoff_.NextPause();
  }
  stream_.reset();
  if (!MayPassForWatch(error)) return error;
  if (timeout_ == Duration::zero() && !cause_ && called_at_ == Deadline()) {
    WarnNeverReached("a watch", error);
  }
  if (!cause_ || error.reason || !cause_->reason) cause_ = std::move(error);
  if (timeout_ == Duration::zero() || now - *outage_since_ < timeout_) return std::nullopt;
  outage_since_ = now;
  return std::exchange(cause_, std::nullopt);
}

}  // namespace kvd::client
