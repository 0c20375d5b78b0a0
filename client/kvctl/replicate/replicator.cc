#include "client/kvctl/replicate/replicator.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "client/kvctl/replicate/target_history.h"
#include "common/database_prefix.h"

namespace kvd::kvctl {
namespace {

// Each write to the target takes a round trip and an fsync, so updates are written together.
constexpr size_t kMostGatheredKeys = 4000;
constexpr size_t kMostGatheredBytes = size_t{4} << 20U;
constexpr Duration kLongestGathering = std::chrono::milliseconds(20);
constexpr Duration kNextUpdateWithin = std::chrono::milliseconds(1);

constexpr Duration kCheckpointEvery = std::chrono::seconds(1);
constexpr Duration kCopyRefreshEvery = std::chrono::seconds(30);

KeyChange ChangeOfEvent(client::WatchEvent& event) {
  if (event.kind != client::WatchEvent::Kind::kPut) return {};
  return {.value = std::move(event.value),
          .expires_at_ms = event.expires_at_ms,
          .has_parts = event.has_parts};
}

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
    KVD_ASSIGN_OR_RETURN(client::ScanPage found, monitor.Persist<client::ScanPage>(side, scan));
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
                       CopyState state)
    : monitor_(monitor),
      recorder_(recorder),
      file_(file),
      place_{.state = state, .as_of_ms = state.as_of_ms, .repairs = state.needs_repair},
      confirmed_(place_),
      saved_(std::move(state)),
      watch_(monitor, saved_) {}

Result<> Replicator::Run(bool once) {
  place_.repairs |= once;
  RefreshIfDue();
  Result<> result = Checkpoint();
  while (result.ok() && !(once && Phase() == CopyPhase::kFollowing)) result = Step();
  if (result.ok()) recorder_.Finish();
  KVD_RETURN_IF_ERROR(result.ok() ? Save(confirmed_.state) : End(result.status()));
  return clocks_.CheckNoneLost();
}

// A watch may catch up before it can tell a time. It then has all changes from before its start.
UnixMillis Replicator::CompleteAt() const {
  const CopyState& state = confirmed_.state;
  if (state.needs_sweep || state.needs_repair || has_lost_keys()) return 0;
  return state.as_of_ms == 0 && watch_.is_caught_up() ? began_at_ : state.as_of_ms;
}

Result<> Replicator::Step() {
  RefreshIfDue();
  KVD_RETURN_IF_ERROR(claim_.AwaitTurn());
  const bool is_sweeping = Phase() == CopyPhase::kSweeping;
  KVD_ASSIGN_OR_RETURN(const Arrived arrived, Gather(is_sweeping ? kNextUpdateWithin : kWatchTick));
  if (!arrived.token.empty()) KVD_RETURN_IF_ERROR(Apply(arrived));
  // Before the watch has caught up, a crash can still leave keys behind that no event deletes.
  if (Phase() == CopyPhase::kSweeping) KVD_RETURN_IF_ERROR(SweepOnePage());
  if (IsCheckpointDue()) KVD_RETURN_IF_ERROR(Checkpoint());
  // A key that the sweep has found in both clusters is replaced only by its event.
  if (Phase() == CopyPhase::kFollowing && place_.as_of_ms >= swept_at_) recorder_.Finish();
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
    for (client::WatchEvent& event : update->events) {
      const bool is_restart = event.kind == client::WatchEvent::Kind::kRestart;
      arrived.has_restart |= is_restart;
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

Result<> Replicator::Apply(const Arrived& arrived) {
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
  if (const KeyChanges mends = MendsOf(merged, place_.repairs); !mends.empty()) {
    // The source may have gone back in time since the last update.
    KVD_RETURN_IF_ERROR(watch_.Confirm());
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
}

// A target that has lost writes is complete up to no time, however far the watch is.
void Replicator::PublishTime() {
  if (place_.state.needs_repair || has_lost_keys()) return;
  place_.state.as_of_ms = place_.as_of_ms;
  monitor_.OnCopied(place_.as_of_ms);
}

Result<> Replicator::Write(const KeyChanges& changes) {
  if (changes.empty()) return Ok();
  if (!since_unconfirmed_) since_unconfirmed_.emplace();
  clocks_.OnWrite(changes);
  KVD_RETURN_IF_ERROR(writer_.Write(changes));
  return collections_.Copy(changes);
}

// Only a checkpoint ends an outage of the target, because writes need not reach all partitions.
bool Replicator::IsCheckpointDue() const {
  return since_checkpoint_.Elapsed() >= kCheckpointEvery || monitor_.target().outage.is_out() ||
         place_.state.needs_sweep != confirmed_.state.needs_sweep ||
         place_.repairs != confirmed_.repairs;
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
    watch_.Rewind(place_.state.token);
  }
  place_.state.target_token = std::move(mark.token);
  confirmed_ = place_;
  since_checkpoint_ = {};
  const CopyState& state = confirmed_.state;
  const bool is_urgent = unconfirmed || mark.has_lost || state.needs_sweep != saved_.needs_sweep;
  return is_urgent || file_.IsDue(/*had_events=*/false) ? Save(state) : Ok();
}

// The watch goes on, instead of beginning anew: its token is what shows a loss in the source.
void Replicator::BeginRepair() {
  OnTargetWentBack(monitor_, place_.state);
  place_.repairs = true;
  place_.swept_to.reset();
  place_.sweeps_again = false;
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
  return place_.state.needs_sweep || place_.repairs ? CopyPhase::kSweeping : CopyPhase::kFollowing;
}

}  // namespace kvd::kvctl
