#include "client/kvctl/replicate/standby_copy.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/replicate/copy_claim.h"
#include "client/kvctl/replicate/replicator.h"
#include "client/kvctl/replicate/standby_reporter.h"
#include "client/kvctl/replicate/takeover.h"
#include "client/kvctl/replicate/update_file.h"
#include "client/kvctl/transfer/cluster_clock.h"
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
  return monitor.Await(std::chrono::milliseconds(25), [&]() -> Result<bool> {
    KVD_ASSIGN_OR_RETURN(const auto status, monitor.StatusOf(monitor.target()));
    return NodesFailing(status, EnforcesStandbys(revision)).empty();
  });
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
  const auto revision = monitor.RetrierOf(monitor.target()).Run([&] {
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

// Only the source knows its name. The standby gets it again when the copy goes on.
Standby StandbyWithoutSource(const CopyState& state) {
  return {.prefix = state.prefix,
          .copy_id = state.copy_id,
          .source = state.source,
          .source_name = state.source.ToString()};
}

// Removes what is left of earlier updates, unless the copy has to finish one. A file that cannot be
// read stays until the next update replaces it, because the fault may pass.
std::optional<UpdateSummary> FindInterruptedUpdate(CopyMonitor& monitor, const StateFile& file,
                                                   const CopyState& state) {
  const UpdateFile updates(file.name());
  const Result<std::optional<UpdateSummary>> found = updates.FindUnfinished(state);
  if (!found.ok()) {
    monitor.Warn("LOCAL_FILE",
                 found.status().message + "; the copy needs the source to finish its last update");
    return std::nullopt;
  }
  if (!*found) updates.Remove();
  return *found;
}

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
  StandbyReporter reporter(monitor, std::move(standby));
  KVD_RETURN_IF_ERROR(reporter.Start());
  KVD_RETURN_IF_ERROR(Replicator(monitor, recorder, file, state, &reporter).Run(once));
  return reporter.Flush();
}

Result<> FinishInterruptedUpdate(CopyMonitor& monitor, const CommandLine& line, StateFile& file,
                                 CopyState& state) {
  const std::optional<UpdateSummary> update = FindInterruptedUpdate(monitor, file, state);
  if (!update) return Ok();
  CopySide& target = monitor.target();
  KVD_ASSIGN_OR_RETURN(const Uuid target_id, monitor.Identify(target));
  KVD_RETURN_IF_ERROR(CheckSameCluster("the target", state.target, target_id, file.name()));
  KVD_RETURN_IF_ERROR(target.session.ActAsCopy(state.copy_id));
  UndoRecorder recorder(target.session, line, monitor.ReaderOf(target));
  if (!state.undo_record.empty()) {
    KVD_ASSIGN_OR_RETURN(const client::ClusterStatus status, monitor.StatusOf(target));
    KVD_RETURN_IF_ERROR(recorder.Resume(state.undo_record, ClusterClock(status).Now()));
  }
  StandbyReporter reporter(monitor, StandbyWithoutSource(state));
  KVD_RETURN_IF_ERROR(reporter.Start());
  Replicator replicator(monitor, recorder, file, state, &reporter);
  KVD_ASSIGN_OR_RETURN(state, replicator.FinishStoredUpdate(*update));
  monitor.EraseLine();
  const bool is_finished = !state.needs_repair && state.token == update->token;
  monitor.source().session.Note(is_finished ? "the interrupted update is finished"
                                            : "the interrupted update needs the source");
  return Ok();
}

Result<> ReportLossToStandby(CopyMonitor& monitor, const CopyState& state) {
  if (state.copy_id == 0 || !state.needs_repair) return Ok();
  KVD_RETURN_IF_ERROR(monitor.target().session.ActAsCopy(state.copy_id));
  StandbyReporter reporter(monitor, StandbyWithoutSource(state));
  KVD_RETURN_IF_ERROR(reporter.Start());
  return reporter.ReportIncomplete();
}

}  // namespace kvd::kvctl
