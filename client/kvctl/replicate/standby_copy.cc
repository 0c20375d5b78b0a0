#include "client/kvctl/replicate/standby_copy.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <random>
#include <string>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/replicate/copy_claim.h"
#include "client/kvctl/replicate/replicator.h"
#include "client/kvctl/replicate/takeover.h"
#include "common/standby.h"

namespace kvd::kvctl {
namespace {

// Every reader of JSON keeps 53 bits exactly.
uint64_t DrawCopyId() {
  std::random_device device;
  return std::uniform_int_distribution<uint64_t>(1, uint64_t{1} << 53U)(device);
}

// A copy in the wrong direction must not make the cluster read-only that the clients use.
Result<> CheckCopyDirection(CopyMonitor& monitor, const client::ClusterStatus& source,
                            const CopyState& state, const std::string& state_file) {
  for (const Standby& other : source.standbys) {
    if (other.is_promoted || other.source != state.target || !other.Overlaps(state.prefix))
      continue;
    return Failure{.exit_code = ExitCode::kUnsafe,
                   .reason = "COPY_LOOP",
                   .message = fmt::format("replicate: {} in the source is a standby of the target; "
                                          "nothing was changed. Exchange the two clusters, or run "
                                          "kvctl promote at the source first",
                                          ShowKey(other.prefix))};
  }
  return CopyClaimKeeper(monitor, state, state_file).AwaitTurn();
}

Result<> AwaitStandbyEnforced(CopyMonitor& monitor, uint32_t revision) {
  constexpr Duration kPause = std::chrono::milliseconds(25);
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto status, monitor.StatusOf(monitor.target()));
    if (NodesFailing(status, EnforcesStandbys(revision)).empty()) return Ok();
    Rest(monitor.source().session, kPause);
    KVD_RETURN_IF_ERROR(monitor.Tick());
  }
}

Result<> SaveCopyId(StateFile& file, CopyState& state, uint64_t copy_id) {
  state.copy_id = copy_id;
  return file.Write(CopyStateText(state));
}

// The id is saved before the target learns it, so that the process may be killed at any moment.
Result<Standby> BeginStandby(CopyMonitor& monitor, UndoRecorder& recorder, StateFile& file,
                             CopyState& state) {
  KVD_ASSIGN_OR_RETURN(const auto source, monitor.StatusOf(monitor.source()));
  const bool is_new = state.copy_id == 0;
  if (is_new) {
    KVD_RETURN_IF_ERROR(CheckCopyDirection(monitor, source, state, file.name()));
    KVD_ASSIGN_OR_RETURN(const auto promoted_at, PromotionOfTarget(monitor, state.prefix));
    const uint64_t copy_id = DrawCopyId();
    KVD_RETURN_IF_ERROR(recorder.OnStandby({copy_id, promoted_at}));
    KVD_RETURN_IF_ERROR(SaveCopyId(file, state, copy_id));
  }
  Standby standby{.prefix = state.prefix,
                  .copy_id = state.copy_id,
                  .source = state.source,
                  .source_name = source.cluster};
  Session& target = monitor.target().session;
  const auto revision = monitor.Persist<uint32_t>(monitor.target(), [&] {
    return client::Admin(target.cluster()).SetStandby(standby, {.timeout = monitor.AskTimeout()});
  });
  if (!revision.ok()) {
    const Failure& failure = revision.status();
    const bool is_refused = ParseReason(failure.reason) && !failure.metadata.contains(kBarredCopy);
    if (is_new && is_refused) KVD_RETURN_IF_ERROR(SaveCopyId(file, state, 0));
    if (!is_new || !HasReason(failure, Reason::kBadRequest)) return failure;
    return WithSuffix(failure, ". To copy without a standby, use --writable");
  }
  KVD_RETURN_IF_ERROR(AwaitStandbyEnforced(monitor, *revision));
  if (is_new) {
    monitor.EraseLine();
    monitor.source().session.Note(fmt::format(
        "{} in the target is a standby, and read-only until kvctl promote", ShowKey(state.prefix)));
  }
  KVD_RETURN_IF_ERROR(target.ActAsCopy(state.copy_id));
  return standby;
}

// Fails only if the copy cannot go on. The copy's other calls report outages.
Result<> ReportStandbyProgress(const client::Admin& admin, const Standby& standby,
                               UnixMillis complete_at) {
  const auto reported = admin.StandbyProgress(standby, complete_at, {.timeout = kPollLimit});
  if (reported.ok()) return Ok();
  if (reported.error().metadata.contains(kBarredCopy)) return reported.error();
  if (reported.error().reason != Reason::kNotFound) return Ok();
  // The target has gone back to a time before it was a standby.
  const auto begun = admin.SetStandby(standby, {.timeout = kPollLimit});
  if (!begun.ok() && begun.error().reason == Reason::kJobConflict) return begun.error();
  return Ok();
}

// Reports in the background, one report at a time.
class StandbyReporter {
 public:
  StandbyReporter(const Session& target, Standby standby)
      : target_(target), standby_(std::move(standby)) {}

  // A promotion goes by whether the copy is complete, so a change of that is waited for.
  Result<> Tick(UnixMillis complete_at) {
    const bool is_complete = complete_at != 0;
    if (std::exchange(was_complete_, is_complete) != is_complete) return ReportNow(complete_at);
    const bool is_busy =
        report_.valid() && report_.wait_for(Duration::zero()) != std::future_status::ready;
    return is_busy ? Ok() : Send(complete_at);
  }

  Result<> ReportNow(UnixMillis complete_at) {
    KVD_RETURN_IF_ERROR(Send(complete_at));
    return report_.get();
  }

 private:
  Result<> Send(UnixMillis complete_at) {
    if (report_.valid()) KVD_RETURN_IF_ERROR(report_.get());
    report_ = std::async(std::launch::async, ReportStandbyProgress,
                         client::Admin(target_.cluster()), standby_, complete_at);
    return Ok();
  }

  const Session& target_;
  const Standby standby_;
  bool was_complete_ = false;
  std::future<Result<>> report_;
};

}  // namespace

NodePredicate EnforcesStandbys(uint32_t revision) {
  return [revision](const client::NodeStatus& node) {
    return node.state == client::NodeState::kDown ||
           (node.load && node.load->standby_revision >= revision);
  };
}

Result<> CopyToStandby(CopyMonitor& monitor, UndoRecorder& recorder, StateFile& file,
                       CopyState& state, bool once) {
  KVD_ASSIGN_OR_RETURN(Standby standby, BeginStandby(monitor, recorder, file, state));
  StandbyReporter reporter(monitor.target().session, std::move(standby));
  Replicator replicator(monitor, recorder, file, state);
  monitor.BeforeEachReport([&] { return reporter.Tick(replicator.CompleteAt()); });
  Result<> ended = replicator.Run(once);
  monitor.BeforeEachReport(nullptr);
  if (ended.ok()) return reporter.ReportNow(replicator.CompleteAt());
  // The last report may still call the copy complete, and a promotion would rely on that.
  if (replicator.has_lost_keys()) monitor.source().session.Report(reporter.ReportNow(0));
  return ended;
}

}  // namespace kvd::kvctl
