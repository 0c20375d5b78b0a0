#include "client/kvctl/commands_restore.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/read.h"
#include "client/backup/restore_plan.h"
#include "client/kvctl/bulk.h"
#include "client/kvctl/commands_backup.h"
#include "client/kvctl/import_writer.h"
#include "client/kvctl/interrupt.h"
#include "client/kvctl/render_backup.h"
#include "client/kvctl/render_entry.h"

namespace kvd::kvctl {
namespace {

std::string VersionWarning(bool is_own_cluster) {
  const std::string fact = "cluster.first_index is not above the backup's versions";
  if (is_own_cluster) {
    return fact +
           ", which is harmless in the backup's own cluster unless it was started from old copies "
           "of its data directories";
  }
  return fact +
         ", so an old version may match by accident; restart clients that hold versions or locks, "
         "or see restore --plan";
}

class Restoration {
 public:
  Restoration(Session& session, const CommandLine& line, std::string prefix)
      : session_(session), line_(line), prefix_(std::move(prefix)) {}

  ExitCode Run() {
    if (const Status opened = Open(); !opened.ok()) return session_.Fail(FaultFailure({opened}));
    if (session_.Cluster() == nullptr) return ExitCode::kUsage;
    const std::optional<Failure> unreached = AskTarget();
    if (line_.Has("plan")) return ShowPlan(unreached);
    if (unreached) return session_.Fail(*unreached);
    if (folder_) {
      const auto plan = MakePlan();
      if (!plan.ok()) return FailAfter(0, FaultFailure({plan.status()}));
      if (const auto misfit = FindMisfit(*plan, target_, feature_level_))
        return FailAfter(0, MisfitFailure(*misfit));
      WarnOf(*plan, backup_.manifest.series, backup_.manifest.highest_index());
    }
    return WriteKeys();
  }

 private:
  using Records = std::vector<backup::Record>;

  Status Open() {
    if (line_.arguments[0] == "-") return OkStatus();
    KVD_RETURN_IF_ERROR(folder_.emplace(line_.arguments[0]).Open(backup::Folder::Access::kRead));
    const auto name = line_.Has("backup") ? std::optional(*line_.Value("backup")) : std::nullopt;
    KVD_ASSIGN_OR_RETURN(backup_, backup::ChooseBackup(*folder_, name));
    return OkStatus();
  }

  std::optional<Failure> AskTarget() {
    auto reached = ReachAllNodes(session_);
    if (const auto* failure = std::get_if<Failure>(&reached)) return *failure;
    auto& cluster = std::get<ReachedCluster>(reached);
    target_ = std::move(cluster.status);
    feature_level_ = cluster.feature_level;
    answered_at_ = std::chrono::steady_clock::now();
    return std::nullopt;
  }

  [[nodiscard]] UnixMillis TargetTime() const {
    if (target_.clock == 0) return WallClockNow();
    return target_.clock + Milliseconds(std::chrono::steady_clock::now() - answered_at_);
  }

  Status Read(const backup::Visitor& visit) {
    if (folder_) return backup::ReadBackup(*folder_, backup_, prefix_, visit);
    KVD_ASSIGN_OR_RETURN(backup_.manifest, StreamOfInput(session_).ReadAll(visit));
    return OkStatus();
  }

  StatusOr<backup::RestorePlan> MakePlan() {
    const LastWords words(InterruptedText(session_, "nothing was written"));
    BulkProgress progress(session_, "verifying");
    backup::RestorePlan plan;
    const auto add = [&](const backup::Position& at, const Records& records) {
      plan.Add(records, prefix_, TargetTime());
      progress.Show(plan.keys, at.partition, at.partition_count, plan.bytes);
      return CheckTimeLeft(session_);
    };
    KVD_RETURN_IF_ERROR(Read(add));
    return plan;
  }

  ExitCode ShowPlan(const std::optional<Failure>& unreached) {
    const auto plan = MakePlan();
    if (!plan.ok()) return session_.Fail(FaultFailure({plan.status()}));
    const auto misfit = unreached ? std::nullopt : FindMisfit(*plan, target_, feature_level_);
    std::string verdict =
        fmt::format("cluster {} {} take it", target_.cluster, misfit ? "cannot" : "can");
    if (!misfit && IsTight(*plan, target_))
      verdict += ", if the data compresses or is partly there";
    if (!misfit && target_.max_value_bytes == 0)
      verdict += "; its release does not tell its limits on keys and values";
    if (unreached) verdict = "not checked, because no founded cluster told its status";
    const ExitCode printed = session_.Print(RenderRestorePlan(
        {backup_, *plan, FirstIndexFor(backup_.manifest, WallClockNow()), !unreached, verdict},
        session_.json()));
    return misfit ? session_.Fail(MisfitFailure(*misfit)) : printed;
  }

  void WarnOf(const backup::RestorePlan& plan, const backup::Series& series, Index index) {
    if (plan.keys == 0) return;
    if (target_.first_index <= index && !std::exchange(versions_may_repeat_, true)) {
      session_.Warn("VERSIONS_MAY_REPEAT", VersionWarning(target_.cluster_id == series.cluster_id));
    }
    if (IsTight(plan, target_) && !std::exchange(is_tight_, true)) {
      session_.Warn(
          "TARGET_TIGHT",
          "uncompressed, the data is larger than the cluster's free space; watch kvctl status");
    }
  }

  ExitCode WriteKeys() {
    client::Pipeline* pipeline = session_.Pipeline();
    if (pipeline == nullptr) return ExitCode::kUsage;
    const LastWords words(InterruptedText(session_, "run it again to restore the rest"));
    ImportWriter writer(session_, *pipeline, !line_.Has("overwrite"), ImportWriter::kNoLine);
    BulkProgress progress(session_, "restoring");
    const Status read = Read([&](const backup::Position& at, const Records& records) {
      progress.Show(sent_.keys, at.partition, at.partition_count, sent_.bytes);
      return Send(at, records, writer);
    });
    writer.AwaitAll();
    progress.Erase();
    if (writer.failure()) {
      Failure failure = *writer.failure();  // Other puts may have an unknown outcome.
      failure.message +=
          fmt::format(". Restored {}; run it again for the rest", Plural(writer.written(), "key"));
      return session_.Fail(failure);
    }
    if (misfit_) return FailAfter(writer.written(), MisfitFailure(*misfit_));
    if (!read.ok()) return FailAfter(writer.written(), FaultFailure({read}));
    // A pipe tells its highest index last.
    WarnOf(sent_, backup_.manifest.series, backup_.manifest.highest_index());
    NoteWhatIsAbsent();
    const RestoreTotals totals{backup_.id.name, writer.written(), writer.existing(), sent_.expired,
                               versions_may_repeat_};
    return PrintSummary(session_, RenderRestored(totals, session_.json()));
  }

  Status Send(const backup::Position& at, const Records& records, ImportWriter& writer) {
    const Records wanted = sent_.Add(records, prefix_, TargetTime());
    if (!folder_) {
      misfit_ = FindMisfit(sent_, target_, feature_level_);
      if (misfit_) return MakeStatus(StatusCode::kCancelled, misfit_->message);
      WarnOf(sent_, at.series, at.index);
    }
    for (const backup::Record& record : wanted) {
      ImportRecord put{.key = std::string(record.key), .value = std::string(record.value)};
      if (record.expires_at != 0) put.expiry = client::Expiry::At(record.expires_at);
      writer.Put(std::move(put), ImportWriter::kNoLine);
      if (writer.failure()) return MakeStatus(StatusCode::kCancelled, writer.failure()->message);
    }
    return CheckTimeLeft(session_);
  }

  void NoteWhatIsAbsent() {
    const std::string& covered = backup_.manifest.series.prefix;
    if (!prefix_.starts_with(covered)) {
      session_.Note("the backup has only the keys that begin with " + ShowKey(covered));
    } else if (sent_.keys + sent_.expired == 0 && !prefix_.empty()) {
      session_.Note("no key of the backup begins with " + ShowKey(prefix_));
      NoteIfPattern(session_, {.prefix = prefix_});
    }
  }

  ExitCode FailAfter(uint64_t written, Failure failure) {
    failure.message += written == 0 ? ". Nothing was written"
                                    : ". The restore is incomplete, with " + Plural(written, "key");
    return session_.Fail(failure);
  }

  Session& session_;
  const CommandLine& line_;
  const std::string prefix_;
  std::optional<backup::Folder> folder_;  // nullopt: a pipe.
  backup::Backup backup_{.id = {"-"}};
  client::ClusterStatus target_;
  uint32_t feature_level_ = 0;
  std::chrono::steady_clock::time_point answered_at_;
  backup::RestorePlan sent_;
  std::optional<backup::Misfit> misfit_;  // Of a pipe.
  bool versions_may_repeat_ = false;
  bool is_tight_ = false;
};

}  // namespace

ExitCode Restore(Session& session, const CommandLine& line) {
  if (const auto failure = CheckBackupInput(session, line)) return session.Fail(*failure);
  auto prefix = BackupPrefixOf(line);
  if (const auto* failure = std::get_if<Failure>(&prefix)) return session.Fail(*failure);
  session.LiftDefaultTimeout();
  return Restoration(session, line, std::get<std::string>(std::move(prefix))).Run();
}

}  // namespace kvd::kvctl
