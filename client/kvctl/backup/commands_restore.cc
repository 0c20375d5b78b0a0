// restore: puts the keys of a backup through a pipeline. A folder is read twice, first to check it
// and the cluster. Of a pipe only the start is read beforehand, and each piece is checked before
// its keys are written.
//
// All doubts and questions come before the first change. The access policy comes before the keys,
// so that they are never unprotected. Deletions come last, so that a failed write leaves all new
// keys.

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/backup/read.h"
#include "client/backup/restore_plan.h"
#include "client/formats/record.h"
#include "client/kvctl/access/missing_grant.h"
#include "client/kvctl/backup/backup_access.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/backup/restore_comparer.h"
#include "client/kvctl/backup/restore_impact.h"
#include "client/kvctl/backup/restore_request.h"
#include "client/kvctl/backup/restore_source.h"
#include "client/kvctl/backup/restore_target.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

class Restoration {
 public:
  Restoration(Session& session, const CommandLine& line, RestoreRequest request)
      : session_(session), line_(line), request_(std::move(request)) {}

  Result<> Run() {
    if (const Status opened = source_.Open(); !opened.ok()) return FaultFailure({opened});
    KVD_RETURN_IF_ERROR(CheckCoverage());
    KVD_RETURN_IF_ERROR(session_.Connect());
    const Result<> reached = AskTarget();
    if (line_.Has("plan")) return ShowPlan(reached);
    KVD_RETURN_IF_ERROR(reached);
    if (request_.is_dry_run) return ShowDryRun();
    KVD_RETURN_IF_ERROR(impact_.ConfirmEmptyPrefix());
    KVD_RETURN_IF_ERROR(Prepare());
    return recorder_.Conclude(ChangeKeys());
  }

 private:
  using Records = std::vector<backup::Record>;

  Result<> ChangeKeys() {
    KVD_ASSIGN_OR_RETURN(RestoreTotals totals, WriteKeys());
    if (request_.is_exact) {
      KVD_ASSIGN_OR_RETURN(totals.deleted, DeleteNewKeys(totals.restored));
    }
    KVD_RETURN_IF_ERROR(
        PrintSummary(session_, recorder_.WithName(RenderRestored(totals, session_.json()))));
    NoteIfNoClientMayUse(session_, source_.CoveredScope().prefix, request_.scope.into);
    return source_.ReportDamage();
  }

  Result<> CheckCoverage() const {
    const std::string& covered = source_.manifest().series.prefix;
    if (!request_.is_exact || request_.scope.prefix.starts_with(covered)) return Ok();
    return UsageFailure(
        fmt::format("restore: the backup has only the keys that begin with {}, so --exact would "
                    "delete others; name that --prefix, or a longer one",
                    ShowKey(covered)));
  }

  Result<> AskTarget() {
    KVD_ASSIGN_OR_RETURN(target_, ReachAllNodes(session_));
    clock_ = ClusterClock(target_);
    return Ok();
  }

  // Does all that comes before the first key is written.
  Result<> Prepare() {
    KVD_RETURN_IF_ERROR(CheckBackupAndTarget());
    if (line_.Has("access")) {
      for (const std::string& change : access_.changes)
        session_.Warn("ACCESS_CHANGE", "access: " + change);
    }
    Impact impact = DescribeImpact();
    impact_.BeginRecord(recorder_, clock_.Now(), impact);
    KVD_RETURN_IF_ERROR(AnnounceImpact(session_, impact, impact_.ConsentFor(impact)));
    if (line_.Has("access") || !access_.changes.empty()) {
      KVD_RETURN_IF_ERROR(RestoreAccess(session_, access_));
    }
    if (request_.overwrites) {
      AnnounceToAuditLog(session_, {.backup = Visible(source_.chosen().id.name),
                                    .prefix = impact.prefix,
                                    .deletes = request_.is_exact});
    }
    return Ok();
  }

  Impact DescribeImpact() {
    Impact impact = impact_.Describe({.difference = comparer_ ? &difference_ : nullptr,
                                      .access_changes = access_.changes.size(),
                                      .has_other_keys = has_other_keys_});
    impact.surprises = WithSurprisesOfTarget(std::move(impact.surprises));
    return impact;
  }

  [[nodiscard]] std::vector<Surprise> WithSurprisesOfTarget(std::vector<Surprise> surprises) const {
    if (access_.surprise) surprises.push_back(*access_.surprise);
    if (low_versions_) surprises.push_back(*low_versions_);
    return surprises;
  }

  void Warn(const Surprise& surprise) {
    session_.Warn(surprise.code, RefusalFor(surprise).message);
  }

  // Finds all that DescribeImpact() tells, and changes nothing.
  Result<> CheckBackupAndTarget() {
    if (source_.is_pipe()) KVD_RETURN_IF_ERROR(CheckStartOfPipe());
    KVD_RETURN_IF_ERROR(impact_.CheckNamedOrigin());
    // The backup's own cluster is expected to have keys.
    const bool has_keys = !impact_.IsOtherCluster() || impact_.MayHaveKeys("");
    KVD_RETURN_IF_ERROR(PlanAccess(has_keys));
    if (!source_.is_pipe()) KVD_RETURN_IF_ERROR(CheckFolder());
    has_other_keys_ = has_keys;
    if (!has_keys || !impact_.IsOtherClusterUnnamed()) return Ok();
    const LastWords words(InterruptedText(session_, "nothing was written"));
    const auto is_repeated = HasOnlyRestoredKeys(session_, clock_, source_);
    if (!is_repeated.ok()) return FailAfter(0, is_repeated.status());
    has_other_keys_ = !*is_repeated;
    return Ok();
  }

  Result<> PlanAccess(bool has_keys) {
    const backup::Manifest& manifest = source_.manifest();
    if (line_.Has("access")) {
      KVD_ASSIGN_OR_RETURN(access_, PlanAccessReplacement(session_, manifest));
    } else if (!line_.Has("without-access")) {
      const AccessTarget target{target_, source_.CoveredScope().prefix, has_keys};
      KVD_ASSIGN_OR_RETURN(access_, PlanAccessRestore(session_, manifest, target));
    }
    return Ok();
  }

  // All partitions of a cluster begin at one log index, so the first one that has keys nearly
  // always decides about the versions. Send() checks the others.
  Result<> CheckStartOfPipe() {
    const LastWords words(InterruptedText(session_, "nothing was written"));
    const Status read = source_.Peek([this](const backup::Position& at, const Records&) {
      CheckVersions(at.index);
      return false;
    });
    if (!read.ok()) return FailAfter(0, FaultFailure({read}));
    return Ok();
  }

  Result<> CheckFolder() {
    if (request_.is_exact || request_.is_dry_run || !request_.scope.into.empty() ||
        (impact_.SavesKeys() && recorder_.LacksFolder())) {
      comparer_.emplace(session_, clock_, source_.CoveredScope());
    }
    const auto plan = MakePlan();
    if (!plan.ok()) return FailAfter(0, FaultFailure({plan.status()}));
    if (const auto misfit = MisfitOf(*plan)) return FailAfter(0, MisfitFailure(*misfit));
    WarnIfTight(*plan);
    if (plan->keys > 0) CheckVersions(source_.manifest().highest_index());
    source_.NoteWhatIsAbsent(*plan, clock_.Now());
    if (request_.is_exact && plan->keys == 0) {
      return UsageFailure(
          "restore: the backup has no key to restore, so --exact would only delete; choose another "
          "backup, or use kvctl del --prefix");
    }
    return comparer_ ? CompareWithCluster() : Ok();
  }

  [[nodiscard]] std::optional<backup::Misfit> MisfitOf(const backup::RestorePlan& plan) const {
    auto misfit = FindMisfit(plan, target_);
    if (misfit && misfit->kind == backup::Misfit::Kind::kKeyTooLarge &&
        !request_.scope.into.empty()) {
      misfit->message = fmt::format(
          "with the prefix of --into a key has {}, and the cluster takes {}; name a shorter "
          "prefix{}",
          FormatBytesBeside(plan.largest_key, target_.max_key_bytes),
          FormatBytes(target_.max_key_bytes),
          plan.largest_key <= formats::kMaxKeyBytes ? ", or raise limits.max_key_bytes" : "");
    }
    return misfit;
  }

  // Keys below --into that equal the backup's are those of an interrupted run.
  Result<> CompareWithCluster() {
    const LastWords words(InterruptedText(session_, "nothing was written"));
    KVD_ASSIGN_OR_RETURN(difference_, comparer_->Compare());
    const KeySample& live = difference_.added.count > 0 ? difference_.added : difference_.different;
    if (request_.scope.into.empty() || live.count == 0) return Ok();
    return Failure{ExitCode::kNotWritten, "PREFIX_IN_USE",
                   fmt::format("restore: the prefix of --into has other keys than the backup, such "
                               "as {}; name an unused prefix. Nothing was written",
                               ShowKey(*live.named.begin()))};
  }

  Result<> ShowDryRun() {
    KVD_RETURN_IF_ERROR(CheckBackupAndTarget());
    if (const Status named = NameMissingKeys(); !named.ok()) return FaultFailure({named});
    DryRunView view{.backup_name = source_.chosen().id.name,
                    .difference = difference_,
                    .writes = difference_.missing.count,
                    .access_changes = access_.changes};
    if (request_.overwrites) view.writes += difference_.different.count;
    if (request_.overwrites && !request_.is_exact) view.writes += difference_.equal;
    if (request_.is_exact) view.deletions = difference_.added.count;
    KVD_RETURN_IF_ERROR(
        PrintDryRun(session_, DescribeImpact(), DryRunText(view), DryRunObject(view)));
    return source_.ReportDamage();
  }

  Status NameMissingKeys() {
    if (std::exchange(difference_.missing.count, uint64_t{0}) == 0) return OkStatus();
    BulkProgress progress(session_, "listing");
    return source_.Read([&](const backup::Position& at, const Records& records) {
      for (const backup::Record& record : records) {
        if (record.part || comparer_->StateOf(record.key) != backup::KeyState::kMissing) continue;
        difference_.missing.Add(record.key);
      }
      progress.Show(difference_.missing.count, at.partition, at.partition_count);
      return CheckTimeLeft(session_);
    });
  }

  StatusOr<backup::RestorePlan> MakePlan() {
    const LastWords words(InterruptedText(session_, "nothing was written"));
    BulkProgress progress(session_, "verifying");
    backup::RestorePlan plan;
    const auto add = [&](const backup::Position& at, const Records& records) {
      for (const backup::Record& record : plan.Add(records, clock_.Now())) {
        if (comparer_) comparer_->Add(record);
      }
      progress.Show(plan.keys, at.partition, at.partition_count, plan.bytes);
      return CheckTimeLeft(session_);
    };
    KVD_RETURN_IF_ERROR(source_.Read(add));
    return plan;
  }

  Result<> ShowPlan(const Result<>& reached) {
    const bool is_reached = reached.ok();
    const auto plan = MakePlan();
    if (!plan.ok()) return FaultFailure({plan.status()});
    source_.NoteWhatIsAbsent(*plan, clock_.Now());
    KVD_RETURN_IF_ERROR(impact_.CheckNamedOrigin());
    if (is_reached) KVD_RETURN_IF_ERROR(PlanAccess(impact_.MayHaveKeys("")));
    if (is_reached && plan->keys > 0) CheckVersions(source_.manifest().highest_index());
    for (const Surprise& surprise : WithSurprisesOfTarget(source_.Surprises())) Warn(surprise);
    const auto misfit = is_reached ? MisfitOf(*plan) : std::nullopt;
    std::string verdict =
        fmt::format("cluster {} {} take it", target_.cluster, misfit ? "cannot" : "can");
    if (!misfit && IsTight(*plan, target_))
      verdict += ", if the data compresses or is partly there";
    if (!is_reached) verdict = "not checked, because no founded cluster told its status";
    const ExitCode printed = session_.Report(session_.Print(
        RenderRestorePlan({source_.chosen(), *plan,
                           FirstIndexFor(source_.manifest(), WallClockNow()), is_reached, verdict},
                          session_.json())));
    if (misfit) return MisfitFailure(*misfit);
    // A plan needs no cluster, but one that is too old would refuse the restore.
    if (!is_reached && HasReason(reached.status(), Reason::kNodeTooOld)) return reached;
    return printed == ExitCode::kDone ? source_.ReportDamage() : ExitWith(printed);
  }

  // No client holds a version of a key that --into creates.
  [[nodiscard]] bool AllowsLowVersions() const {
    return line_.Has("allow-lower-versions") || !request_.scope.into.empty();
  }

  // Sets `low_versions_` if the target may give a version that the backup's cluster has given up to
  // the log index `index`. Returns whether this call has set it.
  bool CheckVersions(Index index) {
    if (low_versions_ || !impact_.IsOtherCluster() || target_.first_index > index) return false;
    if (!version_floor_) version_floor_ = VersionFloorOf(session_, target_);
    if (*version_floor_ > index) return false;
    low_versions_ = Surprise{
        "VERSIONS_MAY_REPEAT",
        "this cluster's versions begin below the backup's, so fencing tokens may fall, and an old "
        "version may match by accident; restore into a new cluster with the cluster.first_index "
        "that --plan prints, or restart all clients that hold versions or locks",
        AllowsLowVersions() ? "" : "add --allow-lower-versions"};
    return true;
  }

  void WarnIfTight(const backup::RestorePlan& plan) {
    if (plan.keys == 0) return;
    if (IsTight(plan, target_) && !std::exchange(is_tight_, true)) {
      session_.Warn(
          "TARGET_TIGHT",
          "uncompressed, the data is larger than the cluster's free space; watch kvctl status");
    }
  }

  Result<RestoreTotals> WriteKeys() {
    const LastWords words(
        InterruptedText(session_, WithWayBack("run it again to restore the rest")));
    BulkWriter writer(session_, {.keeps_others = !request_.overwrites, .recorder = &recorder_});
    BulkProgress progress(session_, "restoring");
    const auto on_records = [&](const backup::Position& at, const Records& records) {
      progress.Show(sent_.keys, at.partition, at.partition_count, sent_.bytes);
      return Send(at, records, writer);
    };
    const Status read = source_.Read(on_records);
    const Result<> answered = writer.AwaitAll();
    const uint64_t written = writer.totals().written;
    progress.Erase();
    if (!answered.ok()) {
      // Never claim that nothing was written, because other puts may have an unknown outcome.
      return FailMidway(written, answered.status(), "run it again for the rest");
    }
    if (!refusal_.ok()) return FailAfter(written, refusal_.status());
    if (!read.ok()) return FailAfter(written, FaultFailure({read}));
    // The log indexes of a pipe's empty partitions are known only now, too late for a refusal.
    if (sent_.keys > 0 && CheckVersions(source_.manifest().highest_index())) {
      session_.Warn(low_versions_->code, low_versions_->message);
    }
    if (source_.is_pipe()) source_.NoteWhatIsAbsent(sent_, clock_.Now());
    return RestoreTotals{.name = source_.chosen().id.name,
                         .restored = written,
                         .existing = writer.totals().kept,
                         .expired = sent_.expired,
                         .versions_may_repeat = low_versions_.has_value(),
                         .equal = difference_.equal};
  }

  // Carries a refusal out of the reading of the backup.
  Status StopUnless(Result<> checked) {
    refusal_ = std::move(checked);
    if (refusal_.ok()) return OkStatus();
    return MakeStatus(StatusCode::kCancelled, refusal_.status().message);
  }

  Status Send(const backup::Position& at, const Records& records, BulkWriter& writer) {
    const Records wanted = sent_.Add(records, clock_.Now());
    if (source_.is_pipe()) {
      if (const auto misfit = MisfitOf(sent_)) return StopUnless(MisfitFailure(*misfit));
      WarnIfTight(sent_);
      if (!wanted.empty() && CheckVersions(at.index)) {
        if (!AllowsLowVersions()) return StopUnless(RefusalFor(*low_versions_));
        Warn(*low_versions_);
      }
    }
    for (const backup::Record& record : wanted) {
      const auto state = comparer_ ? comparer_->StateOf(record.key) : backup::KeyState::kDifferent;
      if (state == backup::KeyState::kEqual) continue;
      formats::Record put = RecordOfKey(std::string(record.key), std::string(record.value),
                                        record.expires_at, record.parts);
      put.part = record.part;
      BulkWriter::Before absent;
      if (!request_.overwrites || state == backup::KeyState::kMissing) absent.emplace();
      KVD_RETURN_IF_ERROR(StopUnless(writer.Put(std::move(put), std::move(absent))));
    }
    // The next records are mostly of other partitions, and a pipe may pause.
    KVD_RETURN_IF_ERROR(StopUnless(writer.Flush()));
    return CheckTimeLeft(session_);
  }

  // Returns their number. The same scan shows whether the cluster now equals the backup.
  Result<uint64_t> DeleteNewKeys(uint64_t written) {
    const LastWords words(
        InterruptedText(session_, WithWayBack("run it again to delete the new keys")));
    BulkWriter deleter(session_, {.keeps_others = true, .recorder = &recorder_});
    const auto left = comparer_->Compare(&deleter);
    if (!left.ok()) {
      return FailMidway(written, left.status(), "run it again to delete the new keys");
    }
    const uint64_t changed = left->missing.count + left->different.count;
    if (changed == 0) return left->added.count;
    return Failure{ExitCode::kStillChanging, "STILL_CHANGING",
                   fmt::format("restored {} and deleted {}, but clients have changed {} meanwhile; "
                               "stop them, and run it again",
                               Plural(written, "key"), left->added.count, changed)};
  }

  [[nodiscard]] std::string WithWayBack(const std::string& advice) const {
    return recorder_.is_recording() ? advice + ", or take it back: " + recorder_.UndoCommand()
                                    : advice;
  }

  static Failure FailMidway(uint64_t written, Failure failure, std::string_view advice) {
    // A standby or an access rule would refuse the next run too.
    if (failure.exit_code == ExitCode::kNotPermitted) advice = "the restore is incomplete";
    return WithSuffix(std::move(failure),
                      fmt::format(". Restored {}; {}", Plural(written, "key"), advice));
  }

  static Failure FailAfter(uint64_t written, Failure failure) {
    failure.message += written == 0 ? ". Nothing was written"
                                    : ". The restore is incomplete, with " + Plural(written, "key");
    return failure;
  }

  Session& session_;
  const CommandLine& line_;
  const RestoreRequest request_;
  RestoreSource source_{session_, line_, request_};
  client::ClusterStatus target_;
  ClusterClock clock_;
  RestoreImpact impact_{session_, line_, request_, source_, target_};
  UndoRecorder recorder_{session_, line_, BulkKeyReader(session_)};
  std::optional<RestoreComparer> comparer_;  // Only if an option needs it.
  RestoreDifference difference_;             // Before the first write.
  AccessRestore access_;
  backup::RestorePlan sent_;
  Result<> refusal_ = Ok();             // Why the reading was stopped.
  std::optional<Index> version_floor_;  // Only if the target's first_index is too low.
  std::optional<Surprise> low_versions_;
  bool has_other_keys_ = false;  // See RestoreImpact::Findings.
  bool is_tight_ = false;
};

Result<> Restore(Session& session, const CommandLine& line) {
  KVD_RETURN_IF_ERROR(CheckBackupInput(session, line));
  KVD_ASSIGN_OR_RETURN(RestoreRequest request, RestoreRequestOf(line, WallClockNow()));
  session.LiftDefaultTimeout();
  return Restoration(session, line, std::move(request)).Run();
}

constexpr std::string_view kRestoreHelpText =
    "Writes the keys of the latest backup in DIR to the cluster. By default,\n"
    "existing keys are kept and expired keys are skipped, and kvctl reports the\n"
    "number of each. If a restore is interrupted, run it again. TIME must include a\n"
    "time zone, as in 2030-01-31T12:00:00Z. See kvctl help backup for what a backup\n"
    "contains.\n"
    "\n"
    "--overwrite replaces existing keys. It asks for confirmation if the backup is\n"
    "from another cluster and keys would be overwritten, unless you give --yes.\n"
    "--exact also deletes the keys that are not in the backup, and always asks. Stop\n"
    "the clients first, because --exact exits with code 14 if keys change meanwhile.\n"
    "Without a prefix, both options need --confirm. Both save the keys that they\n"
    "replace or delete; see kvctl help undo.\n"
    "\n"
    "The access policy is restored before the keys. A cluster that already has keys\n"
    "or rules gets only the revocations, and the cluster that the backup came from\n"
    "keeps its policy unchanged. --access replaces the rules and users of any\n"
    "cluster, after asking for confirmation.\n"
    "\n"
    "In the following cases, kvctl refuses to restore and exits with code 10. The\n"
    "error names the option that overrides the refusal.\n"
    "  - The keys would be less protected than in the cluster they came from.\n"
    "  - The backup seems to follow a mass deletion, and you did not name it.\n"
    "  - The backup is from another cluster, and this cluster has other keys.\n"
    "  - Keys would get lower versions than they had in the original cluster.\n"
    "\n"
    "Nothing is written if the backup in DIR is damaged (exit code 11), or if the\n"
    "cluster is too small (exit code 9). A backup from a pipe is checked only while\n"
    "it is restored, so check it with --plan first. There is no time limit by\n"
    "default. If you set --timeout and it expires, the exit code is 12.";

}  // namespace

CommandSpec RestoreCommand() {
  return {.name = "restore",
          .run = Restore,
          .usage = "DIR|- [--before TIME] [--prefix P] [--exact] [--dry-run]",
          .text = "restore the keys of a backup into any cluster",
          .more = kRestoreHelpText,
          .examples = {"kvctl restore backups", "kvctl restore backups --plan",
                       "kvctl restore backups --prefix user: --overwrite",
                       "kvctl restore backups --prefix user: --dry-run",
                       "cat all.kvd | kvctl restore -"},
          .min_arguments = 1,
          .max_arguments = 1,
          .choices = "FILE",
          .options = {
              {"backup", 0, "NAME", "", "restore this backup instead of the latest"},
              {.name = "before",
               .value = "TIME",
               .text = "use the last backup that ended before TIME",
               .once = true},
              {.name = "prefix",
               .value = "P",
               .text = "restore only the keys that begin with P",
               .once = true},
              {"overwrite", 0, "", "", "overwrite existing keys"},
              {"exact", 0, "", "", "also delete keys that are not in the backup"},
              {.name = "into",
               .value = "PREFIX",
               .text = "add this unused prefix to each restored key",
               .once = true},
              {"from-cluster", 0, "CLUSTER", "", "accept a backup of this cluster (name or id)"},
              {"access", 0, "", "", "replace the cluster's own access rules"},
              {"without-access", 0, "", "", "do not restore the access policy"},
              {"allow-lower-versions", 0, "", "", "restore even if key versions may repeat"},
              {"confirm", 0, "CLUSTER", "", "the cluster's name, to overwrite all keys"},
              {"dry-run", 0, "", "", "only list missing, different and new keys"},
              {"plan", 0, "", "", "only check the backup; needs no cluster"},
              {"skip-damaged", 0, "", "", "restore the intact part; exit with code 11"},
              kNoUndo,
              kUndoDir,
              kKeyEncoding}};
}

}  // namespace kvd::kvctl
