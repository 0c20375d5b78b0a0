#include "client/kvctl/replicate/replicator.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace kvd::kvctl {
namespace {

// Each write to the target takes a round trip and an fsync, so updates are written together.
constexpr size_t kMostGatheredKeys = 4000;
constexpr size_t kMostGatheredBytes = size_t{4} << 20U;
constexpr Duration kLongestGathering = std::chrono::milliseconds(20);
constexpr Duration kNextUpdateWithin = std::chrono::milliseconds(1);

constexpr Duration kCopyRefreshEvery = std::chrono::seconds(30);

KeyChange ChangeOfEvent(client::WatchEvent& event) {
  if (event.kind != client::WatchEvent::Kind::kPut) return {};
  return {.value = std::move(event.value), .expires_at_ms = event.expires_at_ms};
}

Failure FailureOfSource(Failure failure, const std::string& state_file) {
  failure.message = "the source: " + failure.message;
  if (!IsRefusedToken(failure)) return failure;
  return WithSuffix(failure,
                    fmt::format(". Check the endpoints. To begin anew, remove {}", state_file));
}

}  // namespace

Result<SweepPage> ReadSweepPage(CopyMonitor& monitor, CopySide& side, const std::string& prefix,
                                const std::string& behind) {
  client::ScanOptions options{.want = client::Want::kKeys};
  const auto scan = [&] {
    options.timeout = monitor.CallTimeout();
    return side.session.cluster().Scan({.prefix = prefix, .start = behind}, options);
  };
  SweepPage page{.is_last = false};
  while (page.keys.empty() && !page.is_last) {
    KVD_ASSIGN_OR_RETURN(client::ScanPage found, monitor.Persist<client::ScanPage>(side, scan));
    for (client::ScanEntry& entry : found.entries) {
      if (entry.key != behind) page.keys.push_back(std::move(entry.key));
    }
    page.is_last = found.next.empty();
    options.after = std::move(found.next);
  }
  side.outage.OnSuccess();
  return page;
}

Replicator::Replicator(CopyMonitor& monitor, StateFile& file, CopyState state)
    : monitor_(monitor),
      file_(file),
      state_(std::move(state)),
      saved_(state_),
      watch_(monitor.source().session, {.prefix = state_.prefix}, {.resume = state_.token},
             monitor.source().outage) {}

Result<> Replicator::Run(bool once) {
  Result<> result = Ok();
  while (result.ok() && !(once && Phase() == CopyPhase::kFollowing)) result = Step();
  const Result<> saved = Save();
  return result.ok() ? saved : result;
}

Result<> Replicator::Step() {
  RefreshIfDue();
  const bool is_sweeping = Phase() == CopyPhase::kSweeping;
  KVD_ASSIGN_OR_RETURN(const Arrived arrived, Gather(is_sweeping ? kNextUpdateWithin : kWatchTick));
  if (!arrived.token.empty()) KVD_RETURN_IF_ERROR(Apply(arrived));
  // Before the watch has caught up, a crash can still leave keys behind that no event deletes.
  if (Phase() == CopyPhase::kSweeping) KVD_RETURN_IF_ERROR(SweepOnePage());
  if (state_.needs_sweep != saved_.needs_sweep || file_.IsDue(has_unsaved_events_)) {
    KVD_RETURN_IF_ERROR(Save());
  }
  monitor_.set_phase(Phase());
  return monitor_.Tick();
}

Result<Replicator::Arrived> Replicator::Gather(Duration wait) {
  Arrived arrived;
  std::optional<Stopwatch> since_first;
  do {
    auto next = watch_.Next(since_first ? kNextUpdateWithin : wait);
    if (!next.ok()) return FailureOfSource(next.status(), file_.name());
    std::optional<client::WatchUpdate>& update = *next;
    if (!update) break;
    if (!since_first) since_first.emplace();
    KVD_RETURN_IF_ERROR(
        CheckSameCluster("the source", state_.source, update->cluster_id, file_.name()));
    for (client::WatchEvent& event : update->events) {
      const bool is_restart = event.kind == client::WatchEvent::Kind::kRestart;
      arrived.has_restart |= is_restart;
      arrived.bytes += event.key.size() + event.value.size();
      if (!is_restart) arrived.changes[event.key] = ChangeOfEvent(event);
    }
    arrived.token = std::move(update->token);
    if (update->as_of_ms != 0) arrived.as_of_ms = update->as_of_ms;
  } while (arrived.changes.size() < kMostGatheredKeys && arrived.bytes < kMostGatheredBytes &&
           since_first->Elapsed() < kLongestGathering);
  return arrived;
}

Result<> Replicator::Apply(const Arrived& arrived) {
  KVD_RETURN_IF_ERROR(Write(arrived.changes));
  state_.token = arrived.token;
  if (arrived.as_of_ms != 0) state_.as_of_ms = arrived.as_of_ms;
  state_.needs_sweep |= arrived.has_restart;
  sweeps_again_ |= arrived.has_restart && swept_to_.has_value();
  has_unsaved_events_ |= !arrived.changes.empty();
  monitor_.OnCopied(arrived.as_of_ms);
  return Ok();
}

Result<> Replicator::SweepOnePage() {
  const std::string behind = swept_to_.value_or("");
  KVD_ASSIGN_OR_RETURN(const SweepPage of_target,
                       ReadSweepPage(monitor_, monitor_.target(), state_.prefix, behind));
  KVD_ASSIGN_OR_RETURN(const SweepPage of_source,
                       ReadSweepPage(monitor_, monitor_.source(), state_.prefix, behind));
  // A new, empty cluster at the source's address must not empty the copy.
  KVD_RETURN_IF_ERROR(Verify(monitor_.source(), state_.source));
  const SweepStep step = ComparePages(of_source, of_target);
  KeyChanges deletions;
  for (const std::string& key : step.surplus) deletions[key] = {};
  KVD_RETURN_IF_ERROR(Write(deletions));
  swept_to_ = step.behind;
  if (!swept_to_) state_.needs_sweep = std::exchange(sweeps_again_, false);
  return Ok();
}

Result<> Replicator::Write(const KeyChanges& changes) {
  return WriteToTarget(monitor_, changes, [&] { return Verify(monitor_.target(), state_.target); });
}

Result<> Replicator::Verify(CopySide& side, const Uuid& known) {
  KVD_ASSIGN_OR_RETURN(const Uuid found, monitor_.Identify(side));
  return CheckSameCluster(side.outage.subject(), known, found, file_.name());
}

Result<> Replicator::Save() {
  if (state_ == saved_) return Ok();
  KVD_RETURN_IF_ERROR(file_.Write(CopyStateText(state_)));
  saved_ = state_;
  has_unsaved_events_ = false;
  return Ok();
}

void Replicator::RefreshIfDue() {
  if (since_refresh_ && since_refresh_->Elapsed() < kCopyRefreshEvery) return;
  if (!monitor_.source().outage.is_out()) monitor_.ReadSourceClock();
  DiscoverNodes(monitor_.target().session);
  since_refresh_.emplace();
}

CopyPhase Replicator::Phase() const {
  if (!watch_.is_caught_up()) return CopyPhase::kCopying;
  return state_.needs_sweep ? CopyPhase::kSweeping : CopyPhase::kFollowing;
}

}  // namespace kvd::kvctl
