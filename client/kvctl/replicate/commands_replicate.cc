// replicate: the options, and the checks before anything is written to the target.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "client/files/file.h"
#include "client/kvctl/access/missing_grant.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/replace_file.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/keys/split_log.h"
#include "client/kvctl/replicate/commands.h"
#include "client/kvctl/replicate/replicator.h"
#include "client/kvctl/replicate/second_cluster.h"
#include "client/kvctl/replicate/standby_copy.h"
#include "client/kvctl/replicate/takeover.h"
#include "client/kvctl/replicate/target_history.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "common/hash.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

std::string NameOfTarget(const Session& session) {
  return fmt::format("{}", fmt::join(session.settings().target->endpoints, ","));
}

// The default name does not depend on the source, so that another source is noticed.
Result<std::string> CopyStateFileOf(const Session& session, const CommandLine& line,
                                    const std::string& prefix) {
  if (const std::string* name = line.Value("state")) return *name;
  const auto folder = std::filesystem::path(session.settings().history_file).parent_path();
  if (folder.empty()) return UsageFailure("replicate: HOME is not set; add --state FILE");
  files::MakeFolders(folder).IgnoreError();  // StateFile::Open() reports a folder that is missing.
  const uint64_t hash = Hash64(NameOfTarget(session) + " " + prefix);
  return (folder / fmt::format("replicate-{:016x}.json", hash)).string();
}

// Returns nullopt before the first start.
Result<std::optional<CopyState>> LoadCopyState(StateFile& file, const std::string& name,
                                               const std::string& prefix) {
  KVD_ASSIGN_OR_RETURN(const std::string text, file.Open("state", name));
  if (text.empty()) return std::optional<CopyState>();
  std::optional<CopyState> state = ParseCopyState(text);
  if (!state) {
    return UsageFailure(fmt::format(
        "--state: {} is not what kvctl replicate wrote; name another file, or remove it", name));
  }
  if (state->prefix == prefix) return state;
  return UsageFailure(fmt::format("--state: {} is of the prefix {}, not {}; name another file",
                                  name, ShowKey(state->prefix), ShowKey(prefix)));
}

// Fails if the command line does not fit the copy that `saved` continues. It asks neither cluster,
// because the source may be down.
Result<> CheckResumable(Session& session, const CommandLine& line, const CopyState& saved,
                        const std::string& name) {
  if (saved.copy_id != 0) {
    if (!line.Has("writable")) return Ok();
    return UsageFailure(
        fmt::format("replicate --writable: this copy has made its target a standby. To let "
                    "clients write there, run kvctl promote at the target, and remove {}",
                    name));
  }
  if (line.Has("standby") || line.Has("failback") || line.Has("once") || line.Has("writable")) {
    return Ok();
  }
  Impact impact{.command = "replicate"};
  impact.surprises.push_back(
      {"TARGET_WRITABLE",
       fmt::format("the copy with the state file {} has left its target writable. If clients have "
                   "moved there, it would erase their writes; kvctl compare shows what differs",
                   name),
       "add --standby, which refuses other writers until kvctl promote, or --writable"});
  return AnnounceImpact(session, impact, Consent::kGiven);
}

Result<CopyMonitor::Metrics> CopyMetricsOf(const Session& session, const CommandLine& line,
                                           const std::string& prefix) {
  const std::string* file = line.Value("metrics-file");
  if (file == nullptr) return CopyMonitor::Metrics{};
  KVD_RETURN_IF_ERROR(CheckReplaceable("metrics-file", *file));
  return CopyMonitor::Metrics{.file = *file, .labels = CopyLabels(prefix, NameOfTarget(session))};
}

// Before the first start. Fails unless the target has nothing to lose, or the user consents.
Result<> TakeOverTarget(CopyMonitor& monitor, const CommandLine& line, UndoRecorder& recorder,
                        const RecordedRun& run, UnixMillis now) {
  KVD_ASSIGN_OR_RETURN(const std::string database, DatabasePrefixOf(line));
  const bool confirms = line.Has("confirm") || (run.prefix == database && !line.Has("failback"));
  if (confirms) {
    KVD_RETURN_IF_ERROR(
        ConfirmCluster(monitor.target().session, line,
                       database.empty() ? "an empty prefix replaces all keys of the target"
                                        : "an empty prefix replaces the target's whole database"));
  }
  KVD_ASSIGN_OR_RETURN(Impact impact,
                       ImpactOfTakeover(monitor, line, run.prefix, /*is_first_start=*/true));
  impact.target_keys ? recorder.Begin(run, now, impact) : recorder.Forgo(run);
  Session& session = monitor.source().session;
  // A failback has checked its direction, and an option that names the loss consents to it.
  const bool has_consent = confirms || line.Has("failback") || line.Has(kDeleteTargetKeys.name) ||
                           line.Has(kEraseTargetWrites.name);
  const bool asks = impact.target_keys && !has_consent;
  monitor.EraseLine();
  return AnnounceImpact(session, impact, asks ? Consent::kRequired : Consent::kGiven);
}

// Before a later start of a copy without a standby. Clients may have moved to its target since the
// last run, so the doubts of a first start apply again.
Result<> RecheckWritableTarget(CopyMonitor& monitor, const CommandLine& line,
                               const std::string& prefix) {
  KVD_ASSIGN_OR_RETURN(const Impact impact,
                       ImpactOfTakeover(monitor, line, prefix, /*is_first_start=*/false));
  monitor.EraseLine();
  return AnnounceImpact(monitor.source().session, impact, Consent::kGiven);
}

// Begins or continues the record of what the copy displaces. The state file then names it.
Result<> BeginCopy(CopyMonitor& monitor, const CommandLine& line, UndoRecorder& recorder,
                   StateFile& file, CopyState& state, bool is_first_start) {
  if (line.Has("failback")) KVD_RETURN_IF_ERROR(CheckFailback(monitor, state.prefix));
  if (!is_first_start && state.copy_id == 0 && !line.Has("writable")) {
    KVD_RETURN_IF_ERROR(RecheckWritableTarget(monitor, line, state.prefix));
  }
  if (!is_first_start && state.undo_record.empty()) return Ok();
  KVD_ASSIGN_OR_RETURN(const client::ClusterStatus target, monitor.StatusOf(monitor.target()));
  if (is_first_start) {
    std::error_code ignored;
    const RecordedRun run{.command = "replicate",
                          .cluster = NamedCluster::Of(target),
                          .prefix = state.prefix,
                          .source = state.source,
                          .state_file = std::filesystem::absolute(file.name(), ignored)};
    KVD_RETURN_IF_ERROR(TakeOverTarget(monitor, line, recorder, run, ClusterClock(target).Now()));
  } else {
    KVD_RETURN_IF_ERROR(recorder.Resume(state.undo_record, ClusterClock(target).Now()));
  }
  state.undo_record = recorder.path();
  // The first state of a standby is saved with its id. Without one, a start that follows a crash
  // would take it for that of a writable target, and refuse it.
  if (is_first_start && AsksForStandby(line)) return Ok();
  return file.Write(CopyStateText(state));
}

// Keeps `file` and the standby true while the source is away, because a switch-over goes by them.
Result<> CheckTargetAlone(CopyMonitor& monitor, StateFile& file, CopyState& state) {
  KVD_ASSIGN_OR_RETURN(const Uuid target, monitor.Identify(monitor.target()));
  KVD_RETURN_IF_ERROR(CheckSameCluster("the target", state.target, target, file.name()));
  KVD_ASSIGN_OR_RETURN(TargetMark mark, MarkTarget(monitor, state.prefix, state.target_token));
  if (mark.has_lost) {
    OnTargetWentBack(monitor, state);
    state.target_token = std::move(mark.token);
    KVD_RETURN_IF_ERROR(file.Write(CopyStateText(state)));
  }
  const Result<> reported = ReportLossToStandby(monitor, state);
  if (!reported.ok()) return ExplainStop(reported.status(), state, file.name());
  return Ok();
}

// Waits for both clusters, and returns the state to go on from.
Result<CopyState> PrepareCopy(CopyMonitor& monitor, const CommandLine& line, StateFile& file,
                              const std::string& prefix, std::optional<CopyState> saved) {
  if (saved) {
    monitor.OnCopied(saved->as_of_ms);
    if (!monitor.ReadSourceClock()) KVD_RETURN_IF_ERROR(CheckTargetAlone(monitor, file, *saved));
  }
  KVD_ASSIGN_OR_RETURN(const Uuid source, monitor.Identify(monitor.source()));
  if (saved) {
    KVD_RETURN_IF_ERROR(CheckSameCluster("the source", saved->source, source, file.name()));
  }
  monitor.ReadSourceClock();
  KVD_ASSIGN_OR_RETURN(const Uuid target, monitor.Identify(monitor.target()));
  KVD_RETURN_IF_ERROR(CheckTwoClusters(line, source, target));
  if (saved) {
    KVD_RETURN_IF_ERROR(CheckSameCluster("the target", saved->target, target, file.name()));
    return *saved;
  }
  return CopyState{.source = source, .target = target, .prefix = prefix};
}

// A copy that has made a standby keeps it, also with --once.
Result<> RunReplicator(CopyMonitor& monitor, const CommandLine& line, UndoRecorder& recorder,
                       StateFile& file, CopyState& state) {
  const bool once = line.Has("once");
  if (!once && recorder.is_recording()) {
    monitor.source().session.Note("to take this back: " + recorder.UndoCommand());
  }
  if (AsksForStandby(line) || state.copy_id != 0) {
    return CopyToStandby(monitor, recorder, file, state, once);
  }
  return Replicator(monitor, recorder, file, state).Run(once);
}

Result<> CopyPrefix(Session& session, Session& target, const CommandLine& line,
                    const std::string& prefix) {
  KVD_ASSIGN_OR_RETURN(CopyMonitor::Metrics metrics, CopyMetricsOf(session, line, prefix));
  KVD_ASSIGN_OR_RETURN(const std::string name, CopyStateFileOf(session, line, prefix));
  std::error_code ignored;
  if (line.Has("metrics-file") && std::filesystem::weakly_canonical(name, ignored) ==
                                      std::filesystem::weakly_canonical(metrics.file, ignored)) {
    return UsageFailure("replicate: --metrics-file is the state file; name another file");
  }
  StateFile file;
  KVD_ASSIGN_OR_RETURN(std::optional<CopyState> saved, LoadCopyState(file, name, prefix));
  if (saved) KVD_RETURN_IF_ERROR(CheckResumable(session, line, *saved, name));
  CopyMonitor monitor(session, target, std::move(metrics));
  if (saved) {
    const Result<> finished = FinishInterruptedUpdate(monitor, line, file, *saved);
    if (!finished.ok()) return ExplainStop(finished.status(), *saved, name);
  }
  KVD_ASSIGN_OR_RETURN(CopyState state, PrepareCopy(monitor, line, file, prefix, saved));
  if (!saved) KVD_RETURN_IF_ERROR(CheckNoDatabaseIsLeftOut(session, line, prefix));
  UndoRecorder recorder(target, line, monitor.ReaderOf(monitor.target()));
  KVD_RETURN_IF_ERROR(BeginCopy(monitor, line, recorder, file, state, !saved));

  monitor.EraseLine();
  if (!saved) session.Note("the state of this copy is kept in " + name);
  WarnIfDatabaseIsLeftOut(session, line, prefix);
  WarnIfPrefixSplitsLog(session, prefix);
  WarnIfPrefixBeginsOtherDatabases(session, prefix);
  NoteIfNoClientMayUse(target, prefix);

  const LastWords words(InterruptedText(session, "run it again to go on"));
  const Result<> ended = RunReplicator(monitor, line, recorder, file, state);
  const CopyReport report = monitor.Finish();
  // The next start must ask again, because the target may get keys of its own until then.
  if (!ended.ok() && !saved && state.copy_id == 0 && report.written == 0 &&
      report.phase != CopyPhase::kFollowing) {
    std::filesystem::remove(name, ignored);
  }
  if (!ended.ok()) return recorder.Conclude(ExplainStop(ended.status(), state, name));
  if (report.written == 0) NoteIfPattern(session, {.prefix = prefix});
  const std::string summary = session.json()
                                  ? recorder.WithName(CopyJson(report))
                                  : fmt::format("the copy is complete: wrote {}, deleted {}\n",
                                                Plural(report.written, "key"), report.deleted);
  return recorder.Conclude(PrintSummary(session, summary));
}

// Shows a first start, whatever a state file says.
Result<> ShowTakeover(Session& session, Session& target, const CommandLine& line,
                      const std::string& prefix) {
  CopyMonitor monitor(session, target, {});
  monitor.StopReports();
  StateFile none;
  KVD_ASSIGN_OR_RETURN(const CopyState state,
                       PrepareCopy(monitor, line, none, prefix, std::nullopt));
  if (line.Has("failback")) KVD_RETURN_IF_ERROR(CheckFailback(monitor, state.prefix));
  KVD_ASSIGN_OR_RETURN(const Impact impact,
                       ImpactOfTakeover(monitor, line, prefix, /*is_first_start=*/true));
  return PrintDryRun(session, impact);
}

Result<> Replicate(Session& session, const CommandLine& line) {
  if (line.Has("writable") && AsksForStandby(line)) {
    return UsageFailure(
        "replicate: --writable contradicts --standby and --failback, which make the target "
        "read-only; leave one out");
  }
  // A timeout from an environment variable is meant for commands that end by themselves.
  if (!line.Has("timeout")) session.LiftTimeout();
  KVD_ASSIGN_OR_RETURN(const std::string prefix, PrefixInDatabaseOf(line.arguments[0], line));
  KVD_ASSIGN_OR_RETURN(const std::unique_ptr<Session> target, ConnectBoth(session, line));
  return (line.Has("dry-run") ? ShowTakeover : CopyPrefix)(session, *target, line, prefix);
}

constexpr std::string_view kReplicateHelpText =
    "Copies the keys that begin with PREFIX to a target cluster, with their expiry\n"
    "times, and then keeps copying their changes. The global options select the\n"
    "source cluster, and only the --to options select the target. kvctl shows the\n"
    "replication lag, and continues through outages. It records its progress in a\n"
    "state file, from which it resumes even after kill -9.\n"
    "\n"
    "Keys under PREFIX that exist only in the target are deleted. kvctl asks for\n"
    "confirmation only on the first start, when there is no state file yet. It then\n"
    "also saves the target's keys; see kvctl help undo.\n"
    "\n"
    "By default, the target becomes a standby, which refuses writes to PREFIX from\n"
    "other clients, even after this command exits. kvctl promote makes the standby\n"
    "writable, and the copy then exits with code 10. --once and --writable do not\n"
    "create a standby, and overwrite what other clients write to the target. To\n"
    "resume such a copy without either option, you must add --standby, or kvctl\n"
    "exits with code 10.\n"
    "\n"
    "--failback works like --standby without asking for confirmation. It exits with\n"
    "code 10 unless the source is a promoted standby of the target.\n"
    "\n"
    "kvctl also exits with code 10 in the following cases, even with --yes. The\n"
    "error says how to continue.\n"
    "  - On the first start, the source is empty or far smaller than the target.\n"
    "  - On the first start, the target was promoted or is another cluster's standby.\n"
    "  - The source or the target is a different cluster than on the first start.\n"
    "  - The source has lost changes that were already copied.\n"
    "  - Another copy is running in the opposite direction.\n"
    "\n"
    "When --timeout expires, kvctl exits with code 0 if the copy is complete, and\n"
    "with code 12 otherwise. KVCTL_TIMEOUT does not end a copy.";

}  // namespace

CommandSpec ReplicateCommand() {
  return {.name = "replicate",
          .run = Replicate,
          .usage = "--to HOST:PORT[,..] PREFIX [--once]",
          .text = "copy a prefix to another cluster continuously; --standby by default",
          .more = kReplicateHelpText,
          .examples = {"kvctl replicate --to 10.1.0.1:7400 config/",
                       "kvctl replicate --to-context standby user: --state user.json --once"},
          .min_arguments = 1,
          .max_arguments = 1,
          .choices = "KEY",
          .options = WithTargetOptions(
              {{"state", 0, "FILE", "", "state file (default in ~/.local/state/kvctl)"},
               {"metrics-file", 0, "FILE", "", "write the lag for Prometheus every second"},
               {"standby", 0, "", "", "block other writers (default without --once)"},
               {"writable", 0, "", "", "allow other writers; may erase their writes"},
               {"once", 0, "", "", "copy, compare and repair all keys, then exit"},
               {"confirm", 0, "CLUSTER", "", "the target's name, needed if PREFIX is empty"},
               {"failback", 0, "", "", "copy back to the cluster that has failed"},
               {"dry-run", 0, "", "", "only show what a first start would do"},
               kDeleteTargetKeys,
               kEraseTargetWrites,
               kNoUndo,
               kUndoDir,
               kKeyEncoding})};
}

}  // namespace kvd::kvctl
