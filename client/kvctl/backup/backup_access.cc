#include "client/kvctl/backup/backup_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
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

AccessRestore ChangeOfPolicy(const client::NodeAccess& live, config::AccessPolicy policy) {
  AccessRestore restore{.policy = std::move(policy), .if_revision = live.revision};
  for (const std::string& change : config::DescribeChanges(live.policy, restore.policy)) {
    restore.changes.push_back(Visible(change));
  }
  return restore;
}

Surprise AccessWarning(std::string message) {
  return Surprise{"ACCESS_NOT_RESTORED", std::move(message)};
}

AccessRestore AccessDoubt(std::string_view why) {
  Surprise doubt = AccessWarning(fmt::format(
      "the keys would be less protected than in the backup's cluster, because {}", why));
  doubt.how_to_override = "add --without-access";
  return {.surprise = std::move(doubt)};
}

// A backup by an older kvctl, or of older nodes, may not tell of rules in a cluster file.
AccessRestore PlanWithoutRecord(Session& session, const AccessTarget& target) {
  if (LatestAccessRevision(target.status) != kAccessRevisionAtFounding) return {};
  const auto live = FetchAccess(session);
  if (!live.ok() || !IsOpenToClients(live->policy, live->uri_prefix, target.prefix)) return {};
  return {.surprise = AccessWarning(
              "the backup has no access policy, and this cluster admits every client; if the old "
              "cluster had rules or revocations, see kvctl help access")};
}

AccessRestore PlanWithUnreadPolicy(const client::NodeAccess& live, const AccessTarget& target) {
  if (IsOpenToClients(live.policy, live.uri_prefix, target.prefix)) {
    return AccessDoubt(
        "the backup lacks that cluster's access policy, and this cluster admits every client; set "
        "the rules first, see kvctl help access");
  }
  return {.surprise = AccessWarning(
              "the backup lacks its cluster's access policy, so the rules of this cluster apply; "
              "repeat the old cluster's revocations with kvctl access revoke")};
}

AccessRestore PlanWithPolicy(const SavedPolicy& saved, const client::NodeAccess& live,
                             const std::string& caller, const AccessTarget& target) {
  config::AccessPolicy whole = RestoredPolicy(saved, live, caller);
  const bool has_own_rules = HasOwnRules(live.policy, live.uri_prefix);
  if (!has_own_rules && !target.has_keys) return ChangeOfPolicy(live, std::move(whole));
  AccessRestore restore = ChangeOfPolicy(live, WithSavedRevocations(saved, live));
  if (whole.rules == live.policy.rules) return restore;
  // An old cluster retains the default rule for all clients beside its own rules.
  const bool were_keys_open = IsOpenToClients(saved.policy, saved.uri_prefix, target.prefix);
  if (IsOpenToClients(live.policy, live.uri_prefix, target.prefix) &&
      !(has_own_rules && were_keys_open)) {
    return AccessDoubt(
        "this cluster admits every client; to replace its rules by the backup's, add --access");
  }
  restore.surprise = AccessWarning(
      "this cluster keeps its own access rules, which differ from the backup's; to replace them, "
      "add --access");
  return restore;
}

}  // namespace

std::optional<backup::AccessRecord> AccessForBackup(Session& session,
                                                    const client::ClusterStatus& cluster) {
  const uint32_t revision = LatestAccessRevision(cluster);
  if (revision == 0) return std::nullopt;
  const auto live = FetchAccess(session);
  if (live.ok() && live->revision >= revision) {
    if (!IsHeldByCluster(live->policy) && !HasOwnRules(live->policy, live->uri_prefix)) {
      return std::nullopt;
    }
    return backup::AccessRecord{.policy = config::PrintPolicy(live->policy),
                                .uri_prefix = live->uri_prefix,
                                .is_adopted = live->policy.is_adopted};
  }
  const bool is_denied = !live.ok() && HasReason(live.status(), Reason::kPermissionDenied);
  if (revision == kAccessRevisionAtFounding && is_denied &&
      !live.status().metadata.contains("file_has_rules")) {
    return std::nullopt;
  }
  if (is_denied) {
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

Result<AccessRestore> PlanAccessRestore(Session& session, const backup::Manifest& manifest,
                                        const AccessTarget& target) {
  const bool is_own_cluster = target.status.cluster_id == manifest.series.cluster_id;
  if (!manifest.access)
    return is_own_cluster ? AccessRestore() : PlanWithoutRecord(session, target);
  const uint32_t revision = LatestAccessRevision(target.status);
  if (revision == 0) {
    return AccessDoubt("its access policy has no effect here without tls.mode: mutual");
  }
  if (is_own_cluster && revision > kAccessRevisionAtFounding) return AccessRestore();
  std::optional<SavedPolicy> saved;
  if (!manifest.access->policy.empty()) {
    KVD_ASSIGN_OR_RETURN(saved, SavedPolicyOf(manifest));
  }
  // If the backup's own cluster has lost a policy that it held, it has gone back in time. A policy
  // that was not read may be that of the cluster file, which still applies.
  if (is_own_cluster && !(saved && IsHeldByCluster(saved->policy))) return AccessRestore();
  const auto live = FetchAccess(session);
  if (!live.ok() && HasReason(live.status(), Reason::kPermissionDenied)) {
    return AccessDoubt("only an admin can restore or check the access policy; run it as an admin");
  }
  if (!live.ok()) return live.status();
  if (!saved) return PlanWithUnreadPolicy(*live, target);
  return PlanWithPolicy(*saved, *live, UriOfCaller(session, live->uri_prefix), target);
}

Result<AccessRestore> PlanAccessReplacement(Session& session, const backup::Manifest& manifest) {
  KVD_ASSIGN_OR_RETURN(const SavedPolicy saved, SavedPolicyOf(manifest));
  KVD_ASSIGN_OR_RETURN(const client::NodeAccess live, FetchAccess(session));
  return ChangeOfPolicy(live, RestoredPolicy(saved, live, UriOfCaller(session, live.uri_prefix)));
}

Result<> RestoreAccess(Session& session, const AccessRestore& restore) {
  // A restore has no time limit, and would wait for ever for a node that is down.
  Settings settings = session.settings();
  settings.client = session.access();
  Session limited(std::move(settings), session.console());
  KVD_RETURN_IF_ERROR(limited.Connect());
  const LastWords words(InterruptedText(session, "access may have changed; run it again"));
  const auto committed = CommitPolicy(limited, restore.policy, restore.if_revision);
  if (!committed.ok()) {
    return WithSuffix(committed.status(),
                      ". No key was written; --without-access restores only the keys");
  }
  const uint32_t revision = *committed;
  if (const Result<> enforced = AwaitEnforced(limited, revision); !enforced.ok()) {
    return WithSuffix(enforced.status(), ". For the keys, run it again without --access");
  }
  session.Note(fmt::format("all nodes enforce revision {} of the access policy", revision));
  return Ok();
}

}  // namespace kvd::kvctl
