// The port for Redis clients: it accepts connections, and moves bytes between each and its Session.
// README.md explains how a command is served.
//
// All connections together may hold limits.max_inflight_bytes. Beyond that the one that holds most
// is closed, so that a client that does not read harms no other. Running commands count too, but
// closing would not free them. What they collect is limited by a MemoryPool.
//
// Many libraries send a whole pipeline before they read. A client that has stopped reading its
// replies is therefore read on, into a backlog that counts toward the same limit.
//
// When the port's thread has not run for a second, the node was paused. All connections of that
// time are then put on Probation, before any more of their commands leave the port.
//
// Owns: one thread, which does all of this, and the socket threads that read and write for it.
// Threading: its methods are for one other thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/log.h"
#include "common/status.h"
#include "config/host_port.h"
#include "server/observability/metrics.h"
#include "server/resp/port/availability.h"
#include "server/resp/port/listeners.h"
#include "server/resp/port/node_backend.h"
#include "server/resp/port/note_file.h"
#include "server/resp/port/note_folder.h"
#include "server/resp/port/polled_socket.h"
#include "server/resp/port/probation.h"
#include "server/resp/port/socket_thread.h"
#include "server/resp/session/session.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::resp {

class Port {
 public:
  struct Options {
    Settings settings;
    std::optional<security::Certificates> certificates;  // nullopt: plaintext.
    bool asks_clients = false;                           // For their certificates.
    uint64_t seed = 0;
    uint32_t threads = 1;  // One runs the sessions, and the others are socket threads.
    NoteLocation notes;

    // The limit of connections, as far as the open files of the process decide it.
    std::function<uint32_t()> connections_allowed;

    // Logs a line, unless one with the same key `same` was logged recently.
    std::function<void(const std::string& same, LogLine line)> log;
  };

  // Binds `at`. Fails with UNAVAILABLE if that is not possible. See NodeBackend for how long the
  // port must live.
  [[nodiscard]] static StatusOr<std::unique_ptr<Port>> Open(Listeners::Addresses at,
                                                            Options options,
                                                            gateway::Gateway& gateway,
                                                            runtime::Runtime& runtime);
  ~Port();

  // REQUIRES: the runtime runs.
  void Start();

  // Takes no more connections and requests. Each connection is closed when those that it has sent
  // are answered, or after `grace`.
  void Drain(Duration grace);

  // Drains, and waits for the end of that. Stopping twice is a no-op.
  void Stop(Duration grace);

  // These are thread-safe. New certificates are for new connections.
  void SetSettings(Settings settings);
  void Renew(const security::Certificates& certificates);
  void AddTo(observability::MetricsPage& page) const;

  // These two show whether the port's thread hangs. It makes a turn at least four times a second.
  // Both are thread-safe.
  [[nodiscard]] Duration SinceLastTurn() const;
  void InNextTurn(absl::AnyInvocable<void()> work) { backend_.Post(std::move(work)); }

  // Call it before the node uses `topology`, so that the port knows the cluster as soon as the node
  // serves. The first call also settles the pops of an earlier process. Thread-safe.
  void OnTopology(const topology::Topology& topology);

  // With the actual port, if port 0 was asked for.
  [[nodiscard]] const config::HostPort& address() const { return listeners_.address(); }

 private:
  struct Connection {
    Connection(int fd, const security::TlsServer* tls, int epoll, uint64_t id)
        : socket(fd, tls, epoll, id) {}

    [[nodiscard]] bool wants_input() const;
    void FeedFromBacklog();
    [[nodiscard]] Socket::Moved WriteUnsent();

    PolledSocket socket;
    config::HostPort from;
    bool is_sentinel_only = false;
    std::deque<std::string> backlog;  // Input that the session has had no room for.
    size_t backlog_bytes = 0;
    Probation probation;
    uint32_t stalled_ticks =
        0;  // For so long the session has had too much to send, and sent nothing.
    std::shared_ptr<Session> session = nullptr;  // nullptr during the handshake of TLS.
    Instant welcome_at;        // When it was accepted, or last seen authenticated.
    size_t bytes = 0;          // Its part of `bytes_`.
    bool is_due = false;       // It is in `due_`.
    bool has_hung_up = false;  // The client sends no more, but input may be unread.
    bool is_reported = false;  // As one that wants a database that does not exist.
  };

  Port(Listeners::Addresses at, Options options, gateway::Gateway& gateway,
       runtime::Runtime& runtime);

  void Run();
  void Watch(int fd, uint32_t events, uint64_t id) const;
  void OnEvent(uint64_t id, uint32_t events);
  bool Accept(Listeners::Listener listener);
  void NoticePause();
  void OnPause(Duration pause);
  void CheckProbation(uint64_t id, Connection& connection);
  void Read(uint64_t id, Connection& connection);
  void OpenSession(uint64_t id, Connection& connection);
  void MarkDue(uint64_t id);
  void Serve(uint64_t id);
  [[nodiscard]] std::optional<uint32_t> ServeSession(uint64_t id, Connection& connection);
  void ReportWrongDatabase(Connection& connection);
  void KeepBudget(Connection& changed);
  [[nodiscard]] std::optional<std::string> WhyNotOneMore();
  [[nodiscard]] uint32_t max_connections();
  [[nodiscard]] PortFigures Measure();
  void Tick();
  void UpdateMetrics();
  void CheckConnections();
  void Close(uint64_t id, std::string_view why_dropped = "");
  [[nodiscard]] Status Listen();

  // In port_cluster.cc.
  void OnView(const node::ClusterView& view);
  void ElectMaster(const node::ClusterView& view);
  void PostSentinelReport();
  void ListenAgain();
  void SendClientsAway();

  const Options options_;
  runtime::Runtime& runtime_;
  gateway::ClientCertificates& client_certificates_;
  Availability availability_;
  Listeners listeners_;  // Closed while clients are sent away.
  bool has_warned_of_address_ = false;
  const int epoll_;
  NodeBackend backend_;
  // Null until the cluster is known.
  std::unique_ptr<NoteFile> note_file_;
  Commons commons_{backend_};
  std::optional<security::TlsServer> tls_;
  std::vector<std::unique_ptr<SocketThread>> socket_threads_;
  absl::flat_hash_map<uint64_t, std::unique_ptr<Connection>> connections_;
  uint64_t last_id_;
  std::vector<uint64_t> due_;  // The connections that have something to do.
  std::vector<char> buffer_;
  uint64_t bytes_ = 0;  // Of all sessions, without their running tasks.
  std::optional<Instant> stop_at_;
  // When the port's thread last ran, as the time since the machine has booted.
  std::atomic<Duration> awake_at_;
  PortFigures figures_;
  std::thread thread_;

  observability::Gauge open_connections_;
  observability::Gauge held_bytes_;
  observability::Gauge blocked_;
  observability::Gauge topics_;
  observability::Gauge undone_scripts_;
  observability::Gauge slow_passes_;
  observability::Gauge put_back_;
  observability::Gauge unsettled_;
  observability::Gauge conflicts_;
  observability::Gauge unchecked_for_size_;
  observability::Gauge unchecked_for_conflicts_;
  observability::Counter dropped_;
  observability::Counter wrong_databases_;
};

}  // namespace kvd::resp
