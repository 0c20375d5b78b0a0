// What sessions need of the node and the machine. The port provides it, and tests fake it.
//
// Threading: confined to the port's thread. No callback runs within the call that registers it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "common/refusal.h"
#include "config/cluster_file.h"
#include "server/gateway/authorizer.h"
#include "server/node/core/operation.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

// What an operator can change while the node runs.
struct Settings {
  config::RespSettings resp;
  config::LimitSettings limits;
  std::string uri_prefix;
};

// What the node knows of its cluster. All is 0 until it has one.
struct ClusterFacts {
  uint32_t partitions = 0;
  uint32_t replicas = 0;  // Of each partition.
  bool has_key_tags = false;
  bool has_reservations = false;
};

class Backend {
 public:
  using Answered = absl::AnyInvocable<void(node::Result)>;

  virtual ~Backend() = default;

  [[nodiscard]] virtual std::optional<Refusal> Authorize(const gateway::Caller& caller,
                                                         const security::AccessRequest& access) = 0;

  // Calls `answered` exactly once, unless the port is stopped first.
  virtual void Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) = 0;

  virtual void After(Duration pause, absl::AnyInvocable<void()> then) = 0;

  [[nodiscard]] virtual Instant Now() = 0;
  [[nodiscard]] virtual uint64_t Draw() = 0;
  [[nodiscard]] virtual Workspace::Surroundings Surroundings() = 0;
  [[nodiscard]] virtual const Settings& settings() = 0;
  [[nodiscard]] virtual ClusterFacts cluster() = 0;
};

}  // namespace kvd::resp
