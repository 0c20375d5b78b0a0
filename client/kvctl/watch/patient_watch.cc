#include "client/kvctl/watch/patient_watch.h"

#include <utility>

namespace kvd::kvctl {

bool IsRefusedToken(const Failure& failure) {
  const auto field = failure.metadata.find("field");
  return field != failure.metadata.end() && field->second == "resume";
}

PatientWatch::PatientWatch(Session& session, client::WatchedKeys keys, client::WatchOptions options,
                           OutageNotes& outage)
    : session_(session), keys_(std::move(keys)), options_(std::move(options)), outage_(outage) {
  options_.timeout = std::chrono::milliseconds(100);  // OutageNotes decides what is worth a word.
}

Result<std::optional<client::WatchUpdate>> PatientWatch::Next(Duration wait) {
  if (IsDiscoveryDue()) Discover();
  auto next = watcher_->NextWithin(wait);
  if (!next.ok()) {
    if (IsFinalRefusal(next.error())) return next.error();
    outage_.OnError(next.error());
    is_caught_up_ = false;
    discovers_after_outage_ = true;
  } else if (const std::optional<client::WatchUpdate>& update = *next) {
    options_.resume = update->token;
    is_caught_up_ = update->caught_up;
    // A node without a majority may send empty updates before it gives up.
    if (update->caught_up || !update->events.empty()) outage_.OnSuccess();
    return *std::move(next);
  }
  outage_.WarnIfDue();
  return std::optional<client::WatchUpdate>();
}

bool PatientWatch::IsDiscoveryDue() const {
  if (!watcher_) return true;
  return !outage_.is_out() &&
         (discovers_after_outage_ || since_discovery_.Elapsed() >= std::chrono::minutes(1));
}

void PatientWatch::Discover() {
  DiscoverNodes(session_);
  since_discovery_ = {};
  discovers_after_outage_ = false;
  if (watcher_ && AreSame(session_.access(), access_)) return;
  access_ = session_.access();
  watcher_.emplace(session_.cluster(), keys_, options_);
}

}  // namespace kvd::kvctl
