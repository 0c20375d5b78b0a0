#include "client/kvctl/transfer/commands_backup.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "client/backup/create.h"
#include "client/backup/order.h"
#include "client/backup/prune.h"
#include "client/backup/verify.h"
#include "client/files/file.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/grammar_backup.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/transfer/backup_source.h"
#include "client/kvctl/transfer/render_backup.h"
#include "common/features.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using FolderAccess = backup::Folder::Access;

constexpr uint64_t kMinBackupRate = config::kKiB;
constexpr Duration kReachTimeout = std::chrono::seconds(5);

StatusOr<uint64_t> BackupRateOf(const CommandLine& line) {
  const std::string text = line.Has("rate") ? *line.Value("rate") : std::string(kDefaultBackupRate);
  KVD_ASSIGN_OR_RETURN(const uint64_t rate, config::ParseSize(text));
  if (rate == 0 || rate >= kMinBackupRate) return rate;
  return config::Refused(text, "is below 1KiB per second; give a unit, as in 50MiB");
}

std::optional<Failure> CheckBackupOutputs(Session& session, const CommandLine& line) {
  if (line.arguments[1] == "-" && session.console().out_is_terminal()) {
    return UsageFailure("standard output is a terminal; redirect it, or name a folder");
  }
  const std::string* metrics = line.Value("metrics-file");
  if (metrics == nullptr) return std::nullopt;
  std::error_code ignored;
  const auto status = std::filesystem::symlink_status(*metrics, ignored);
  const bool is_special =
      std::filesystem::exists(status) && !std::filesystem::is_regular_file(status);
  const auto folder = std::filesystem::absolute(*metrics, ignored).parent_path() / "";
  const bool will_be_made = folder == std::filesystem::absolute(line.arguments[1], ignored) / "";
  const bool is_writable = will_be_made || access(folder.c_str(), W_OK) == 0;
  if (is_writable && !is_special && !metrics->empty() && *metrics != "-") return std::nullopt;
  return UsageFailure(
      fmt::format("--metrics-file: {} cannot be replaced; name a regular file in a writable folder",
                  config::InQuotes(*metrics)));
}

// The collector runs as another user, and must never see half a file.
Status WriteBackupMetrics(const std::string& name, const backup::Manifest& manifest) {
  const std::string temporary = name + ".tmp";
  std::error_code ignored;
  std::filesystem::remove(temporary, ignored);
  files::File file;
  KVD_RETURN_IF_ERROR(file.Open(temporary, O_WRONLY | O_CREAT | O_EXCL));
  KVD_RETURN_IF_ERROR(file.MakeWorldReadable());
  KVD_RETURN_IF_ERROR(file.Write(BackupMetrics(manifest)));
  return file.CommitAs(name);
}

StatusOr<backup::Created> WriteBackup(Session& session, const std::string& place,
                                      backup::Source& source, const backup::Manifest& head) {
  if (place == "-") {
    const auto write = [&](std::string_view bytes) { return session.console().WriteOut(bytes); };
    KVD_ASSIGN_OR_RETURN(auto manifest, backup::WriteStream(source, head, write));
    KVD_RETURN_IF_ERROR(session.console().FinishOut());
    return backup::Created{.backup = {{place}, std::move(manifest)}};
  }
  backup::Folder folder(place);
  KVD_RETURN_IF_ERROR(folder.Open(FolderAccess::kCreate));
  return backup::Create(folder, source, head);
}

std::variant<backup::Created, Failure> BackUpCluster(Session& session, const std::string& place,
                                                     const std::string& prefix, uint64_t rate) {
  const std::string advice = place == "-" ? "the backup is incomplete" : "run it again to resume";
  const LastWords words(InterruptedText(session, advice));
  const auto reached = ReachAllNodes(session);
  if (const auto* failure = std::get_if<Failure>(&reached)) return *failure;
  const auto& [cluster, feature_level] = std::get<ReachedCluster>(reached);
  // The nodes would refuse too, but only after the folder is made.
  if (!Includes(feature_level, Feature::kReadPartition)) {
    return Failure{
        ExitCode::kRefused, "NODE_TOO_OLD",
        "backups are refused until every node runs a release that has them; finish the upgrade"};
  }
  const backup::Manifest head{.series = {cluster.cluster_id.value_or(Uuid{}), prefix},
                              .cluster = cluster.cluster,
                              .started_at = WallClockNow(),
                              .partition_count = cluster.partitions};
  BackupSource source(session, head, rate);
  auto created = WriteBackup(session, place, source, head);
  if (created.ok()) return *std::move(created);
  Failure failure = source.failure().value_or(BackupFailure(created.status()));
  if (place == "-" || session.IsOutOfTime()) failure.message += "; " + advice;
  return failure;
}

ExitCode ReportCreated(Session& session, const CommandLine& line, const backup::Created& created) {
  if (!created.damage.ok()) {
    session.Warn("DATA_DAMAGED",
                 Message(created.damage) +
                     "; the new backup is whole, check the others with kvctl backup verify");
  }
  const std::string& prefix = created.backup.manifest.series.prefix;
  if (created.backup.manifest.keys() == 0 && !prefix.empty()) {
    session.Note("the backup is empty: no key begins with " + ShowKey(prefix));
    NoteIfPattern(session, {.prefix = prefix});
  }
  if (const std::string* file = line.Value("metrics-file")) {
    const Status written = WriteBackupMetrics(*file, created.backup.manifest);
    if (!written.ok())
      return session.Fail(
          LocalFailure(Annotate(written, "the backup is complete, but --metrics-file failed")));
  }
  const std::string result = RenderCreated(created, session.json());
  if (line.arguments[1] != "-") return PrintSummary(session, result);
  if (session.json() || !session.settings().quiet) session.console().WriteErr(result);
  return ExitCode::kDone;
}

ExitCode CreateBackup(Session& session, const CommandLine& line) {
  const auto prefix = BackupPrefixOf(line);
  if (const auto* failure = std::get_if<Failure>(&prefix)) return session.Fail(*failure);
  const auto rate = BackupRateOf(line);
  if (!rate.ok()) return session.Fail(UsageFailure("--rate: " + Message(rate.status())));
  if (const auto failure = CheckBackupOutputs(session, line)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  const auto created =
      BackUpCluster(session, line.arguments[1], std::get<std::string>(prefix), *rate);
  if (const auto* failure = std::get_if<Failure>(&created)) return session.Fail(*failure);
  return ReportCreated(session, line, std::get<backup::Created>(created));
}

ExitCode ListBackups(Session& session, const CommandLine& line) {
  backup::Folder folder(line.arguments[1]);
  const Status opened = folder.Open(FolderAccess::kRead);
  if (!opened.ok()) return session.Fail(BackupFailure(opened));
  ExitCode code = ExitCode::kDone;
  std::vector<backup::Backup> backups;
  std::string objects;
  for (const backup::ManifestId& id : folder.backups()) {
    auto manifest = folder.ReadManifest(id);
    if (!manifest.ok()) {
      code = std::max(code, session.Fail(FaultFailure({manifest.status()})));
      continue;
    }
    backups.push_back({id, *std::move(manifest)});
    objects += BackupJson(backups.back());
  }
  if (backups.empty()) return code;
  if (!folder.checkpoints().empty())
    session.Note("a further backup is under way or was interrupted");
  Table table = BackupTable(backups);
  table.Fit(session.columns(), std::to_array<std::string_view>({"TOOK", "WRITTEN"}));
  return std::max(
      code, session.Print(session.json() ? objects : table.Render(session.settings().out_colour)));
}

backup::Progress ShownBy(const Session& session, BulkProgress& shown) {
  return [&session, &shown](uint64_t keys, uint64_t done, uint64_t total) {
    shown.Show(keys, done, total);
    return CheckTimeLeft(session);
  };
}

StatusOr<backup::Verified> VerifyStream(Session& session, const backup::Progress& progress) {
  uint64_t keys = 0;
  const auto count = [&](const backup::Position& at, const std::vector<backup::Record>& records) {
    keys += records.size();
    return progress(keys, at.partition, at.partition_count);
  };
  backup::StreamReader stream = StreamOfInput(session);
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

ExitCode VerifyBackup(Session& session, const CommandLine& line) {
  if (const auto failure = CheckBackupInput(session, line)) return session.Fail(*failure);
  const auto verified = VerifyInput(session, line);
  if (!verified.ok()) return session.Fail(FaultFailure({verified.status()}));
  if (verified->faults.empty())
    return PrintSummary(session, RenderVerified(*verified, session.json()));
  ExitCode code = ExitCode::kError;
  for (const auto& [path, fault] : verified->faults) {
    Failure failure = fault.backups.empty() ? BackupFailure(fault.status) : FaultFailure(fault);
    if (fault.backups.empty()) failure.message += "; no intact backup needs it";
    failure.metadata["file"] = path;
    code = std::max(code, session.Fail(failure));
  }
  return code;
}

std::variant<backup::Retention, Failure> RetentionOf(const CommandLine& line) {
  if (!line.Has("keep") && !line.Has("keep-within")) {
    return UsageFailure(
        "backup prune: say which backups stay, as in --keep 7 or --keep-within 30d");
  }
  const auto count = PositiveNumberOf(line, "keep", 1);
  if (const auto* failure = std::get_if<Failure>(&count)) return *failure;
  backup::Retention keep{.count = std::get<uint64_t>(count), .now = WallClockNow()};
  if (const std::string* text = line.Value("keep-within")) {
    const auto within = ParseTtl(*text);
    if (!within.ok()) return UsageFailure("--keep-within: " + Message(within.status()));
    keep.within = *within;
  }
  return keep;
}

ExitCode PruneBackups(Session& session, const CommandLine& line) {
  const auto keep = RetentionOf(line);
  if (const auto* failure = std::get_if<Failure>(&keep)) return session.Fail(*failure);
  backup::Folder folder(line.arguments[1]);
  const Status opened = folder.Open(FolderAccess::kPrune);
  if (!opened.ok()) return session.Fail(BackupFailure(opened));
  const LastWords words(InterruptedText(session, "the backups that stay are unharmed"));
  BulkProgress shown(session, "pruning");
  const auto pruned =
      backup::Prune(folder, std::get<backup::Retention>(keep), ShownBy(session, shown));
  shown.Erase();
  if (!pruned.ok()) return session.Fail(BackupFailure(pruned.status()));
  return PrintSummary(session, RenderPruned(*pruned, session.json()));
}

// Returns the name of the backup.
StatusOr<std::string> SetPin(const CommandLine& line, bool pinned) {
  backup::Folder folder(line.arguments[1]);
  KVD_RETURN_IF_ERROR(folder.Open(FolderAccess::kPrune));
  const auto name = line.Has("backup") ? std::optional(*line.Value("backup")) : std::nullopt;
  KVD_ASSIGN_OR_RETURN(const backup::Backup chosen, backup::ChooseBackup(folder, name));
  if (!chosen.id.is_renamed()) {
    KVD_RETURN_IF_ERROR(folder.SetPinned(chosen.id, pinned));
  } else if (!pinned) {
    return MakeStatus(
        StatusCode::kInvalidArgument,
        folder.PathOf(chosen.id) + " is kept for its name; delete that file, and prune");
  }
  return chosen.id.name;
}

ExitCode PinOrUnpin(Session& session, const CommandLine& line) {
  const bool pinned = line.arguments[0] == "pin";
  if (!pinned && !line.Has("backup")) {
    return session.Fail(UsageFailure("backup unpin: name the backup with --backup NAME"));
  }
  const auto name = SetPin(line, pinned);
  if (!name.ok()) return session.Fail(BackupFailure(name.status()));
  return PrintSummary(session, RenderPin(*name, pinned, session.json()));
}

struct BackupAction {
  std::string_view name;
  ExitCode (*run)(Session&, const CommandLine&);
  bool takes_pipe = false;
  std::array<std::string_view, 4> options{};
};

constexpr std::array kBackupActions = std::to_array<BackupAction>({
    {"create", CreateBackup, true, {"prefix", "key-encoding", "rate", "metrics-file"}},
    {"list", ListBackups},
    {"verify", VerifyBackup, true, {"backup"}},
    {"prune", PruneBackups, false, {"keep", "keep-within"}},
    {"pin", PinOrUnpin, false, {"backup"}},
    {"unpin", PinOrUnpin, false, {"backup"}},
});

std::optional<Failure> CheckBackupUsage(const BackupAction& action, const CommandLine& line) {
  for (const OptionSpec& option : line.command->options) {
    if (!line.Has(option.name) || std::ranges::count(action.options, option.name) > 0) continue;
    return UsageFailure(
        fmt::format("backup {} takes no --{}; see kvctl help backup", action.name, option.name));
  }
  const std::string& place = line.arguments[1];
  if (!place.empty() && (place != "-" || action.takes_pipe) &&
      place.find("://") == std::string::npos)
    return std::nullopt;
  return UsageFailure(fmt::format("backup {}: DIR is {}; name a local folder{}", action.name,
                                  config::InQuotes(place),
                                  action.takes_pipe ? ", or - for a pipe" : ""));
}

}  // namespace

ExitCode RunBackup(Session& session, const CommandLine& line) {
  const std::string_view name = line.arguments[0];
  const auto* action = std::ranges::find(kBackupActions, name, &BackupAction::name);
  if (action == kBackupActions.end()) {
    return session.Fail(UsageFailure(
        fmt::format("backup: {} is not one of create, list, verify, prune, pin, unpin{}",
                    config::InQuotes(name), name == "restore" ? "; use kvctl restore" : "")));
  }
  if (const auto failure = CheckBackupUsage(*action, line)) return session.Fail(*failure);
  session.LiftDefaultTimeout();
  return action->run(session, line);
}

std::variant<std::string, Failure> BackupPrefixOf(const CommandLine& line) {
  if (!line.Has("prefix")) return std::string();
  return KeyOf(*line.Value("prefix"), line);
}

std::optional<Failure> CheckBackupInput(Session& session, const CommandLine& line) {
  if (line.arguments.back().empty()) return UsageFailure("DIR is empty; name a folder, or -");
  if (line.arguments.back() != "-") return std::nullopt;
  session.TakeInput();
  if (line.Has("backup")) return UsageFailure("--backup goes with a folder; a pipe has one backup");
  if (!session.console().in_is_terminal()) return std::nullopt;
  return UsageFailure("standard input is a terminal; redirect it, or name a folder");
}

backup::StreamReader StreamOfInput(Session& session) {
  return {"standard input", [&session] { return session.console().ReadSome(); }};
}

std::variant<ReachedCluster, Failure> ReachAllNodes(Session& session) {
  const auto timeout = [&] {
    return std::min(session.TimeLeft().value_or(kReachTimeout), kReachTimeout);
  };
  auto status = session.Cluster()->GetStatus({.timeout = timeout()});
  if (!status.ok()) return BulkFailure(session, status.error());
  if (status->epoch.value == 0 || status->partitions == 0) {
    return Failure{ExitCode::kRefused, "NODE_JOINING",
                   "the cluster is not founded yet; wait with kvctl wait --ready"};
  }
  session.Widen(*status);
  const auto ping = session.Cluster()->Ping({.timeout = timeout()});
  if (!ping.ok()) return BulkFailure(session, ping.error());
  return ReachedCluster{*std::move(status), ping->feature_level};
}

}  // namespace kvd::kvctl
