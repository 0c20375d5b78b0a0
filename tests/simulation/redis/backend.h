// The Backend of the Redis port in a simulated process. Its callbacks wait while that process is
// paused, and never run once it has ended.
//
// Threading: one world, one thread. Offloaded work runs on it too, after a delay.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/resp/scripts/sandbox.h"
#include "server/resp/tasks/backend.h"
#include "tests/simulation/machine/machine.h"

namespace kvd::simulation {

// REQUIRES, for all that asks the node or sets a timer: is_alive().
class PortBackend final : public resp::Backend {
 public:
  using OnLog = std::function<void(const LogLine&)>;

  // Draws its settings. REQUIRES: a process runs on `machine`, and has a topology.
  PortBackend(const Surroundings& around, Machine& machine, OnLog on_log);

  [[nodiscard]] bool is_alive() const { return machine_.runs() && machine_.run() == run_; }
  [[nodiscard]] Process& process();

  std::optional<Refusal> Authorize(const gateway::Caller& /*caller*/,
                                   const security::AccessRequest& /*access*/) override {
    return std::nullopt;
  }
  void Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) override;
  void After(Duration pause, absl::AnyInvocable<void()> then) override;
  node::WatchId Watch(node::WatchRequest request, Updated updated) override;
  void Acknowledge(node::WatchId id) override;
  void Unwatch(node::WatchId id) override;
  void Offload(Job job, absl::AnyInvocable<void(resp::Sandbox&)> work,
               absl::AnyInvocable<void()> then) override;
  void Log(const std::string& /*same*/, LogLine line) override { on_log_(line); }
  Instant Now() override;
  uint64_t Draw() override { return around_.world.random().Next(); }
  UnixMillis ClusterTime() override;
  resp::Sandbox& sandbox() override { return sandbox_; }
  resp::PageCache& page_cache() override { return page_cache_; }
  const resp::Settings& settings() override { return settings_; }
  resp::ClusterFacts cluster() override;
  std::shared_ptr<const security::Rules> access_rules() override { return rules_; }

 private:
  const Surroundings& around_;
  Machine& machine_;
  const uint64_t run_;
  const OnLog on_log_;
  const std::shared_ptr<const security::Rules> rules_;
  const Duration request_timeout_;
  resp::Settings settings_;
  resp::Sandbox sandbox_;
  resp::Sandbox worker_sandbox_;
  resp::PageCache page_cache_;
  Instant now_;
  std::set<node::WatchId> watches_;
  std::deque<absl::AnyInvocable<void()>> due_;  // They keep their order through a pause.
};

}  // namespace kvd::simulation
