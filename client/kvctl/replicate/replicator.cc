#include "client/kvctl/replicate/replicator.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "client/kvctl/replicate/target_history.h"
#include "common/database_prefix.h"
#include "common/standby.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kLongestGathering = std::chrono::milliseconds(20);
constexpr Duration kNextUpdateWithin = std::chrono::milliseconds(1);

constexpr Duration kCheckpointEvery = std::chrono::seconds(1);
constexpr Duration kCopyRefreshEvery = std::chrono::seconds(30);

KeyChanges MendsOf(const MergedPages& merged, bool repairs) {
  KeyChanges mends;
  for (const EntryPair& pair : merged.unequal) {
    if (pair.source == nullptr) {
      mends[pair.key()] = {};
    } else if (repairs) {
      mends[pair.key()] = {pair.source->value, ExpiryTimeOf(*pair.source), pair.source->has_parts};
    }
  }
  return mends;
}

Failure FailureOfSource(Failure failure, const std::string& state_file) {
  failure.message = "the source: " + failure.message;
  if (!IsRefusedToken(failure)) return failure;
  return WithSuffix(failure,
                    fmt::format(". Check the endpoints. To begin anew, remove {}", state_file));
}

}  // namespace

Result<EntryPage> ReadSweepPage(CopyMonitor& monitor, CopySide& side, const std::string& prefix,
                                const std::string& behind, client::Want want) {
  client::ScanOptions options{.want = want, .limit = kMostGatheredKeys, .atomic = false};
  const auto scan = [&] {
    options.timeout = monitor.CallTimeout();
    return side.session.cluster().Scan({.prefix = prefix, .start = behind}, options);
  };
  EntryPage page{.is_last = false};
  while (page.entries.empty() && !page.is_last) {
    KVD_ASSIGN_OR_RETURN(client::ScanPage found, monitor.RetrierOf(side).Run(scan));
    page.entries = std::move(found.entries);
    std::erase_if(page.entries, [&](const client::ScanEntry& each) {
      return each.key == behind || !PrefixCovers(prefix, each.key);
    });
    page.is_last = found.next.empty();
    options.after = std::move(found.next);
  }
  side.outage.OnSuccess();
  return page;
}

Replicator::Replicator(CopyMonitor& monitor, UndoRecorder& recorder, StateFile& file,
                       CopyState state, StandbyReporter* standby)
    : monitor_(monitor),
      recorder_(recorder),
      file_(file),
      standby_(standby),
      place_{.state = state, .as_of_ms = state.as_of_ms, .repairs = state.needs_repair},
      confirmed_(place_),
      saved_(std::move(state)),
      watch_(monitor, saved_, FollowsWholeUpdates()) {}

Result<> Replicator::Run(bool once) {
  place_.repairs |= once;
  RefreshIfDue();
  Result<> result = Checkpoint();
  while (result.ok() && !(once && Phase() == CopyPhase::kFollowing)) result = Step();
  if (result.ok()) recorder_.Finish();
  KVD_RETURN_IF_ERROR(result.ok() ? Save(confirmed_.state) : End(result.status()));
  return clocks_.CheckNoneLost();
}

Result<CopyState> Replicator::FinishStoredUpdate(const UpdateSummary& update) {
  unfinished_ = update;
  // The update is of no use to a target that has lost earlier ones.
  Result<> result = Checkpoint();
  if (result.ok() && !FollowsWholeUpdates()) DropUpdate();
  if (result.ok() && unfinished_) result = FinishUpdate();
  if (!result.ok()) KVD_RETURN_IF_ERROR(End(result.status()));
  return saved_;
}

Result<> Replicator::Step() {
  RefreshIfDue();
  KVD_RETURN_IF_ERROR(claim_.AwaitTurn());
  const Duration wait = Phase() == CopyPhase::kSweeping ? kNextUpdateWithin : kWatchTick;
  KVD_RETURN_IF_ERROR(FollowsWholeUpdates() ? FollowWholeUpdates(wait) : FollowPlainly(wait));
  // Before the watch has caught up, a crash can still leave keys behind that no event deletes.
  if (Phase() == CopyPhase::kSweeping) KVD_RETURN_IF_ERROR(SweepOnePage());
  if (IsCheckpointDue()) KVD_RETURN_IF_ERROR(Checkpoint());
  // A key that the sweep has found in both clusters is replaced only by its event.
  if (Phase() == CopyPhase::kFollowing && place_.as_of_ms >= swept_at_) recorder_.Finish();
  monitor_.set_phase(Phase());
  return monitor_.Tick();
}

Result<> Replicator::FollowPlainly(Duration wait) {
  KVD_ASSIGN_OR_RETURN(Arrived arrived, Gather(wait));
  return arrived.token.empty() ? Ok() : Apply(arrived);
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
    for (client::WatchEvent& event : update->events) {
      const bool is_restart = event.kind == client::WatchEvent::Kind::kRestart;
      arrived.has_restart |= is_restart;
      arrived.is_catching_up |= event.catching_up;
      arrived.bytes += event.key.size() + event.value.size();
      if (is_restart || !PrefixCovers(saved_.prefix, event.key)) continue;
      arrived.changes[event.key] = ChangeOfEvent(event);
    }
    arrived.token = std::move(update->token);
    if (update->as_of_ms != 0) arrived.as_of_ms = update->as_of_ms;
  } while (arrived.changes.size() < kMostGatheredKeys && arrived.bytes < kMostGatheredBytes &&
           since_first->Elapsed() < kLongestGathering);
  return arrived;
}

Result<> Replicator::Apply(Arrived& arrived) {
  KVD_RETURN_IF_ERROR(GuardCounters(arrived.changes, arrived.is_catching_up));
  KVD_RETURN_IF_ERROR(Write(arrived.changes));
  place_.state.token = arrived.token;
  place_.state.needs_sweep |= arrived.has_restart;
  place_.sweeps_again |= arrived.has_restart && place_.swept_to.has_value();
  if (arrived.as_of_ms != 0) place_.as_of_ms = arrived.as_of_ms;
  PublishTime();
  return Ok();
}

Result<> Replicator::SweepOnePage() {
  const auto read = [&](CopySide& side) {
    return ReadSweepPage(monitor_, side, place_.state.prefix, place_.swept_to.value_or(""),
                         place_.repairs ? client::Want::kValues : client::Want::kKeys);
  };
  KVD_ASSIGN_OR_RETURN(const EntryPage of_target, read(monitor_.target()));
  KVD_ASSIGN_OR_RETURN(const EntryPage of_source, read(monitor_.source()));
  MergedPages merged = MergePages(of_source, of_target);
  for (const EntryPair& pair : merged.undecided) {
    KVD_ASSIGN_OR_RETURN(const bool is_equal, collections_.IsEqual(pair));
    if (!is_equal) merged.unequal.push_back(pair);
  }
  if (KeyChanges mends = MendsOf(merged, place_.repairs); !mends.empty()) {
    // Mends belong to no update. The page is compared again once the standby knows that.
    if (FollowsWholeUpdates()) return StopWholeUpdates();
    // The source may have gone back in time since the last update.
    KVD_RETURN_IF_ERROR(watch_.Confirm());
    KVD_RETURN_IF_ERROR(GuardCounters(mends, /*may_lack_events=*/true));
    KVD_RETURN_IF_ERROR(Write(mends));
    KVD_RETURN_IF_ERROR(clocks_.ReadBack(mends));
  }
  place_.swept_to = merged.behind;
  if (!merged.behind) EndSweep();
  return Ok();
}

void Replicator::EndSweep() {
  place_.state.needs_sweep = std::exchange(place_.sweeps_again, false);
  place_.state.needs_repair = false;
  place_.repairs = false;
  swept_at_ = monitor_.SourceTime().value_or(0);
  PublishTime();
  // The first update of a new atomic watch ends at a later state than any that the sweep has read.
  AlignWatch();
}

// A target that has lost writes is complete up to no time, however far the watch is.
void Replicator::PublishTime() {
  if (place_.state.needs_repair || clocks_.has_lost()) return;
  place_.state.as_of_ms = place_.as_of_ms;
  monitor_.OnCopied(place_.as_of_ms);
}

// The first copy goes without the guard, which would copy the events of a large log twice.
Result<> Replicator::GuardCounters(KeyChanges& changes, bool may_lack_events) {
  const bool is_first_copy =
      place_.state.as_of_ms == 0 && !place_.state.needs_repair && Phase() == CopyPhase::kCopying;
  return is_first_copy ? Ok() : counter_guard_.Prepare(changes, may_lack_events);
}

Result<> Replicator::Write(const KeyChanges& changes) {
  if (changes.empty()) return Ok();
  if (!since_unconfirmed_) since_unconfirmed_.emplace();
  clocks_.OnWrite(changes);
  KVD_RETURN_IF_ERROR(writer_.Write(changes));
  return collections_.Copy(changes);
}

bool Replicator::FollowsWholeUpdates() const {
  return standby_ != nullptr && !place_.state.needs_sweep && !place_.state.needs_repair;
}

Result<> Replicator::FollowWholeUpdates(Duration wait) {
  auto next = watch_.Next(wait);
  if (!next.ok()) return FailureOfSource(next.status(), file_.name());
  std::optional<client::WatchUpdate>& piece = *next;
  if (!piece) return Ok();
  // A watch may catch up before it can tell a time. It then has all changes from before its start.
  const UnixMillis as_of_ms =
      piece->as_of_ms != 0 ? piece->as_of_ms : std::max(place_.as_of_ms, began_at_);
  UpdateSummary update{saved_.copy_id, saved_.token, piece->token, as_of_ms};
  KVD_ASSIGN_OR_RETURN(const UpdateReceiver::Outcome outcome, receiver_.Take(*piece, update));
  switch (outcome) {
    case UpdateReceiver::Outcome::kOpen:
      break;
    case UpdateReceiver::Outcome::kEmpty:
      OnWholeUpdate(update);
      break;
    case UpdateReceiver::Outcome::kStored:
      unfinished_ = update;
      return FinishUpdate();
    case UpdateReceiver::Outcome::kSnapshotLost:
      AlignWatch();
      break;
    case UpdateReceiver::Outcome::kUnusable:
      return StopWholeUpdates();
  }
  return Ok();
}

Result<> Replicator::FinishUpdate() {
  claim_.SetMidUpdate(true);
  monitor_.set_mid_update(true);
  // This does not return if a signal is already ending the process.
  KVD_RETURN_IF_ERROR(claim_.AwaitTurn());
  KVD_RETURN_IF_ERROR(standby_->BeginUpdate());
  place_.is_whole = confirmed_.is_whole = false;
  while (unfinished_) KVD_RETURN_IF_ERROR(WriteAndConfirmUpdate());
  monitor_.set_mid_update(false);
  claim_.SetMidUpdate(false);
  AlignWatch();
  return Ok();
}

// Keeps the update if it has to be written again, because the target may have lost some of it.
Result<> Replicator::WriteAndConfirmUpdate() {
  if (!since_unconfirmed_) since_unconfirmed_.emplace();
  CounterDelay counters;
  KVD_RETURN_IF_ERROR(update_file_.Read([&](const UpdateEntry& entry) {
    if (const auto* changes = std::get_if<KeyChanges>(&entry)) counters.Survey(*changes);
    return Ok();
  }));
  KVD_RETURN_IF_ERROR(
      update_file_.Read([&](UpdateEntry& entry) { return WriteUpdateEntry(entry, counters); }));
  KVD_ASSIGN_OR_RETURN(const bool is_written, collections_.FinishFetched());
  if (is_written) {
    OnWholeUpdate(*unfinished_);
    KVD_RETURN_IF_ERROR(Checkpoint());
  }
  // If a collection could not be written, the source sends the changes anew. The standby stays in
  // the middle of an update until then.
  if (!is_written || place_.is_whole || !FollowsWholeUpdates()) DropUpdate();
  return Ok();
}

Result<> Replicator::WriteUpdateEntry(UpdateEntry& entry, CounterDelay& counters) {
  if (auto* const changes = std::get_if<KeyChanges>(&entry)) {
    counters.Rearrange(*changes);
    return Write(*changes);
  }
  auto* const fetched = std::get_if<CollectionPage>(&entry);
  if (fetched == nullptr) return Ok();
  clocks_.OnWrite({{fetched->key, {.expires_at_ms = fetched->page.root.expires_at}}});
  return collections_.WriteFetched(*fetched);
}

void Replicator::OnWholeUpdate(const UpdateSummary& update) {
  place_.state.token = update.token;
  place_.as_of_ms = update.as_of_ms;
  place_.is_whole = true;
  place_.is_one_state = update.is_one_state;
  PublishTime();
}

void Replicator::DropUpdate() {
  unfinished_.reset();
  update_file_.Remove();
}

// Makes the standby incomplete, so that the copy may write changes as they come. A checkpoint that
// goes back to `confirmed_` must not undo this.
Result<> Replicator::StopWholeUpdates() {
  for (Place* place : {&place_, &confirmed_}) {
    place->state.needs_sweep = true;
    place->is_whole = false;
  }
  AlignWatch();
  return Checkpoint();
}

void Replicator::AlignWatch() {
  watch_.MoveTo(place_.state.token, FollowsWholeUpdates());
}

// A process that has not yet written a whole update leaves the standby as it was last reported.
Result<> Replicator::ReportToStandby() {
  if (standby_ == nullptr) return Ok();
  if (!FollowsWholeUpdates() || clocks_.has_lost()) return standby_->ReportIncomplete();
  if (!confirmed_.is_whole) return Ok();
  return standby_->ReportWhole(confirmed_.state.as_of_ms, confirmed_.is_one_state);
}

// Only a checkpoint ends an outage of the target, because writes need not reach all partitions.
bool Replicator::IsCheckpointDue() const {
  return since_checkpoint_.Elapsed() >= kCheckpointEvery || monitor_.target().outage.is_out() ||
         place_.state.needs_sweep != confirmed_.state.needs_sweep ||
         place_.repairs != confirmed_.repairs || place_.is_whole != confirmed_.is_whole;
}

Result<> Replicator::Checkpoint() {
  KVD_ASSIGN_OR_RETURN(TargetMark mark,
                       MarkTarget(monitor_, place_.state.prefix, place_.state.target_token));
  clocks_.OnTargetTime(mark.time);
  const std::optional<Stopwatch> unconfirmed = std::exchange(since_unconfirmed_, std::nullopt);
  const bool has_restarted = unconfirmed && mark.least_uptime < unconfirmed->Elapsed();
  collections_.OnCheckpoint(/*is_confirmed=*/!mark.has_lost && !has_restarted);
  if (mark.has_lost) {
    BeginRepair();
  } else if (has_restarted) {
    // The target may have gone back to a moment between the last mark and the writes behind it.
    place_ = confirmed_;
    // The stored update is written again. Until then the state file keeps the token that it names.
    if (unfinished_) return Ok();
    AlignWatch();
  }
  place_.state.target_token = std::move(mark.token);
  confirmed_ = place_;
  since_checkpoint_ = {};
  const CopyState& state = confirmed_.state;
  const bool is_urgent = unconfirmed || mark.has_lost || state.needs_sweep != saved_.needs_sweep;
  if (is_urgent || file_.IsDue(/*had_events=*/false)) KVD_RETURN_IF_ERROR(Save(state));
  return ReportToStandby();
}

// The watch goes on from its token, instead of beginning anew, because that shows a loss in the
// source.
void Replicator::BeginRepair() {
  OnTargetWentBack(monitor_, place_.state);
  place_.repairs = true;
  place_.swept_to.reset();
  place_.sweeps_again = false;
  place_.is_whole = false;
  AlignWatch();
}

Result<> Replicator::Save(CopyState state) {
  // Only the next start repairs this: as long as the target is ahead, a repair would never end.
  state.needs_repair |= clocks_.has_lost();
  if (!recorder_.is_recording()) state.undo_record.clear();
  if (state == saved_) return Ok();
  KVD_RETURN_IF_ERROR(file_.Write(CopyStateText(state)));
  saved_ = std::move(state);
  return Ok();
}

// Saves what can be saved after a failure. Succeeds if --timeout has ended a complete copy.
Result<> Replicator::End(const Failure& failure) {
  if (failure.metadata.contains(kBarredCopy)) update_file_.Remove();
  // The next start finishes the update, if the state file stays as it is.
  if (unfinished_) return failure;
  // A feature level never falls, so a cluster that has become too old has lost history too.
  if (HasReason(failure, Reason::kHistoryLost) || HasReason(failure, Reason::kNodeTooOld)) {
    // An older token may be from before the loss, and the next start would then go on.
    CopyState newest = place_.state;
    if (since_unconfirmed_) newest.needs_sweep = newest.needs_repair = true;
    monitor_.source().session.Report(Save(newest));
    return failure;
  }
  const bool is_out_of_time =
      failure.exit_code == ExitCode::kDegraded && monitor_.source().session.IsOutOfTime();
  const bool was_following = monitor_.Report().phase == CopyPhase::kFollowing;
  monitor_.BeginOvertime();
  const bool is_confirmed = !monitor_.target().outage.is_out() && Checkpoint().ok();
  Result<> saved = Save(confirmed_.state);
  if (!is_out_of_time || !was_following) return failure;
  if (is_confirmed && Phase() == CopyPhase::kFollowing) return saved;
  return WithSuffix(NotDoneInTime(), ": the target has not confirmed the copy; run it again");
}

void Replicator::RefreshIfDue() {
  if (since_refresh_ && since_refresh_->Elapsed() < kCopyRefreshEvery) return;
  monitor_.ReadSourceClock();
  DiscoverNodes(monitor_.target().session);
  since_refresh_.emplace();
}

CopyPhase Replicator::Phase() const {
  if (!watch_.is_caught_up()) return CopyPhase::kCopying;
  if (FollowsWholeUpdates() && !place_.is_whole) return CopyPhase::kCopying;
  return place_.state.needs_sweep || place_.repairs ? CopyPhase::kSweeping : CopyPhase::kFollowing;
}

}  // namespace kvd::kvctl
