// Combines this node's cluster file with the access policy of the topology into what the ports
// enforce and the heartbeats report. Without mutual TLS only the file counts.
//
// Pure. Threading: values.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/log.h"
#include "server/daemon/setup/setup.h"
#include "server/node/core/messages.h"
#include "server/resp/tasks/backend.h"
#include "server/security/rules.h"
#include "server/topology/topology.h"

namespace kvd::daemon {

class EffectiveAccess {
 public:
  // Call this first.
  void SetFile(const Setup& setup);

  // Returns whether the rules have changed. Until the first call, clients have no default rights.
  bool SetCluster(const topology::Topology& topology);

  [[nodiscard]] const std::shared_ptr<const security::Rules>& rules() const { return rules_; }
  [[nodiscard]] const resp::Settings& resp_settings() const { return resp_settings_; }

  // Sets the fields of `configured` that concern access.
  void AddTo(node::Configured& configured) const;

  // A warning if the file or the cluster says something that has no effect.
  [[nodiscard]] std::optional<LogLine> DescribeIgnored() const;

 private:
  void Combine(security::FileAccess file);

  config::TlsMode mode_ = config::TlsMode::kDisabled;
  bool has_resp_port_ = false;
  topology::HeldAccess held_;
  security::ClientDefault client_default_ = security::ClientDefault::kUnknown;
  std::shared_ptr<const security::Rules> rules_;
  resp::Settings resp_settings_;
};

}  // namespace kvd::daemon
