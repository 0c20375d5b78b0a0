// The Backend of the port: it posts operations through the gateway, and has the clocks. Operations
// and timers are collected, and carried out once per turn of the port's loop.
//
// Threading: confined to the port's thread. Answers arrive on any thread, and wake that one.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/random.h"
#include "server/gateway/gateway.h"
#include "server/resp/port/shared_page_cache.h"
#include "server/resp/port/worker.h"
#include "server/resp/scripts/sandbox.h"
#include "server/resp/tasks/backend.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"

namespace kvd::resp {

class NodeBackend final : public Backend, private gateway::Gateway::Batch {
 public:
  using Logger = std::function<void(const std::string& same, LogLine line)>;

  // REQUIRES: it is destroyed only when the gateway has answered all and the runtime is stopped.
  NodeBackend(gateway::Gateway& gateway, runtime::Runtime& runtime, Settings settings,
              uint64_t seed, Logger log);
  ~NodeBackend() override;

  // Becomes readable when Collect() has something to do.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }

  // Has `work` done on the port's thread. Thread-safe.
  void Post(absl::AnyInvocable<void()> work) ABSL_LOCKS_EXCLUDED(mu_);

  // Does the work that was posted, and queues the callbacks of answers and of timers that are due.
  void Collect() ABSL_LOCKS_EXCLUDED(mu_);

  // Calls queued callbacks for a moment, so that their replies are sent before more are made.
  void RunDue();

  // Passes the operations that were asked for to the node.
  void Flush();

  // Answers the writes among them with `refusal` instead.
  void RefuseUnsent(const Refusal& refusal);

  // When there is something to do even if nothing wakes the port.
  [[nodiscard]] Instant NextWakeAt() const;

  // Asks the node for the cluster's time and size. REQUIRES: the runtime runs.
  void LookAtCluster();
  [[nodiscard]] bool has_seen_cluster() const { return has_seen_cluster_; }

  // See Port::OnTopology().
  void OnTopology(const topology::Topology& topology);

  // Waits for offloaded work that is running, and drops the rest.
  void StopWorker() {
    for (Worker& worker : workers_) worker.Stop();
  }

  void SetSettings(Settings settings);

  std::optional<Refusal> Authorize(const gateway::Caller& caller,
                                   const security::AccessRequest& access) override {
    return gateway_.Admit(caller, access);
  }
  void Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) override;
  void After(Duration pause, absl::AnyInvocable<void()> then) override;
  node::WatchId Watch(node::WatchRequest request, Updated updated) override;
  void Acknowledge(node::WatchId id) override;
  void Unwatch(node::WatchId id) override;
  void Offload(Job job, absl::AnyInvocable<void(Sandbox&)> work,
               absl::AnyInvocable<void()> then) override;
  void Log(const std::string& same, LogLine line) override { log_(same, std::move(line)); }
  Instant Now() override { return clock_.Now(); }
  uint64_t Draw() override { return random_.Next(); }
  UnixMillis ClusterTime() override;
  Sandbox& sandbox() override { return sandbox_; }
  PageCache& page_cache() override { return page_cache_; }
  std::shared_ptr<const security::Rules> access_rules() override { return gateway_.rules(); }
  const Settings& settings() override { return settings_; }
  ClusterFacts cluster() override { return cluster_; }

 private:
  class Asked;

  void Send(uint64_t answered) override;
  [[nodiscard]] bool HasWorkLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Deliver(const node::WatchUpdate& update);

  gateway::Gateway& gateway_;
  runtime::Runtime& runtime_;
  const runtime::SteadyClock clock_;
  const int wake_fd_;
  gateway::ResponseBudget::Reader reader_;
  Settings settings_;
  Random random_;
  const Logger log_;
  Sandbox sandbox_;
  SharedPageCache page_cache_;
  ClusterFacts cluster_;
  bool has_seen_cluster_ = false;                               // LookAtCluster() has found one.
  std::optional<std::pair<Instant, UnixMillis>> cluster_time_;  // As last seen.
  std::vector<gateway::Gateway::Asking> asking_;
  std::deque<absl::AnyInvocable<void()>> due_;
  std::multimap<Instant, absl::AnyInvocable<void()>> timers_;
  std::map<node::WatchId, Updated> watches_;

  absl::Mutex mu_;
  std::vector<std::unique_ptr<Asked>> answered_ ABSL_GUARDED_BY(mu_);
  std::vector<absl::AnyInvocable<void()>> posted_ ABSL_GUARDED_BY(mu_);

  std::array<Worker, 4> workers_;  // By the flags of a Job.
};

}  // namespace kvd::resp
