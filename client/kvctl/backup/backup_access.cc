#include "client/kvctl/backup/backup_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/access/policy_restore.h"
#include "client/kvctl/access/policy_rollout.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cert/x509.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/interrupt.h"
#include "config/access_rules.h"
#include "config/parse.h"
#include "config/print.h"

namespace kvd::kvctl {
namespace {

constexpr uint32_t kAccessRevisionAtFounding = 1;

// Any client may read it. 0: the cluster has no mutual TLS.
uint32_t LatestAccessRevision(const client::ClusterStatus& cluster) {
  uint32_t revision = 0;
  for (const client::NodeStatus& node : cluster.nodes) {
    if (node.load) revision = std::max(revision, node.load->access_revision);
  }
  return revision;
}

bool IsHeldByCluster(const config::AccessPolicy& policy) {
  return policy.is_adopted || !policy.revoked.empty();
}

// Empty if it cannot be told. The node refuses a change that would lock the caller out.
std::string UriOfCaller(const Session& session, const std::string& uri_prefix) {
  const client::Tls tls = session.settings().client.tls.value_or(client::Tls{});
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(tls.cert_file, ignored)) return "";
  const auto facts = ReadCertificate(tls.cert_file);
  if (!facts.ok() || facts->uris.empty()) return "";
  for (const std::string& uri : facts->uris) {
    if (uri.starts_with(uri_prefix)) return uri;
  }
  return facts->uris.front();
}

Result<SavedPolicy> SavedPolicyOf(const backup::Manifest& manifest) {
  if (!manifest.access || manifest.access->policy.empty()) {
    return UsageFailure(fmt::format(
        "restore: the backup has no access policy{}; leave out --access, and see kvctl help access",
        manifest.access ? ", because its client could not read it" : ""));
  }
  config::ParsedPolicy parsed = config::ParsePolicy(manifest.access->policy);
  if (!parsed.policy) {
    return Failure{ExitCode::kError, "NEWER_FORMAT",
                   fmt::format("read the backup's access policy: {}; use the kvctl that wrote it",
                               parsed.diagnostics.front().message)};
  }
  parsed.policy->is_adopted = manifest.access->is_adopted;
  return SavedPolicy{*std::move(parsed.policy), manifest.access->uri_prefix};
}

std::optional<std::string> WhyAccessIsNotRestored(Session& session,
                                                  const backup::Manifest& manifest,
                                                  const client::ClusterStatus& target) {
  const uint32_t revision = LatestAccessRevision(target);
  const bool is_same_cluster = target.cluster_id == manifest.series.cluster_id;
  if (!manifest.access) {
    if (is_same_cluster || revision != kAccessRevisionAtFounding) return std::nullopt;
    return "neither the backup nor this cluster holds an access policy, so only the cluster file "
           "protects the keys; if the old cluster had rules or revocations, see kvctl access show";
  }
  const std::string lost =
      "the access rules and revocations of the backup's cluster are not in effect here";
  if (revision == 0) return lost + "; they need tls.mode: mutual";
  const bool was_changed = revision > kAccessRevisionAtFounding;
  if (was_changed && is_same_cluster) return std::nullopt;
  if (manifest.access->policy.empty()) {
    return fmt::format("{}{}; the backup lacks them, so see kvctl help access", lost,
                       was_changed ? ", unless you have set them again" : "");
  }
  if (was_changed) {
    const auto restore = PlanAccessRestore(session, manifest);
    if (!restore.ok()) return lost + ", unless an admin has restored them with --access";
    if (restore->changes.empty()) return std::nullopt;
  }
  return lost + "; to restore them, add --access";
}

}  // namespace

std::optional<backup::AccessRecord> AccessForBackup(Session& session,
                                                    const client::ClusterStatus& cluster) {
  const uint32_t revision = LatestAccessRevision(cluster);
  if (revision <= kAccessRevisionAtFounding) return std::nullopt;
  const auto live = FetchAccess(session);
  if (live.ok() && live->revision >= revision) {
    if (!IsHeldByCluster(live->policy)) return std::nullopt;
    return backup::AccessRecord{.policy = config::PrintPolicy(live->policy),
                                .uri_prefix = live->uri_prefix,
                                .is_adopted = live->policy.is_adopted};
  }
  if (!live.ok() && HasReason(live.status(), Reason::kPermissionDenied)) {
    session.Note(
        "the backup lacks the access policy, which only an admin may read; save that with kvctl "
        "access export");
  } else {
    session.Warn("ACCESS_NOT_SAVED",
                 "the backup lacks the access policy: " +
                     (live.ok() ? live->node + " has an old revision" : live.status().message));
  }
  return backup::AccessRecord{};
}

void WarnIfAccessIsNotRestored(Session& session, const backup::Manifest& manifest,
                               const client::ClusterStatus& target) {
  const auto why = WhyAccessIsNotRestored(session, manifest, target);
  if (why) session.Warn("ACCESS_NOT_RESTORED", *why);
}

Result<AccessRestore> PlanAccessRestore(Session& session, const backup::Manifest& manifest) {
  KVD_ASSIGN_OR_RETURN(const SavedPolicy saved, SavedPolicyOf(manifest));
  KVD_ASSIGN_OR_RETURN(const client::NodeAccess live, FetchAccess(session));
  AccessRestore restore{
      .policy = RestoredPolicy(saved, live, UriOfCaller(session, live.uri_prefix)),
      .if_revision = live.revision};
  for (const std::string& change : config::DescribeChanges(live.policy, restore.policy)) {
    restore.changes.push_back(Visible(change));
  }
  if (!saved.policy.is_adopted && saved.policy.rules != live.policy.rules) {
    session.Warn("ACCESS_NOT_RESTORED",
                 "the backup's cluster had other access rules in its cluster file, and --access "
                 "restores only its revocations; see kvctl access show");
  }
  return restore;
}

Result<> RestoreAccess(Session& session, const AccessRestore& restore) {
  // A restore has no time limit, and would wait for ever for a node that is down.
  Settings settings = session.settings();
  settings.client = session.access();
  Session limited(std::move(settings), session.console());
  KVD_RETURN_IF_ERROR(limited.Connect());
  const LastWords words(InterruptedText(session, "access may have changed; run it again"));
  KVD_ASSIGN_OR_RETURN(const uint32_t revision,
                       CommitPolicy(limited, restore.policy, restore.if_revision));
  if (const Result<> enforced = AwaitEnforced(limited, revision); !enforced.ok()) {
    return WithSuffix(enforced.status(), ". For the keys, run it again without --access");
  }
  session.Note(fmt::format("all nodes enforce revision {} of the access policy", revision));
  return Ok();
}

}  // namespace kvd::kvctl
