// What sessions need of the node and the machine. The port provides it, and tests fake it.
//
// Threading: confined to the port's thread. No callback runs within the call that registers it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/refusal.h"
#include "config/cluster_file.h"
#include "server/gateway/authorizer.h"
#include "server/node/core/operation.h"
#include "server/node/core/settings.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

// What an operator can change while the node runs.
struct Settings {
  config::RespSettings resp;
  config::LimitSettings limits;
  std::string uri_prefix;
  Duration slow = {};  // log.slow

  // Lets tests and the simulator send the pages of small commits ahead.
  uint64_t max_commit_bytes = partition::Mutation::kMaxBytes;

  [[nodiscard]] bool is_sentinel() const { return !resp.sentinel_name.empty(); }

  // Of a request, and of all that a MULTI has queued. The port could not hold a larger one.
  [[nodiscard]] uint64_t max_request_bytes() const {
    const uint64_t fitting = std::max(limits.max_inflight_bytes / 2, 8 * config::kMiB);
    return std::min(fitting, resp.max_command_bytes);
  }

  // resp.max_value_bytes. An operator who has bounded values keeps that bound.
  [[nodiscard]] uint64_t max_large_bytes() const {
    return resp.max_value_bytes.value_or(limits.has_max_value_bytes ? limits.max_value_bytes
                                                                    : 32 * config::kMiB);
  }
};

// What the node knows of its cluster. All is 0 until it has one.
struct ClusterFacts {
  uint32_t partitions = 0;
  uint32_t replicas = 0;  // Of each partition.
  bool has_key_tags = false;
  bool was_founded_with_databases = false;
  bool allows_parts = false;
  bool allows_notes_with_ranges = false;  // The note of a commit with pops may have range checks.

  [[nodiscard]] bool is_known() const { return partitions > 0; }
};

[[nodiscard]] ClusterFacts FactsOf(const topology::Topology& topology,
                                   std::optional<bool> large_collections);

class Backend {
 public:
  using Answered = absl::AnyInvocable<void(node::Result)>;
  using Updated = std::function<void(const node::WatchUpdate&)>;

  // What decides when offloaded work runs. It waits only for work that has the same two flags, and
  // there users take turns.
  struct Job {
    Instant deadline;
    uint64_t user = 0;
    bool writes = false;
    bool runs_scripts = false;
  };

  virtual ~Backend() = default;

  [[nodiscard]] virtual std::optional<Refusal> Authorize(const gateway::Caller& caller,
                                                         const security::AccessRequest& access) = 0;

  // Calls `answered` exactly once, unless the port is stopped first.
  virtual void Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) = 0;

  virtual void After(Duration pause, absl::AnyInvocable<void()> then) = 0;

  // Opens a watch with all rights. After an update, only one that ends the watch comes before
  // Acknowledge(). Nothing comes after Unwatch(). Both may be called from `updated`, and are no-ops
  // for a watch that has ended.
  [[nodiscard]] virtual node::WatchId Watch(node::WatchRequest request, Updated updated) = 0;
  virtual void Acknowledge(node::WatchId id) = 0;
  virtual void Unwatch(node::WatchId id) = 0;

  // Runs `work` on a worker thread, with that thread's sandbox, and afterwards `then` on this
  // one. `work` is skipped if its turn comes after the deadline.
  virtual void Offload(Job job, absl::AnyInvocable<void(Sandbox&)> work,
                       absl::AnyInvocable<void()> then) = 0;

  // Of lines with the `same` text, only a few are written.
  virtual void Log(const std::string& same, LogLine line) = 0;

  [[nodiscard]] virtual Instant Now() = 0;
  [[nodiscard]] virtual uint64_t Draw() = 0;
  [[nodiscard]] virtual UnixMillis ClusterTime() = 0;
  [[nodiscard]] virtual Sandbox& sandbox() = 0;
  [[nodiscard]] virtual PageCache& page_cache() = 0;  // Offloaded work may use it too.
  [[nodiscard]] virtual const Settings& settings() = 0;
  [[nodiscard]] virtual ClusterFacts cluster() = 0;

  // The rules by which Authorize() judges. Asking them logs and counts nothing.
  [[nodiscard]] virtual std::shared_ptr<const security::Rules> access_rules() = 0;

  [[nodiscard]] uint32_t databases() {
    const ClusterFacts facts = cluster();
    const uint32_t by_default = facts.was_founded_with_databases ? config::kMaxRespDatabases : 1;
    return facts.is_known() ? settings().resp.databases.value_or(by_default) : 1;
  }
};

}  // namespace kvd::resp
