// One running kvd. It connects the node with its data (node_data.h), the network and the operator.
// README.md explains how the process starts and stops.
//
// Threading: confined to the main thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "config/cluster_file.h"
#include "server/daemon/data/node_data.h"
#include "server/daemon/observation/observation.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/service_manager.h"
#include "server/daemon/process/watchdog.h"
#include "server/daemon/setup/certificates.h"
#include "server/daemon/setup/setup.h"
#include "server/observability/line_logger.h"
#include "server/rpc/server.h"
#include "server/runtime/own_thread.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"

namespace kvd::daemon {

class Instance {
 public:
  // Starts the node `setup` describes, its ports tried first, and tells the service manager from
  // now on how it is. `logger` and `manager` must outlive it.
  [[nodiscard]] static OrFailure<std::unique_ptr<Instance>> Start(const Setup& setup,
                                                                  observability::LineLogger& logger,
                                                                  const ServiceManager& manager);

  // Tells peers, load balancers and the service manager that this node is about to stop; it still
  // serves.
  void StartDraining();

  // Refuses new work, finishes what is underway for up to `grace`, flushes, and marks the data
  // directory as cleanly stopped.
  [[nodiscard]] Status Stop(Duration grace);

  // Whether the node is no member any more because somebody decided so: it left, was replaced, or
  // its join was aborted. REQUIRES: it was stopped.
  [[nodiscard]] bool WasSentAway() const;

  // The timeouts in force, which Reload() may change.
  [[nodiscard]] const config::TimeoutSettings& timeouts() const { return setup_.file.timeouts; }

  // Waits until the node is a member and its partitions have owners, for `limit` at most. Returns
  // what it still waits for; empty: nothing.
  [[nodiscard]] std::string AwaitService(Duration limit);

  // Writes what this node sees of the cluster to the log.
  void LogState();

  // Applies what of `setup` may change while running. Returns the keys that need a restart.
  [[nodiscard]] std::vector<std::string> Reload(const Setup& setup);

  ~Instance();

 private:
  Instance(const Setup& setup, observability::LineLogger& logger, const ServiceManager& manager)
      : setup_(setup), logger_(logger), manager_(manager), data_(setup, clock_, logger, manager) {}

  [[nodiscard]] std::optional<ExitError> Serve(NodeData::Recovered recovered,
                                               const MaybeCertificates& certificates);
  [[nodiscard]] node::Node::Options NodeOptions(NodeData::Recovered recovered,
                                                const std::string& unreached) const;
  void Secure(const MaybeCertificates& certificates);
  [[nodiscard]] std::optional<ExitError> BeObserved();
  void SayServes() const;
  void SayReady();
  void ExamineFiles() const;
  void SetAccess(const Setup& setup);

  runtime::OwnThread main_;
  Setup setup_;
  observability::LineLogger& logger_;
  const ServiceManager& manager_;
  runtime::SteadyClock clock_;

  // In order of dependence: what is below refers to what is above, and goes first.
  NodeData data_;
  std::unique_ptr<runtime::Runtime> runtime_;
  std::unique_ptr<rpc::Credentials> credentials_;
  std::unique_ptr<rpc::Server> server_;
  std::unique_ptr<CertificateWatch> certificate_watch_;  // nullptr: plaintext.
  std::unique_ptr<Observation> observation_;             // nullptr: http_listen is off.
  std::optional<Watchdog> watchdog_;                     // nullopt: there is no service manager.
};

}  // namespace kvd::daemon
