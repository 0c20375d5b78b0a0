#include "client/engine/attempts.h"

namespace kvd::client {

Attempts::Attempts(const Retry::Options& options, const std::optional<RequestId>& given_id,
                   WriteNames& names, Instant now)
    : options_(options),
      names_(names),
      began_(now),
      deadline_(options.timeout == Duration::zero() ? Instant::max() : now + options.timeout),
      id_(given_id.value_or(RequestId())) {
  options_.sent_before = given_id.has_value();
}

void Attempts::ChooseId(std::string_view key) {
  if (id_.sequence == 0) id_ = names_.ids.Begin();
  id_.base = names_.bases.Of(key);
}

Retry& Attempts::retry() {
  if (!retry_) retry_.emplace(options_, static_cast<uint64_t>(began_.time_since_epoch().count()));
  return *retry_;
}

Retry::Step Attempts::OnError(const Error& error, NodeIndex node, Instant now) {
  has_reached_node_ = true;
  const Retry::Step step = retry().OnError(error);
  if (now >= deadline_) return Retry::Step::kStop;
  if (step == Retry::Step::kNeverHere) never_there_.insert(node);
  if (step == Retry::Step::kNeverHere || step == Retry::Step::kElsewhere) passed_over_.insert(node);
  if (step == Retry::Step::kNewBase) {
    names_.bases.ForgetIssued();
    id_.base = BaseNamedBy(error);
  }
  return step;
}

bool Attempts::OnNotAdmitted(const Error& error, NodeIndex node) {
  passed_over_.insert(node);
  if (error.reason == Reason::kWrongCluster || error.reason == Reason::kNodeTooOld) {
    retry().OnUnreachable(error);
    return true;
  }
  // An endpoint that is not kvd, or is in no cluster, must not end the wait for one that is.
  const bool is_no_member = error.kind == ErrorKind::kFault || error.reason == Reason::kNodeJoining;
  if (has_reached_node_ && is_no_member) return true;
  return retry().OnError(error) != Retry::Step::kStop;
}

void Attempts::OnAnswered() {
  if (owns_id()) names_.ids.Finish(id_);
}

Error Attempts::GiveUp() {
  Error error = retry().Conclude(options_.writes ? id_.ToString() : "");
  if (!owns_id() || id_.sequence == 0) return error;
  error.kind == ErrorKind::kOutcomeUnknown ? names_.ids.Abandon(id_) : names_.ids.Finish(id_);
  return error;
}

}  // namespace kvd::client
