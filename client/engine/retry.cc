#include "client/engine/retry.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/engine/errors.h"
#include "common/check.h"
#include "config/units.h"

namespace kvd::client {
namespace {

constexpr int kMostDoublings = 6;

// Returns "no answer after <timeout>". The timeout is rounded, because it is often an odd amount of
// time that was left over from a longer timeout.
std::string NoAnswer(Duration timeout) {
  const Duration unit =
      timeout < std::chrono::seconds(1) ? Duration(1'000'000) : Duration(100'000'000);
  const Duration rounded = std::max(unit, (timeout + unit / 2) / unit * unit);
  return "no answer after " + config::FormatDuration(rounded);
}

}  // namespace

Retry::Retry(const Options& options, uint64_t seed) : options_(options), random_(seed) {}

Retry::Step Retry::OnError(const Error& error) {
  last_ = error;
  asked_for_ = error.retry_after;
  if (error.kind == ErrorKind::kRefused) return OnRefusal(error);
  if (error.kind == ErrorKind::kFault) {
    last_refusal_ = error;  // The endpoint responded, though not as kvd would.
    return Step::kNeverHere;
  }
  if (error.kind == ErrorKind::kBadRequest) {
    stopped_ = true;
    return Step::kStop;
  }
  if (error.kind == ErrorKind::kOutcomeUnknown) unanswered_ = true;
  if (error.timed_out) timeouts_ = std::min(timeouts_ + 1, kMostDoublings);
  return Step::kElsewhere;
}

Retry::Step Retry::OnRefusal(const Error& error) {
  last_refusal_ = error;
  if (IsOutOfService(error)) return Step::kElsewhere;
  switch (error.reason.value_or(Reason::kInternal)) {
    case Reason::kOverloaded:
      return error.retry_after && options_.persistent ? Step::kHere : Step::kElsewhere;
    case Reason::kBaseTooOld:
      if (options_.writes && !options_.sent_before && !unanswered_) return Step::kNewBase;
      break;
    default:
      break;
  }
  stopped_ = true;
  return Step::kStop;
}

void Retry::OnUnreachable(const Error& error) {
  unreachable_ = error;
  if (error.reason == Reason::kNodeTooOld) not_admitted_ = error;
  if (error.reason == Reason::kWrongCluster &&
      (!not_admitted_ || not_admitted_->reason == error.reason)) {
    not_admitted_ = error;
  }
}

void Retry::OnNotSent(const std::string& endpoint) {
  not_sent_ = true;
  last_ = Error{.kind = ErrorKind::kTimedOut,
                .message = "not sent, because earlier writes to " + endpoint +
                           " took all the time; send less at once, or raise the timeout",
                .endpoint = endpoint,
                .timed_out = true};
}

bool Retry::MayAskAgain(bool has_connected) const {
  if (!options_.persistent) return false;
  if (!last_) return has_connected;
  // NODE_JOINING means that the cluster is still forming, which is likely to outlast the timeout.
  const bool joining = last_refusal_ && last_refusal_->reason == Reason::kNodeJoining;
  // Retrying does not help if the endpoint is not a kvd node.
  const bool foreign = last_->kind == ErrorKind::kFault;
  return unanswered_ || !(joining || foreign);
}

Duration Retry::Pause() {
  if (asked_for_) return *std::exchange(asked_for_, std::nullopt);
  const auto longest = static_cast<uint64_t>(pause_.count());
  pause_ = std::min(2 * pause_, kLongestPause);
  return Duration(static_cast<int64_t>(random_.Between(longest / 2, longest)));
}

Duration Retry::TryTimeout() const {
  return options_.try_timeout * (1 << timeouts_);
}

Duration Retry::LeastTime() const {
  return options_.writes && last_refusal_ && !unanswered_ ? kLeastTime : Duration::zero();
}

Error Retry::Conclude(const std::string& request_id) const {
  Error error = Outcome(request_id);
  if (!not_admitted_ || stopped_) return error;
  const bool was_reached = last_refusal_ && last_refusal_->reason != Reason::kNodeDraining;
  if (error.kind != ErrorKind::kOutcomeUnknown && !was_reached) return *not_admitted_;
  error.message += "; " + not_admitted_->message;
  return error;
}

Error Retry::Outcome(const std::string& request_id) const {
  KVD_CHECK(last_ || unreachable_, "a conclusion from something");
  if (!last_) return *unreachable_;
  const bool base_lost = last_->reason == Reason::kBaseTooOld;
  if (unanswered_ || (options_.sent_before && (!stopped_ || base_lost))) {
    return Unknown(request_id);
  }
  if (last_refusal_) return *last_refusal_;
  if (not_sent_) return *last_;
  if (last_->timed_out) {
    Error error = *last_;
    error.message = fmt::format("{} from {}", NoAnswer(options_.timeout), last_->endpoint);
    return error;
  }
  return unreachable_ ? *unreachable_ : *last_;
}

Error Retry::Unknown(const std::string& request_id) const {
  Error error = *last_;
  error.kind = ErrorKind::kOutcomeUnknown;
  error.retry_after.reset();
  const bool refused = last_->kind == ErrorKind::kRefused;
  // The message names the timeout, plus the last error unless that was a timeout too.
  const std::string why = stopped_ ? last_->message
                          : last_->timed_out
                              ? NoAnswer(options_.timeout)
                              : fmt::format("{} ({})", NoAnswer(options_.timeout), last_->message);
  error.message = fmt::format("{}; {}the write may or may not be applied", why,
                              refused ? "but it was sent before: " : "");
  error.reason = Reason::kOutcomeUnknown;
  // After BASE_TOO_OLD the partition has forgotten the write, so a retry cannot reveal its outcome.
  const bool repeatable = !request_id.empty() && last_->reason != Reason::kBaseTooOld;
  if (repeatable) error.metadata["request_id"] = request_id;
  return error;
}

}  // namespace kvd::client
