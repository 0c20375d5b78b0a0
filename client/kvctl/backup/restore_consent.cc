#include "client/kvctl/backup/restore_consent.h"

#include <fmt/format.h>

#include <string_view>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/term/escape.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

// Names a cluster for messages, with the start of its id, because two clusters may share a name.
std::string ClusterName(std::string_view name, const Uuid& id) {
  return fmt::format("{} ({})", Visible(name), id.ToString().substr(0, 8));
}

}  // namespace

Result<> RestoreConsent::ForEmptyPrefix() {
  const bool risks_all = request_.has_empty_prefix &&
                         (request_.is_exact || (request_.overwrites && line_.Has("prefix")));
  if (!risks_all && !line_.Has("confirm")) return Ok();
  std::string danger = request_.is_exact ? "--exact without a prefix overwrites or deletes all keys"
                                         : "an empty prefix overwrites all keys";
  if (line_.Has("db")) danger += " of the database";
  if (!source_.is_pipe() && IsOtherCluster()) danger += ", and the " + Origins();
  return ConfirmCluster(session_, line_, danger);
}

Result<> RestoreConsent::ForBackupOfOtherCluster() {
  if (!request_.overwrites || !IsOtherCluster()) return Ok();
  if (line_.Has("confirm") || session_.settings().yes) return Ok();
  const auto page = session_.cluster().Scan(
      {.prefix = source_.CoveredScope().prefix},
      {.timeout = BulkTimeout(session_), .want = client::Want::kKeys, .limit = 1});
  if (page.ok() && page->entries.empty() && page->next.empty()) return Ok();
  return Ask(Origins());
}

Result<> RestoreConsent::ForExact(const RestoreDifference& difference) {
  if (line_.Has("confirm")) return Ok();
  std::string facts =
      fmt::format("exact restore overwrites {} and deletes {}",
                  Plural(difference.different.count, "key"), difference.added.count);
  if (difference.added.count > 0) facts += ", such as " + ShowKey(*difference.added.named.begin());
  return Ask(facts);
}

Result<> RestoreConsent::ForAccess(const std::vector<std::string>& changes) {
  if (changes.empty()) return Ok();
  for (const std::string& change : changes) session_.Warn("ACCESS_CHANGE", "access: " + change);
  return Ask("access policy gets " + Plural(changes.size(), "change"));
}

Result<> RestoreConsent::Ask(const std::string& facts) {
  if (session_.settings().yes) return Ok();
  if (!session_.settings().may_ask || source_.is_pipe()) {
    return UsageFailure(fmt::format("restore: the {}; add --yes to go on", facts));
  }
  if (!session_.Confirm(fmt::format("The {}. Go on?", facts))) {
    return Failure{.reason = "DECLINED", .message = "nothing was restored"};
  }
  session_.StartClock();
  return Ok();
}

bool RestoreConsent::IsOtherCluster() const {
  return target_.cluster_id != source_.manifest().series.cluster_id;
}

std::string RestoreConsent::Origins() const {
  return fmt::format("backup is of cluster {}, and would overwrite keys of cluster {}",
                     ClusterName(source_.manifest().cluster, source_.manifest().series.cluster_id),
                     ClusterName(target_.cluster, target_.cluster_id.value_or(Uuid{})));
}

}  // namespace kvd::kvctl
