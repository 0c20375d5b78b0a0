#include "client/kvctl/backup/restore_impact.h"

#include <fmt/format.h>

#include <string>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/ttl.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kShownIdLength = 8;  // As in NamedCluster::ToString().

}  // namespace

Result<> RestoreImpact::ConfirmEmptyPrefix() {
  const bool risks_all = request_.has_empty_prefix &&
                         (request_.is_exact || (request_.overwrites && line_.Has("prefix")));
  if (!risks_all && !line_.Has("confirm")) return Ok();
  std::string danger = request_.is_exact ? "--exact without a prefix overwrites or deletes all keys"
                                         : "an empty prefix overwrites all keys";
  if (line_.Has("db")) danger += " of the database";
  if (!source_.is_pipe() && IsOtherCluster()) {
    danger += ", and the backup is of another cluster, " + Origin().ToString();
  }
  return ConfirmCluster(session_, line_, danger);
}

Result<> RestoreImpact::CheckNamedOrigin() const {
  const std::string* named = line_.Value("from-cluster");
  if (named == nullptr || *named == Origin().name) return Ok();
  if (named->size() >= kShownIdLength && Origin().id.ToString().starts_with(*named)) return Ok();
  return UsageFailure(fmt::format(
      "restore: --from-cluster names {}, but the backup is of cluster {}; check the backup",
      Quoted(*named), Origin().ToString()));
}

// With --into, a restore changes no key that is in use.
bool RestoreImpact::IsOtherClusterUnnamed() const {
  return IsOtherCluster() && !line_.Has("from-cluster") && !line_.Has("backup") &&
         request_.scope.into.empty();
}

Impact RestoreImpact::Describe(const Findings& findings) {
  const auto& [difference, access_changes, has_other_keys] = findings;
  Impact impact{.command = "restore",
                .source = Origin(),
                .backup = source_.is_pipe()
                              ? "a pipe from " + FormatTimestamp(source_.manifest().started_at)
                              : source_.chosen().id.name,
                .target = NamedCluster::Of(target_),
                .prefix = source_.CoveredScope().prefix,
                .adds = std::nullopt,
                .surprises = source_.Surprises()};
  if (request_.overwrites) impact.overwrites = std::nullopt;
  if (difference != nullptr) {
    impact.adds = difference->missing.count;
    if (request_.overwrites) impact.overwrites = difference->different.count;
    if (request_.is_exact) impact.deletes = difference->added.count;
    if (impact.deletes > 0U) impact.example = *difference->added.named.begin();
  }
  if (access_changes > 0)
    impact.also = "gives the access policy " + Plural(access_changes, "change");
  // To fill a new cluster is what most backups of another cluster are for.
  if (IsOtherCluster() && has_other_keys && !line_.Has("from-cluster")) {
    impact.surprises.push_back(
        {"OTHER_CLUSTER",
         fmt::format("the backup is of another cluster, {}, and this is {}, which may have other "
                     "keys; check the backup and the endpoints",
                     Origin().ToString(), impact.target->ToString())});
    if (IsOtherClusterUnnamed()) {
      impact.surprises.back().how_to_override =
          "add --from-cluster " + Origin().id.ToString().substr(0, kShownIdLength);
    }
  }
  return impact;
}

Consent RestoreImpact::ConsentFor(const Impact& impact) {
  if (!impact.also.empty() && line_.Has("access")) return Consent::kRequired;
  if (line_.Has("confirm") || session_.settings().yes) return Consent::kGiven;
  const bool is_doubtful = request_.overwrites && IsOtherCluster() && MayHaveKeys(impact.prefix);
  return request_.is_exact || is_doubtful ? Consent::kRequired : Consent::kGiven;
}

bool RestoreImpact::SavesKeys() {
  return request_.overwrites && !line_.Has("no-undo") && MayHaveKeys("");
}

void RestoreImpact::BeginRecord(UndoRecorder& recorder, UnixMillis cluster_time, Impact& impact) {
  std::string command = "restore";
  if (request_.overwrites) command += request_.is_exact ? " --exact" : " --overwrite";
  const RecordedRun run{.command = fmt::format("{} of {}", command, impact.backup),
                        .cluster = *impact.target,
                        .prefix = impact.prefix,
                        .source = Origin().id};
  if (!SavesKeys()) return recorder.Forgo(run);
  if (!impact.overwrites && !MayHaveKeys(impact.prefix)) impact.overwrites = 0;
  recorder.Begin(run, cluster_time, impact);
}

NamedCluster RestoreImpact::Origin() const {
  return {source_.manifest().cluster, source_.manifest().series.cluster_id};
}

bool RestoreImpact::IsOtherCluster() const {
  return target_.cluster_id != Origin().id;
}

bool RestoreImpact::MayHaveKeys(const std::string& prefix) {
  const auto page = session_.cluster().Scan(
      {.prefix = prefix},
      {.timeout = BulkTimeout(session_), .want = client::Want::kKeys, .limit = 1, .atomic = false});
  return !page.ok() || !page->entries.empty() || !page->next.empty();
}

}  // namespace kvd::kvctl
