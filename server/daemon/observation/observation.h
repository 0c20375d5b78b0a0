// Serves /metrics, /livez, /servez and /readyz over HTTP, at `http_listen`. It contacts no other
// node, so it works without a majority. It also responds if the node hangs.
//
// Owns: the HTTP server and its thread. Threading: Serve() and the destructor on the main thread.
#pragma once

#include <memory>
#include <optional>

#include "common/status.h"
#include "config/host_port.h"
#include "server/daemon/observation/node_metrics.h"
#include "server/daemon/observation/node_probe.h"
#include "server/observability/http_server.h"
#include "server/observability/line_logger.h"
#include "server/resp/port/port.h"
#include "server/rpc/server.h"
#include "server/runtime/runtime.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/write_back.h"

namespace kvd::daemon {

class Observation {
 public:
  // All sources must outlive the observation. The runtime need not have started yet, but must not
  // be stopped while the observation exists.
  struct Sources {
    runtime::Runtime& runtime;
    rpc::Server& server;
    const resp::Port* resp;  // nullptr if there is none.
    const StorageMetrics& storage;
    const storage::WriteBackStore& store;
    const storage::StoreOnDisk& on_disk;
    const observability::LineLogger& logger;
  };

  // Starts the HTTP server. Fails with UNAVAILABLE if it cannot listen at `at`.
  [[nodiscard]] static StatusOr<std::unique_ptr<Observation>> Serve(const config::HostPort& at,
                                                                    const Sources& sources);

  // The listening address, with the actual port if port 0 was requested.
  [[nodiscard]] const config::HostPort& address() const { return address_; }

 private:
  explicit Observation(const Sources& sources);

  [[nodiscard]] std::optional<NodeFacts> Facts();
  [[nodiscard]] observability::HttpResponse Answer(const observability::HttpRequest& request);
  [[nodiscard]] observability::HttpResponse Metrics();

  const Sources sources_;
  NodeProbe probe_;  // Used only on the HTTP server's thread.
  config::HostPort address_;
  std::unique_ptr<observability::HttpServer> http_;
};

}  // namespace kvd::daemon
