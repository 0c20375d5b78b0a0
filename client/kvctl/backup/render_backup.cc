#include "client/kvctl/backup/render_backup.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/transfer/metric_lines.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using nlohmann::ordered_json;

std::string AsJsonLine(const ordered_json& object) {
  return object.dump() + "\n";
}

std::chrono::milliseconds TimeTaken(const backup::Manifest& manifest) {
  return std::chrono::milliseconds(std::max(manifest.finished_at, manifest.started_at) -
                                   manifest.started_at);
}

ordered_json BackupObject(const backup::Backup& backup) {
  const backup::Manifest& manifest = backup.manifest;
  const std::string& prefix = manifest.series.prefix;
  return {{"name", Visible(backup.id.name)},
          {"cluster", Visible(manifest.cluster)},
          {"cluster_id", manifest.series.cluster_id.ToString()},
          {"prefix", IsUtf8(prefix) ? prefix : formats::ToBase64(prefix)},
          {"encoding", IsUtf8(prefix) ? "utf-8" : "base64"},
          {"started_at_ms", manifest.started_at},
          {"finished_at_ms", manifest.finished_at},
          {"partitions", manifest.partition_count},
          {"keys", manifest.keys()},
          {"bytes", manifest.bytes()},
          {"written_bytes", manifest.written_bytes},
          {"highest_index", manifest.highest_index()},
          {"pinned", backup.id.is_pinned},
          {"cut", manifest.is_one_moment}};
}

}  // namespace

Failure BackupFailure(const Status& status) {
  switch (status.code()) {
    case StatusCode::kDataLoss:
      return {ExitCode::kDamaged, "DATA_DAMAGED", Message(status)};
    case StatusCode::kUnimplemented:
      return {ExitCode::kError, "NEWER_FORMAT", Message(status)};
    case StatusCode::kFailedPrecondition:
      return {ExitCode::kNotFound, "NO_BACKUP", Message(status)};
    case StatusCode::kUnavailable:
      return {ExitCode::kRefused, "FOLDER_BUSY", Message(status)};
    case StatusCode::kResourceExhausted:
      return {ExitCode::kLimit, "DISK_FULL",
              Message(status) + "; free some space, and run it again"};
    case StatusCode::kInvalidArgument:
      return UsageFailure(Message(status));
    case backup::kStartOver:
      return {ExitCode::kRefused, "CUT_LOST", Message(status)};
    case StatusCode::kDeadlineExceeded:
      return NotDoneInTime();
    default:
      return LocalFailure(status);
  }
}

Failure FaultFailure(const backup::Fault& fault) {
  Failure failure = BackupFailure(fault.status);
  if (!backup::IsDamage(fault.status)) return failure;
  if (!fault.backups.empty())
    failure.message += fmt::format(", needed by {}", fmt::join(fault.backups, ", "));
  failure.message += "; get it from another copy, or use another backup";
  return failure;
}

Failure MisfitFailure(const backup::Misfit& misfit) {
  switch (misfit.kind) {
    case backup::Misfit::Kind::kKeyTooLarge:
      return {ExitCode::kLimit, "KEY_TOO_LARGE", misfit.message};
    case backup::Misfit::Kind::kValueTooLarge:
      return {ExitCode::kLimit, "VALUE_TOO_LARGE", misfit.message};
    case backup::Misfit::Kind::kNoParts:
      return {ExitCode::kError, "LARGE_COLLECTION", misfit.message};
    case backup::Misfit::Kind::kTooSmall:
      break;
  }
  return {ExitCode::kLimit, "TARGET_TOO_SMALL", misfit.message};
}

std::string BackupJson(const backup::Backup& backup) {
  return AsJsonLine(BackupObject(backup));
}

Table BackupTable(const std::vector<backup::Backup>& backups) {
  Table table;
  table.AddColumns({"NAME", "CLUSTER", "ID", "PREFIX"});
  table.AddColumns({"KEYS", "SIZE", "WRITTEN", "TOOK"}, Table::Align::kRight);
  table.AddColumns({"ENDED"});
  for (const auto& [id, manifest] : backups) {
    table.AddRow({{Visible(id.name) + (id.is_pinned ? " (pinned)" : "")},
                  {Visible(manifest.cluster)},
                  {manifest.series.cluster_id.ToString().substr(0, 8)},
                  {Visible(manifest.series.prefix)},
                  {FormatCount(manifest.keys())},
                  {FormatBytes(manifest.bytes())},
                  {FormatBytes(manifest.written_bytes)},
                  {FormatAge(TimeTaken(manifest))},
                  {FormatTimestamp(manifest.finished_at)}});
  }
  return table;
}

std::string BackupMetrics(const backup::Manifest& manifest) {
  return GaugeLines("kvd_backup_last_success_timestamp_seconds",
                    "When the last successful backup began.", manifest.started_at / 1000) +
         GaugeLines("kvd_backup_duration_seconds", "How long it took.",
                    std::chrono::duration<double>(TimeTaken(manifest)).count()) +
         GaugeLines("kvd_backup_keys", "The keys that it has.", manifest.keys()) +
         GaugeLines("kvd_backup_written_bytes", "The compressed bytes that it added.",
                    manifest.written_bytes);
}

std::string RenderCreated(const backup::Created& created, bool json) {
  if (json) {
    ordered_json object = BackupObject(created.backup);
    object["resumed_partitions"] = created.resumed_partitions;
    object["reread_partitions"] = created.reread_partitions;
    object["skipped_partitions"] = created.skipped_partitions;
    return AsJsonLine(object);
  }
  const auto& [id, manifest] = created.backup;
  std::string text =
      fmt::format("backed up {} ({}){}, wrote {} in {}", Plural(manifest.keys(), "key"),
                  FormatBytes(manifest.bytes()), id.name == "-" ? "" : " as " + id.name,
                  FormatBytes(manifest.written_bytes), FormatAge(TimeTaken(manifest)));
  if (manifest.is_one_moment) text += ", of one moment";
  if (created.skipped_partitions > 0)
    text += ", skipped " + Plural(created.skipped_partitions, "unchanged partition");
  if (created.resumed_partitions > 0)
    text += ", resumed " + Plural(created.resumed_partitions, "partition");
  return text + "\n";
}

std::string RenderVerified(const backup::Verified& verified, bool json) {
  if (json) {
    return AsJsonLine({{"backups", verified.backups},
                       {"keys", verified.keys},
                       {"files", verified.files},
                       {"bytes", verified.bytes}});
  }
  return fmt::format("no damage in {}: {}, {}, {}\n", Plural(verified.backups, "backup"),
                     Plural(verified.keys, "key"), Plural(verified.files, "file"),
                     FormatBytes(verified.bytes));
}

std::string RenderPruned(const backup::Pruned& pruned, bool json) {
  if (json) {
    return AsJsonLine({{"kept", pruned.kept},
                       {"removed", pruned.removed},
                       {"rewritten_pieces", pruned.rewritten_pieces},
                       {"freed_bytes", pruned.freed_bytes},
                       {"pinned", pruned.pinned}});
  }
  return fmt::format("kept {}{}, removed {}, freed {}\n", Plural(pruned.kept, "backup"),
                     pruned.pinned == 0 ? "" : fmt::format(" ({} pinned)", pruned.pinned),
                     pruned.removed, FormatBytes(pruned.freed_bytes));
}

std::string RenderPin(const std::string& name, bool pinned, bool json) {
  if (json) return AsJsonLine({{"name", Visible(name)}, {"pinned", pinned}});
  return fmt::format("{} {}\n", pinned ? "pinned" : "unpinned", Visible(name));
}

std::string RenderRestorePlan(const RestorePlanView& view, bool json) {
  const auto& [id, manifest] = view.source;
  if (json) {
    return AsJsonLine({{"name", Visible(id.name)},
                       {"keys", view.plan.keys},
                       {"expired", view.plan.expired},
                       {"bytes", view.plan.bytes},
                       {"first_index", view.first_index},
                       {"target_checked", view.target_checked}});
  }
  const std::string& prefix = manifest.series.prefix;
  return fmt::format(
      "backup: {} of cluster {}{}, begun {}\n"
      "to restore: {} ({}){}\n"
      "target: {}\n"
      "{}, within {} after the beginning.\n"
      "If the restore refuses a new cluster for its versions, found that with\n"
      "cluster.first_index: {}\n",
      Visible(id.name), Visible(manifest.cluster),
      prefix.empty() ? "" : ", prefix " + ShowKey(prefix), FormatTimestamp(manifest.started_at),
      Plural(view.plan.keys, "key"), FormatBytes(view.plan.bytes),
      view.plan.expired == 0 ? "" : fmt::format(", without {} expired", view.plan.expired),
      Visible(view.target),
      manifest.is_one_moment ? "All partitions are exact at one moment"
                             : "Each partition is exact at its own moment",
      FormatAge(TimeTaken(manifest)), view.first_index);
}

std::string RenderRestored(const RestoreTotals& totals, bool json) {
  if (json) {
    return AsJsonLine({{"name", Visible(totals.name)},
                       {"restored", totals.restored},
                       {"existing", totals.existing},
                       {"expired", totals.expired},
                       {"versions_may_repeat", totals.versions_may_repeat},
                       {"equal", totals.equal},
                       {"deleted", totals.deleted}});
  }
  std::string text = "restored " + Plural(totals.restored, "key");
  if (totals.name != "-") text += " from " + Visible(totals.name);
  if (totals.deleted > 0) text += fmt::format(", deleted {} new", totals.deleted);
  if (totals.equal > 0) text += fmt::format(", kept {} equal", totals.equal);
  if (totals.expired > 0) text += fmt::format(", left out {} expired", totals.expired);
  if (totals.existing > 0)
    text += fmt::format(", kept {} existing (--overwrite replaces them)", totals.existing);
  return text + "\n";
}

}  // namespace kvd::kvctl
