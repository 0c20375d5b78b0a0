// One running kvd. It connects the node with its data (node_data.h), the network and the operator.
// README.md explains how the process starts and stops.
//
// Threading: confined to the main thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "config/cluster_file.h"
#include "server/daemon/data/node_data.h"
#include "server/daemon/observation/observation.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/scheduled_shutdown.h"
#include "server/daemon/process/service_manager.h"
#include "server/daemon/process/watchdog.h"
#include "server/daemon/setup/certificates.h"
#include "server/daemon/setup/effective_access.h"
#include "server/daemon/setup/setup.h"
#include "server/observability/line_logger.h"
#include "server/resp/port/port.h"
#include "server/rpc/server.h"
#include "server/runtime/own_thread.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"

namespace kvd::daemon {

class Instance {
 public:
  // Reads the cluster file as a new process would. Called on any thread.
  using ReadSetup = std::function<OrFailure<Setup>()>;

  // Checks the ports, then starts the node that `setup` describes. The instance reports its state
  // to the service manager. `logger` and `manager` must outlive the instance.
  [[nodiscard]] static OrFailure<std::unique_ptr<Instance>> Start(const Setup& setup,
                                                                  ReadSetup read_setup,
                                                                  observability::LineLogger& logger,
                                                                  const ServiceManager& manager);

  // Announces the stop to peers, load balancers and the service manager. The node keeps serving.
  void StartDraining();

  // Refuses new work, waits up to `grace` for operations in flight, flushes, and marks the data
  // directory as cleanly stopped.
  [[nodiscard]] Status Stop(Duration grace);

  // Whether an operator ended the node's membership: the node left, was replaced, or its join was
  // aborted. REQUIRES: Stop() was called.
  [[nodiscard]] bool WasSentAway() const;

  // The timeouts in effect, which Reload() may change.
  [[nodiscard]] const config::TimeoutSettings& timeouts() const { return setup_.file.timeouts; }

  // Waits up to `limit` until the node is a member and its partitions have owners. Returns what the
  // node is still waiting for, or an empty string.
  [[nodiscard]] std::string AwaitService(Duration limit);

  // Whether this process has taken part in founding its cluster.
  [[nodiscard]] bool has_founded() const { return has_founded_; }

  void LogState();

  // Applies the settings that can change at run time. Returns the changed keys that need a restart.
  [[nodiscard]] std::vector<std::string> Reload(const Setup& setup);

  // Lets the cluster know that the file could not be read again, until the next Reload().
  void NoteFailedReload() { TellConfigured(/*reload_failed=*/true); }

  // Lets the cluster know whether the machine is about to shut down. Call it a few times a second.
  void ReportScheduledShutdown() ABSL_LOCKS_EXCLUDED(configured_mu_);

  ~Instance();

 private:
  Instance(const Setup& setup, observability::LineLogger& logger, const ServiceManager& manager)
      : setup_(setup), logger_(logger), manager_(manager), data_(setup, clock_, logger, manager) {}

  [[nodiscard]] std::optional<ExitError> Serve(NodeData::Recovered recovered,
                                               const MaybeCertificates& certificates);
  [[nodiscard]] node::Node::Options NodeOptions(NodeData::Recovered recovered,
                                                const std::string& unreached) const;
  void Secure(const MaybeCertificates& certificates);
  [[nodiscard]] std::optional<ExitError> OpenRespPort(const MaybeCertificates& certificates,
                                                      resp::Settings settings);
  [[nodiscard]] std::optional<ExitError> BeObserved();
  void LogServing() const;
  void NotifyReady();
  void ExamineFiles() const;
  void SetAccess(const Setup& setup);
  [[nodiscard]] EffectiveAccess StartAccess(const std::optional<topology::Topology>& stored)
      ABSL_LOCKS_EXCLUDED(configured_mu_);
  void ReloadAccess() ABSL_LOCKS_EXCLUDED(configured_mu_);
  void OnTopology(const topology::Topology& topology) ABSL_LOCKS_EXCLUDED(configured_mu_);
  void EnforceAccess() ABSL_EXCLUSIVE_LOCKS_REQUIRED(configured_mu_);
  void TellConfigured(bool reload_failed) ABSL_LOCKS_EXCLUDED(configured_mu_);
  void CheckCertificates(const Setup& setup) ABSL_LOCKS_EXCLUDED(configured_mu_);
  void NoteValidCertificates() ABSL_LOCKS_EXCLUDED(configured_mu_);
  void PostConfigured() ABSL_EXCLUSIVE_LOCKS_REQUIRED(configured_mu_);

  runtime::OwnThread main_;
  Setup setup_;
  ReadSetup read_setup_;
  observability::LineLogger& logger_;
  const ServiceManager& manager_;
  runtime::SteadyClock clock_;
  ScheduledShutdown shutdown_;
  bool began_without_cluster_ = false;  // Set before the node runs.
  std::atomic<bool> has_founded_ = false;

  // Shared with the thread of `certificate_watch_`, and the one that runs the first shard.
  absl::Mutex configured_mu_;
  EffectiveAccess access_ ABSL_GUARDED_BY(configured_mu_);
  node::Configured configured_ ABSL_GUARDED_BY(configured_mu_);
  bool certificates_failed_ ABSL_GUARDED_BY(configured_mu_) = false;  // At the last reload.

  // Members refer only to earlier members, so they are destroyed in a safe order.
  NodeData data_;
  std::unique_ptr<runtime::Runtime> runtime_;
  std::unique_ptr<rpc::Credentials> credentials_;
  std::unique_ptr<rpc::Server> server_;
  std::unique_ptr<resp::Port> resp_;                     // nullptr: resp_listen is off.
  std::unique_ptr<CertificateWatch> certificate_watch_;  // nullptr if the node uses no TLS.
  std::unique_ptr<Observation> observation_;             // nullptr: http_listen is off.
  std::optional<Watchdog> watchdog_;                     // nullopt: there is no service manager.
};

}  // namespace kvd::daemon
