#include "server/daemon/setup/effective_access.h"

#include <utility>

#include "common/features.h"
#include "config/node_settings.h"
#include "server/daemon/process/log_lines.h"
#include "server/security/access_digest.h"
#include "server/security/policy_record.h"

namespace kvd::daemon {

void EffectiveAccess::SetFile(const Setup& setup) {
  mode_ = setup.file.tls.mode;
  has_resp_port_ = setup.node.resp_listen.has_value();
  resp_settings_ = {setup.file.resp, setup.file.limits, setup.node.uri_prefix, setup.file.log.slow};
  Combine({setup.file.auth, setup.file.resp.users, setup.node.uri_prefix});
}

bool EffectiveAccess::SetCluster(const topology::Topology& topology) {
  const auto client_default = topology.WasFoundedWith(Feature::kGrantsOnly)
                                  ? security::ClientDefault::kNothing
                                  : security::ClientDefault::kAllKeys;
  if (topology.access == held_ && client_default == client_default_) return false;
  held_ = topology.access;
  client_default_ = client_default;
  Combine(rules_->file());
  return true;
}

void EffectiveAccess::Combine(security::FileAccess file) {
  if (mode_ == config::TlsMode::kMutual) {
    const config::AccessPolicy denies_all{.is_adopted = true};
    rules_ = std::make_shared<const security::Rules>(
        std::move(file), security::DecodePolicy(held_.policy).value_or(denies_all), held_.revision,
        client_default_);
  } else {
    // Nothing can be granted without mutual TLS, so a Redis password gives all keys.
    rules_ = std::make_shared<const security::Rules>(std::move(file), config::AccessPolicy(), 0,
                                                     security::ClientDefault::kAllKeys);
  }
  resp_settings_.resp.users = rules_->policy().users;
}

void EffectiveAccess::AddTo(node::Configured& configured) const {
  configured.rules_digest = security::DigestOfRules(mode_, *rules_);
  configured.users_digest = has_resp_port_ ? security::DigestOfUsers(rules_->policy().users) : 0;
  configured.ignores_file_access = security::IgnoresFile(*rules_);
  configured.access_revision = rules_->revision();
}

std::optional<LogLine> EffectiveAccess::DescribeIgnored() const {
  if (mode_ != config::TlsMode::kMutual && !held_.policy.empty()) {
    return WarningLine(
        "the rules, users and revocations that the cluster holds have no effect here, "
        "because tls.mode is not mutual");
  }
  if (!security::IgnoresFile(*rules_)) return std::nullopt;
  return WarningLine(
      "auth.rules and resp.users of the cluster file have no effect, because the "
      "cluster holds others; delete them, and use kvctl access");
}

}  // namespace kvd::daemon
