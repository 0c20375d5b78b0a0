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
  options_.restarts = true;
}

Result<std::optional<client::WatchUpdate>> PatientWatch::Next(Duration wait) {
  if (IsDiscoveryDue()) Discover();
  auto next = watcher_->NextWithin(wait);
  if (!next.ok()) {
    // A session that is not pinned waits for its cluster, or follows its endpoints to a new id.
    const bool may_pass = next.error().reason == Reason::kWrongCluster && !access_.cluster_id;
    if (IsPermanent(next.error()) && !may_pass) return next.error();
    outage_.OnError(next.error());
    is_caught_up_ = false;
    since_events_.reset();
    discovers_after_outage_ = true;
  } else if (const std::optional<client::WatchUpdate>& update = *next) {
    if (!update->more) {
      options_.resume = update->token;
      is_caught_up_ = update->caught_up;
    }
    NoteProgress(*update);
    return *std::move(next);
  }
  outage_.WarnIfDue();
  return std::optional<client::WatchUpdate>();
}

// A node sends the events of the partitions that serve, and empty updates, until it gives up on a
// missing one. A watch that takes long to catch up is back when it has outlasted that time.
void PatientWatch::NoteProgress(const client::WatchUpdate& update) {
  constexpr Duration kLongerThanANodeWaits = std::chrono::seconds(10);
  if (update.caught_up) return outage_.OnSuccess();
  if (update.events.empty()) return;
  if (!since_events_) since_events_.emplace();
  since_events_->Elapsed() < kLongerThanANodeWaits ? outage_.OnAnswer() : outage_.OnSuccess();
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
