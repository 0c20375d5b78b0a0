// backup: its options, and create, list and verify.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "client/backup/create.h"
#include "client/backup/stream.h"
#include "client/backup/verify.h"
#include "client/files/file.h"
#include "client/kvctl/backup/backup_access.h"
#include "client/kvctl/backup/backup_plan.h"
#include "client/kvctl/backup/backup_source.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/replace_file.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/keys/split_log.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using FolderAccess = backup::Folder::Access;

// The default of --rate, per second. It is low, so that a backup leaves room for other clients.
constexpr std::string_view kDefaultBackupRate = "4MiB";
constexpr uint64_t kMinBackupRate = config::kKiB;
constexpr Duration kReachTimeout = std::chrono::seconds(5);

StatusOr<uint64_t> BackupRateOf(const CommandLine& line) {
  const std::string text = line.Has("rate") ? *line.Value("rate") : std::string(kDefaultBackupRate);
  KVD_ASSIGN_OR_RETURN(const uint64_t rate, config::ParseSize(text));
  if (rate == 0 || rate >= kMinBackupRate) return rate;
  return config::Refused(text, "is below 1KiB per second; give a unit, as in 50MiB");
}

Result<> CheckBackupOutputs(Session& session, const CommandLine& line) {
  if (line.arguments[1] == "-" && session.console().out_is_terminal()) {
    return UsageFailure("standard output is a terminal; redirect it, or name a folder");
  }
  const std::string* metrics = line.Value("metrics-file");
  if (metrics == nullptr) return Ok();
  std::error_code ignored;
  const auto folder = std::filesystem::absolute(*metrics, ignored).parent_path() / "";
  const bool will_be_made = folder == std::filesystem::absolute(line.arguments[1], ignored) / "";
  return CheckReplaceable("metrics-file", *metrics, will_be_made);
}

StatusOr<backup::Created> BackUpToOutput(Session& session, BackupRun& run) {
  BackupSource source(run, 1);
  const auto write = [&](std::string_view bytes) { return session.console().WriteOut(bytes); };
  KVD_ASSIGN_OR_RETURN(auto manifest, backup::WriteStream(source, run.head(), write));
  KVD_RETURN_IF_ERROR(session.console().FinishOut());
  return backup::Created{.backup = {{"-"}, std::move(manifest)}};
}

// The owners decide only the speed. If they are not known, all partitions are in one stream.
std::vector<uint32_t> OwnersForBackup(const Session& session, uint32_t partitions) {
  std::vector<uint32_t> owners(partitions);
  const auto ring = session.cluster().GetRing(
      {.timeout = std::min(session.TimeLeft().value_or(kReachTimeout), kReachTimeout)});
  if (ring.ok() && ring->partitions.size() == partitions) {
    std::ranges::transform(ring->partitions, owners.begin(), &client::RingPartition::owner);
  }
  return owners;
}

StatusOr<backup::Created> BackUpToFolder(backup::Folder& folder, BackupRun& run,
                                         backup::Cadence cadence, UnixMillis cluster_time) {
  const auto plan =
      PlanBackupStreams(OwnersForBackup(run.session(), run.head().partition_count), run.rate());
  std::deque<BackupSource> sources;
  std::vector<backup::ReadStream> streams;
  for (const std::vector<uint32_t>& partitions : plan) {
    streams.push_back({sources.emplace_back(run, static_cast<uint32_t>(plan.size())), partitions});
  }
  return backup::Create(folder, streams, run.head(), {}, cadence, cluster_time);
}

bool HasBackupOf(const backup::Folder& folder, const backup::Series& series) {
  return std::ranges::any_of(folder.backups(), [&](const backup::ManifestId& id) {
    const auto manifest = folder.ReadManifest(id);
    return manifest.ok() && manifest->series == series;
  });
}

// Backups get their times from this machine. If those are too early, a backup that holds a mistake
// seems to precede it. If they are too late, the earlier backups seem old.
void WarnIfClocksAreApart(Session& session, const CommandLine& line, UnixMillis here,
                          UnixMillis of_cluster) {
  const bool is_behind = here < of_cluster;
  const std::chrono::milliseconds apart(is_behind ? of_cluster - here : here - of_cluster);
  if (apart <= std::chrono::seconds(is_behind && line.Has("frequent") ? 5 : 3600)) return;
  session.Warn(
      "CLOCKS_APART",
      fmt::format("this machine's clock is {} {} the cluster's, so restore --before may "
                  "choose a backup that is too {}; correct the clock",
                  FormatAge(apart), is_behind ? "behind" : "ahead of", is_behind ? "new" : "old"));
}

// While a node is down, the last error before a timeout may mislead: the backup's own attempts to
// take a cut make the other nodes refuse the next one.
Failure ExplainBackupTimeout(Failure failure, const client::ClusterStatus& cluster) {
  const std::string down = NamesOfNodesDown(cluster);
  if (failure.reason != NotDoneInTime().reason || down.empty()) return failure;
  return WithSuffix(NotDoneInTime(),
                    fmt::format(": the backup began with {} down, see kvctl status", down));
}

Result<backup::Created> BackUpCluster(Session& session, const CommandLine& line,
                                      const std::string& prefix, uint64_t rate) {
  const std::string& place = line.arguments[1];
  const std::string advice = place == "-" ? "the backup is incomplete" : "run it again to resume";
  const LastWords words(InterruptedText(session, advice));
  KVD_ASSIGN_OR_RETURN(const client::ClusterStatus cluster, ReachAllNodes(session));
  KVD_RETURN_IF_ERROR(CheckNoDatabaseIsLeftOut(session, line, prefix));
  backup::Manifest head{.series = {cluster.cluster_id.value_or(Uuid{}), prefix},
                        .cluster = cluster.cluster,
                        .started_at = WallClockNow(),
                        .partition_count = cluster.partitions};
  const UnixMillis cluster_time = TimeOfCluster(cluster).value_or(head.started_at);
  head.access = AccessForBackup(session, cluster);
  backup::Folder folder(place);
  const Status opened = place == "-" ? OkStatus() : folder.Open(FolderAccess::kCreate);
  if (!opened.ok()) return BackupFailure(opened);
  const auto cadence =
      line.Has("frequent") ? backup::Cadence::kFrequent : backup::Cadence::kOrdinary;
  const bool is_one_state = !line.Has("no-cut");
  if (is_one_state && prefix.empty()) {
    const auto why = WhyRateIsTooLow(cluster, rate, HasBackupOf(folder, head.series));
    if (why) session.Warn("RATE_TOO_LOW", *why);
  }
  BackupRun run(session, head, {.rate = rate, .is_one_state = is_one_state});
  auto created = place == "-" ? BackUpToOutput(session, run)
                              : BackUpToFolder(folder, run, cadence, cluster_time);
  if (created.ok() && place != "-")
    WarnIfClocksAreApart(session, line, head.started_at, cluster_time);
  if (created.ok()) return *std::move(created);
  Failure failure = ExplainBackupTimeout(
      run.FailureOf(created.status()).value_or(BackupFailure(created.status())), cluster);
  if (place == "-" || session.IsOutOfTime()) failure.message += "; " + advice;
  return failure;
}

Result<> ReportCreated(Session& session, const CommandLine& line, const backup::Created& created) {
  if (!created.damage.ok()) {
    session.Warn("DATA_DAMAGED",
                 Message(created.damage) +
                     "; the new backup is whole, check the others with kvctl backup verify");
  }
  for (const backup::KeyCount& before : created.before_loss) {
    session.Warn("KEYS_LOST",
                 fmt::format("the number of keys fell from {} to {}, so the backup {} is pinned "
                             "for at least a week; restore it if that was a mistake",
                             before.keys, created.backup.manifest.keys(), Visible(before.id.name)));
  }
  const std::string& prefix = created.backup.manifest.series.prefix;
  WarnIfPrefixSplitsLog(session, prefix);
  if (created.backup.manifest.keys() == 0 && !prefix.empty()) {
    session.Note("the backup is empty: no key begins with " + ShowKey(prefix));
    NoteIfPattern(session, {.prefix = prefix});
  }
  if (const std::string* file = line.Value("metrics-file")) {
    const Status written = files::ReplaceFile(*file, BackupMetrics(created.backup.manifest),
                                              files::Readers::kEverybody);
    KVD_RETURN_IF_ERROR(
        FromLocal(Annotate(written, "the backup is complete, but --metrics-file failed")));
  }
  const std::string result = RenderCreated(created, session.json());
  if (line.arguments[1] != "-") return PrintSummary(session, result);
  if (session.json() || !session.settings().quiet) session.console().WriteErr(result);
  return Ok();
}

Result<> CreateBackup(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::string prefix,
                       PrefixInDatabaseOf(line.Has("prefix") ? *line.Value("prefix") : "", line));
  KVD_ASSIGN_OR_RETURN(const uint64_t rate, FromOption("rate", BackupRateOf(line)));
  if (line.Has("cut") && line.Has("no-cut")) {
    return UsageFailure("backup create: --cut does not go with --no-cut; give one of them");
  }
  if (line.Has("frequent") && line.arguments[1] == "-") {
    return UsageFailure("backup create: --frequent builds on earlier backups; name a folder");
  }
  KVD_RETURN_IF_ERROR(CheckBackupOutputs(session, line));
  KVD_RETURN_IF_ERROR(session.Connect());
  KVD_ASSIGN_OR_RETURN(const backup::Created created, BackUpCluster(session, line, prefix, rate));
  return ReportCreated(session, line, created);
}

Result<> ListBackups(Session& session, const CommandLine& line) {
  backup::Folder folder(line.arguments[1]);
  const Status opened = folder.Open(FolderAccess::kRead);
  if (!opened.ok()) return BackupFailure(opened);
  ExitCode code = ExitCode::kDone;
  std::vector<backup::Backup> backups;
  std::string objects;
  for (const backup::ManifestId& id : folder.backups()) {
    auto manifest = folder.ReadManifest(id);
    if (!manifest.ok()) {
      code = std::max(code, session.Report(FaultFailure({manifest.status()})));
      continue;
    }
    backups.push_back({id, *std::move(manifest)});
    objects += BackupJson(backups.back());
  }
  if (backups.empty()) return ExitWith(code);
  if (!folder.checkpoints().empty())
    session.Note("a further backup is under way or was interrupted");
  Table table = BackupTable(backups);
  table.Fit(session.columns(), {"TOOK", "WRITTEN", "ENDED"});
  const bool colour = session.settings().out_colour;
  return ExitWith(std::max(
      code, session.Report(session.Print(session.json() ? objects : table.Render(colour)))));
}

StatusOr<backup::Verified> VerifyStream(Session& session, const backup::Progress& progress) {
  uint64_t keys = 0;
  const auto count = [&](const backup::Position& at, const std::vector<backup::Record>& records) {
    for (const backup::Record& record : records) keys += record.part ? 0 : 1;
    return progress(keys, at.partition, at.partition_count);
  };
  backup::StreamReader stream("standard input", [&] { return session.console().ReadSome(); });
  KVD_RETURN_IF_ERROR(stream.ReadAll(count).status());
  return backup::Verified{.backups = 1, .keys = keys, .files = 1, .bytes = stream.bytes_read()};
}

StatusOr<backup::Verified> VerifyInput(Session& session, const CommandLine& line) {
  BulkProgress shown(session, "verifying");
  const backup::Progress progress = ShownBy(session, shown);
  if (line.arguments[1] == "-") return VerifyStream(session, progress);
  backup::Folder folder(line.arguments[1]);
  KVD_RETURN_IF_ERROR(folder.Open(FolderAccess::kRead));
  if (!line.Has("backup")) return backup::VerifyFolder(folder, progress);
  KVD_ASSIGN_OR_RETURN(const backup::ManifestId id, folder.Find(*line.Value("backup")));
  return backup::VerifyBackups(folder, {id}, progress);
}

Result<> VerifyBackup(Session& session, const CommandLine& line) {
  KVD_RETURN_IF_ERROR(CheckBackupInput(session, line));
  const auto verified = VerifyInput(session, line);
  if (!verified.ok()) return FaultFailure({verified.status()});
  if (verified->faults.empty())
    return PrintSummary(session, RenderVerified(*verified, session.json()));
  ExitCode code = ExitCode::kError;
  for (const auto& [path, fault] : verified->faults) {
    Failure failure = fault.backups.empty() ? BackupFailure(fault.status) : FaultFailure(fault);
    if (fault.backups.empty()) failure.message += "; no intact backup needs it";
    failure.metadata["file"] = path;
    code = std::max(code, session.Report(failure));
  }
  return ExitWith(code);
}

struct BackupAction {
  std::string_view name;
  Result<> (*run)(Session&, const CommandLine&);
  bool takes_pipe = false;
  std::array<std::string_view, 7> options{};
};

constexpr std::array kBackupActions = std::to_array<BackupAction>({
    {"create",
     CreateBackup,
     true,
     {"prefix", "key-encoding", "rate", "metrics-file", "cut", "no-cut", "frequent"}},
    {"list", ListBackups},
    {"verify", VerifyBackup, true, {"backup"}},
    {"prune",
     PruneBackups,
     false,
     {"keep", "keep-within", "keep-hourly", "keep-daily", "keep-weekly", "dry-run"}},
    {"pin", PinOrUnpin, false, {"backup"}},
    {"unpin", PinOrUnpin, false, {"backup"}},
});

Result<> CheckBackupUsage(const BackupAction& action, const CommandLine& line) {
  if (line.Has("db") && action.name != "create") {
    return UsageFailure(fmt::format("backup {} takes no --db; see kvctl help backup", action.name));
  }
  for (const OptionSpec& option : line.command->options) {
    if (!line.Has(option.name) || std::ranges::count(action.options, option.name) > 0) continue;
    return UsageFailure(
        fmt::format("backup {} takes no --{}; see kvctl help backup", action.name, option.name));
  }
  const std::string& place = line.arguments[1];
  if (!place.empty() && (place != "-" || action.takes_pipe) &&
      place.find("://") == std::string::npos)
    return Ok();
  return UsageFailure(fmt::format("backup {}: DIR is {}; name a local folder{}", action.name,
                                  config::InQuotes(place),
                                  action.takes_pipe ? ", or - for a pipe" : ""));
}

Result<> RunBackup(Session& session, const CommandLine& line) {
  const std::string_view name = line.arguments[0];
  const auto* action = std::ranges::find(kBackupActions, name, &BackupAction::name);
  if (action == kBackupActions.end()) {
    return UsageFailure(
        fmt::format("backup: {} is not one of create, list, verify, prune, pin, unpin{}",
                    config::InQuotes(name), name == "restore" ? "; use kvctl restore" : ""));
  }
  KVD_RETURN_IF_ERROR(CheckBackupUsage(*action, line));
  session.LiftDefaultTimeout();
  return action->run(session, line);
}

constexpr std::string_view kBackupHelpText =
    "\"create\" adds a full backup to the directory DIR, but stores only the values\n"
    "that DIR does not have yet. If DIR is -, the backup goes to standard output. A\n"
    "backup contains every write that was acknowledged before the command began. If\n"
    "it is interrupted, run the command again.\n"
    "\n"
    "A backup shows all keys as they were at a single moment. For this it takes a\n"
    "cut, which is a snapshot of all partitions that briefly pauses all writes. A\n"
    "client that may read only its --prefix uses a snapshot of that prefix instead.\n"
    "With --no-cut, a backup can miss keys that a program moves while it runs.\n"
    "\n"
    "With --frequent, kvctl skips unchanged partitions, and checks reused files only\n"
    "once a day. If a new backup has lost half of the keys, kvctl pins the fullest\n"
    "backup of the last day for a week.\n"
    "\n"
    "The other subcommands do not need a cluster:\n"
    "  list     lists the backups in DIR\n"
    "  verify   names every damaged file, and exits with code 11 if there is one\n"
    "  prune    deletes old backups, after verifying those that it keeps\n"
    "  pin      protects a backup from prune\n"
    "  unpin    removes that protection\n"
    "\n"
    "\"prune\" keeps the latest N backups of each cluster and prefix, every backup\n"
    "that a --keep-* option selects, and those that are pinned or renamed. Of each\n"
    "hour, day or week, it keeps the last backup. TIME takes the units s, min, h, d,\n"
    "w, mo (31 days) and y.\n"
    "\n"
    "There is no time limit by default. If you set --timeout and it expires, the\n"
    "exit code is 12.";

}  // namespace

CommandSpec BackupCommand() {
  static const std::string rate =
      "create: bytes/s (default " + std::string(kDefaultBackupRate) + "; 0 is no limit)";
  return {
      .name = "backup",
      .run = RunBackup,
      .usage = "create|list|verify|prune|pin|unpin DIR",
      .text = "back up a running cluster, and manage the backups",
      .more = kBackupHelpText,
      .examples = {"kvctl backup create backups", "kvctl backup list backups",
                   "kvctl backup verify backups", "kvctl backup prune backups --keep 7",
                   "kvctl backup prune backups --keep-within 30d", "kvctl backup pin backups",
                   "kvctl backup create - --prefix user: --rate 50MiB"},
      .min_arguments = 2,
      .max_arguments = 2,
      .choices = "create|list|verify|prune|pin|unpin FILE",
      .options = {{.name = "prefix",
                   .value = "PREFIX",
                   .text = "create: only the keys that begin with PREFIX",
                   .choices = "KEY",
                   .once = true},
                  {"rate", 0, "SIZE", "", rate},
                  {"cut", 0, "", "", "create: read all keys at one moment (default)"},
                  {"no-cut", 0, "", "", "create: read each partition separately"},
                  {"frequent", 0, "", "", "create: do less work, to run every 5 minutes"},
                  {"metrics-file", 0, "FILE", "", "create: write Prometheus metrics on success"},
                  {"backup", 0, "NAME", "", "verify, pin, unpin: act on this backup"},
                  {"keep", 0, "N", "", "prune: keep the latest N backups (at least 1)"},
                  {"keep-within", 0, "TIME", "", "prune: keep all within TIME of the latest"},
                  {"keep-hourly", 0, "N", "", "prune: keep one backup per hour for N hours"},
                  {"keep-daily", 0, "N", "", "prune: keep one per day (UTC) for N days"},
                  {"keep-weekly", 0, "N", "", "prune: keep one per week for N weeks"},
                  {"dry-run", 0, "", "", "prune: only list what would be deleted"},
                  kKeyEncoding}};
}

Result<> CheckBackupInput(Session& session, const CommandLine& line) {
  if (line.arguments.back().empty()) return UsageFailure("DIR is empty; name a folder, or -");
  if (line.arguments.back() != "-") return Ok();
  session.TakeInput();
  if (line.Has("backup")) return UsageFailure("--backup goes with a folder; a pipe has one backup");
  if (!session.console().in_is_terminal()) return Ok();
  return UsageFailure("standard input is a terminal; redirect it, or name a folder");
}

backup::Progress ShownBy(const Session& session, BulkProgress& shown) {
  return [&session, &shown](uint64_t keys, uint64_t done, uint64_t total) {
    shown.Show(keys, done, total);
    return CheckTimeLeft(session);
  };
}

Result<client::ClusterStatus> ReachAllNodes(Session& session) {
  const Duration timeout = std::min(session.TimeLeft().value_or(kReachTimeout), kReachTimeout);
  auto status = session.cluster().GetStatus({.timeout = timeout});
  if (!status.ok()) return BulkFailure(session, status.error());
  if (status->epoch.value == 0 || status->partitions == 0) {
    return Failure{ExitCode::kRefused, "NODE_JOINING",
                   "the cluster is not founded yet; wait with kvctl wait --ready"};
  }
  session.Widen(*status);
  if (status->cluster_id) session.Pin(*status->cluster_id);
  return *std::move(status);
}

}  // namespace kvd::kvctl
