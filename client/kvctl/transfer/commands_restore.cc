// restore: puts the keys of a backup through a pipeline. A folder is read twice, first to check it
// and the cluster. A pipe is read once, and each piece is checked before its keys are written.

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/order.h"
#include "client/backup/read.h"
#include "client/backup/restore_plan.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "client/kvctl/transfer/commands.h"
#include "client/kvctl/transfer/render_backup.h"
#include "client/kvctl/transfer/restore_writer.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kVersionWarning =
    "cluster.first_index is not above the backup's versions, so an old version may match by "
    "accident; restart clients that hold versions or locks, or see restore --plan";

// Names a cluster for messages, with the start of its id, because two clusters may share a name.
std::string ClusterName(std::string_view name, const Uuid& id) {
  return fmt::format("{} ({})", Visible(name), id.ToString().substr(0, 8));
}

class Restoration {
 public:
  Restoration(Session& session, const CommandLine& line, std::string prefix)
      : session_(session), line_(line), prefix_(std::move(prefix)) {}

  Result<> Run() {
    if (const Status opened = Open(); !opened.ok()) return FaultFailure({opened});
    KVD_RETURN_IF_ERROR(session_.Connect());
    const Result<> reached = AskTarget();
    if (line_.Has("plan")) return ShowPlan(reached.ok());
    KVD_RETURN_IF_ERROR(reached);
    KVD_RETURN_IF_ERROR(CheckEmptyPrefix());
    if (folder_) {
      KVD_RETURN_IF_ERROR(CheckOrigin(backup_.manifest.series, backup_.manifest.cluster));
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

  Result<> AskTarget() {
    KVD_ASSIGN_OR_RETURN(ReachedCluster cluster, ReachAllNodes(session_));
    target_ = std::move(cluster.status);
    feature_level_ = cluster.feature_level;
    clock_ = ClusterClock(target_);
    return Ok();
  }

  Result<> CheckEmptyPrefix() {
    const bool overwrites_all = line_.Has("overwrite") && line_.Has("prefix") && prefix_.empty();
    if (!overwrites_all && !line_.Has("confirm")) return Ok();
    std::string danger = "an empty prefix overwrites all keys";
    const backup::Manifest& manifest = backup_.manifest;
    if (folder_ && target_.cluster_id != manifest.series.cluster_id) {
      danger += ", and the " + Origins(manifest.series, manifest.cluster);
    }
    return ConfirmCluster(session_, line_, danger);
  }

  [[nodiscard]] std::string Origins(const backup::Series& series, std::string_view cluster) const {
    return fmt::format("backup is of cluster {}, and would overwrite keys of cluster {}",
                       ClusterName(cluster, series.cluster_id),
                       ClusterName(target_.cluster, target_.cluster_id.value_or(Uuid{})));
  }

  // Asks for confirmation before --overwrite replaces keys with a backup of another cluster. The
  // user may have chosen the wrong backup folder or the wrong target cluster.
  Result<> CheckOrigin(const backup::Series& series, std::string_view cluster) {
    if (!line_.Has("overwrite") || target_.cluster_id == series.cluster_id) return Ok();
    if (line_.Has("confirm") || session_.settings().yes) return Ok();
    if (!MayHaveKeys(prefix_.size() > series.prefix.size() ? prefix_ : series.prefix)) return Ok();
    const std::string facts = Origins(series, cluster);
    if (!session_.settings().may_ask || !folder_) {
      return UsageFailure(fmt::format("restore: the {}; add --yes to go on", facts));
    }
    if (!session_.Confirm(fmt::format("The {}. Go on?", facts))) {
      return Failure{.reason = "DECLINED", .message = "nothing was restored"};
    }
    session_.StartClock();
    return Ok();
  }

  bool MayHaveKeys(const std::string& prefix) {
    const auto page = session_.cluster().Scan(
        {.prefix = prefix},
        {.timeout = BulkTimeout(session_), .want = client::Want::kKeys, .limit = 1});
    return !page.ok() || !page->entries.empty() || !page->next.empty();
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
      plan.Add(records, prefix_, clock_.Now());
      progress.Show(plan.keys, at.partition, at.partition_count, plan.bytes);
      return CheckTimeLeft(session_);
    };
    KVD_RETURN_IF_ERROR(Read(add));
    return plan;
  }

  Result<> ShowPlan(bool is_reached) {
    const auto plan = MakePlan();
    if (!plan.ok()) return FaultFailure({plan.status()});
    if (!prefix_.empty()) NoteWhatIsAbsent(*plan);
    const auto misfit = is_reached ? FindMisfit(*plan, target_, feature_level_) : std::nullopt;
    std::string verdict =
        fmt::format("cluster {} {} take it", target_.cluster, misfit ? "cannot" : "can");
    if (!misfit && IsTight(*plan, target_))
      verdict += ", if the data compresses or is partly there";
    if (!misfit && target_.max_value_bytes == 0)
      verdict += "; its release does not tell its limits on keys and values";
    if (!is_reached) verdict = "not checked, because no founded cluster told its status";
    const ExitCode printed = session_.Report(session_.Print(RenderRestorePlan(
        {backup_, *plan, FirstIndexFor(backup_.manifest, WallClockNow()), is_reached, verdict},
        session_.json())));
    return misfit ? MisfitFailure(*misfit) : ExitWith(printed);
  }

  void WarnOf(const backup::RestorePlan& plan, const backup::Series& series, Index index) {
    if (plan.keys == 0) return;
    // Warn if the target may assign version numbers that clients saw in the source cluster. That
    // cannot happen if both are the same cluster, because its versions only increase.
    if (target_.first_index <= index && !std::exchange(versions_may_repeat_, true) &&
        target_.cluster_id != series.cluster_id) {
      session_.Warn("VERSIONS_MAY_REPEAT", kVersionWarning);
    }
    if (IsTight(plan, target_) && !std::exchange(is_tight_, true)) {
      session_.Warn(
          "TARGET_TIGHT",
          "uncompressed, the data is larger than the cluster's free space; watch kvctl status");
    }
  }

  Result<> WriteKeys() {
    KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session_.OpenPipeline());
    const auto ring = session_.cluster().GetRing({.timeout = BulkTimeout(session_)});
    if (!ring.ok()) return FailAfter(0, BulkFailure(session_, ring.error()));
    const LastWords words(InterruptedText(session_, "run it again to restore the rest"));
    RestoreWriter writer(session_, *pipeline, ring->key_placement(), !line_.Has("overwrite"));
    BulkProgress progress(session_, "restoring");
    const Status read = Read([&](const backup::Position& at, const Records& records) {
      progress.Show(sent_.keys, at.partition, at.partition_count, sent_.bytes);
      return Send(at, records, writer);
    });
    writer.AwaitAll();
    progress.Erase();
    if (writer.failure()) {
      // Never claim that nothing was written, because other puts may have an unknown outcome.
      return WithSuffix(*writer.failure(), fmt::format(". Restored {}; run it again for the rest",
                                                       Plural(writer.written(), "key")));
    }
    if (!refusal_.ok()) return FailAfter(writer.written(), refusal_.status());
    if (!read.ok()) return FailAfter(writer.written(), FaultFailure({read}));
    // Warn only now, because a piped backup's highest log index is known only at its end.
    WarnOf(sent_, backup_.manifest.series, backup_.manifest.highest_index());
    NoteWhatIsAbsent(sent_);
    const RestoreTotals totals{backup_.id.name, writer.written(), writer.existing(), sent_.expired,
                               versions_may_repeat_};
    return PrintSummary(session_, RenderRestored(totals, session_.json()));
  }

  Status Send(const backup::Position& at, const Records& records, RestoreWriter& writer) {
    const Records wanted = sent_.Add(records, prefix_, clock_.Now());
    if (!folder_) {
      if (!std::exchange(knows_origin_, true)) refusal_ = CheckOrigin(at.series, at.cluster);
      if (const auto misfit = FindMisfit(sent_, target_, feature_level_))
        refusal_ = MisfitFailure(*misfit);
      if (!refusal_.ok()) return MakeStatus(StatusCode::kCancelled, refusal_.status().message);
      WarnOf(sent_, at.series, at.index);
    }
    for (const backup::Record& record : wanted) {
      writer.Put(record);
      if (writer.failure()) return MakeStatus(StatusCode::kCancelled, writer.failure()->message);
    }
    writer.Flush();  // The next records are mostly of other partitions, and a pipe may pause.
    return CheckTimeLeft(session_);
  }

  void NoteWhatIsAbsent(const backup::RestorePlan& found) {
    const std::string& covered = backup_.manifest.series.prefix;
    const bool found_none = found.keys + found.expired == 0 && !prefix_.empty();
    if (!prefix_.starts_with(covered)) {
      session_.Note("the backup has only the keys that begin with " + ShowKey(covered));
    } else if (found_none) {
      session_.Note("no key of the backup begins with " + ShowKey(prefix_));
      NoteIfPattern(session_, {.prefix = prefix_});
    }
    if (!found_none || !folder_) return;
    const auto older = backup::FindOlderBackupWith(*folder_, backup_, prefix_, clock_.Now(),
                                                   [&] { return !session_.IsOutOfTime(); });
    if (!older) return;
    session_.Warn(
        "KEYS_IN_OLDER_BACKUP",
        fmt::format(
            "only an older backup has keys that begin with {}; to restore them, add --backup {}",
            ShowKey(prefix_), *older));
  }

  static Failure FailAfter(uint64_t written, Failure failure) {
    failure.message += written == 0 ? ". Nothing was written"
                                    : ". The restore is incomplete, with " + Plural(written, "key");
    return failure;
  }

  Session& session_;
  const CommandLine& line_;
  const std::string prefix_;
  std::optional<backup::Folder> folder_;  // The backup's folder; nullopt if it is piped in.
  backup::Backup backup_{.id = {"-"}};
  client::ClusterStatus target_;
  uint32_t feature_level_ = 0;
  ClusterClock clock_;
  backup::RestorePlan sent_;
  Result<> refusal_ = Ok();    // Why a piped backup was refused.
  bool knows_origin_ = false;  // Whether a piped backup's source cluster was checked.
  bool versions_may_repeat_ = false;
  bool is_tight_ = false;
};

Result<> Restore(Session& session, const CommandLine& line) {
  KVD_RETURN_IF_ERROR(CheckBackupInput(session, line));
  KVD_ASSIGN_OR_RETURN(std::string prefix, BackupPrefixOf(line));
  session.LiftDefaultTimeout();
  return Restoration(session, line, std::move(prefix)).Run();
}

}  // namespace

CommandSpec RestoreCommand() {
  return {
      .name = "restore",
      .run = Restore,
      .usage = "DIR|- [--backup NAME] [--prefix P] [--overwrite] [--plan]",
      .text = "put the keys of a backup into any cluster",
      .more =
          "Keys that exist are kept, keys that have expired are left out, and both are\n"
          "counted. No key is deleted. After an interruption, run it again. For the moment\n"
          "that a backup shows, see kvctl help backup.\n"
          "\n"
          "--overwrite asks first if the backup is of another cluster and there are keys\n"
          "to overwrite; --yes answers. With an empty prefix it needs --confirm.\n"
          "\n"
          "Keys get new versions. Found a new cluster with the cluster.first_index that\n"
          "--plan prints, so that no old version matches by accident.\n"
          "\n"
          "Damage in DIR is rc 11, and a cluster that is too small rc 9, with nothing\n"
          "written. A pipe is checked while it is restored; --plan checks it beforehand.\n"
          "There is no time limit unless --timeout is given: rc 12 if it is over.",
      .examples = {"kvctl restore backups", "kvctl restore backups --plan",
                   "kvctl restore backups --prefix user: --overwrite",
                   "cat all.kvd | kvctl restore -"},
      .min_arguments = 1,
      .max_arguments = 1,
      .choices = "FILE",
      .options = {
          {"backup", 0, "NAME", "", "this backup instead of the latest"},
          {.name = "prefix", .value = "P", .text = "only the keys that begin with P", .once = true},
          {"overwrite", 0, "", "", "replace keys that exist"},
          {"confirm", 0, "CLUSTER", "", "its name, to overwrite if P is empty"},
          {"plan", 0, "", "", "check, and write nothing; needs no cluster"},
          kKeyEncoding}};
}

}  // namespace kvd::kvctl
