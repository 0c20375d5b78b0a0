// Accepts connections on a port and limits their number. gRPC would accept connections until the
// process cannot open another file, not even its log. So kvd listens itself and passes connections
// to gRPC up to the limit. A connection beyond the limit is closed at once, and the client then
// tries another node.
//
// The limit is lower if the process may not open enough files (file_budget.h). One address may use
// at most 7/8 of the connections.
//
// A connection whose other side acknowledges nothing for 10 s is closed, as gRPC does with the
// connections that it accepts itself. Without that a machine that vanished would occupy its
// connections for a quarter of an hour.
//
// A connection that fails in its TLS handshake is logged and counted. One that floods gRPC
// (flood_meter.h) is closed.
//
// Owns: its listening sockets and a thread. Threading: one thread calls Open(), Start(), Close()
// and the methods that require Close(), in this order. Any thread may call the others.
#pragma once

#include <grpcpp/server_builder.h>
#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <ctime>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/flood_meter.h"
#include "server/rpc/transport/lingering_close.h"
#include "server/rpc/transport/refusals.h"

namespace kvd::rpc {

class ConnectionLimiter {
 public:
  struct Options {
    uint32_t max_connections;
    Refusals::Port port;
    std::shared_ptr<Refusals> refusals;
    FloodMeter* flood_meter = nullptr;  // nullptr: floods are not stopped.

    // Called on the limiter's thread for each new connection, with the number of open ones. Those
    // that were closed within the last second may still count.
    std::function<void(size_t open)> on_accepted = [](size_t) {};

    // Called on the limiter's thread once a second, while some address would be turned away.
    std::function<void()> on_full = [] {};
  };

  explicit ConnectionLimiter(Options options);
  ~ConnectionLimiter();
  ConnectionLimiter(const ConnectionLimiter&) = delete;
  ConnectionLimiter& operator=(const ConnectionLimiter&) = delete;

  // Listens on host:port (port 0 picks a free one) for the server that `builder` builds. Returns
  // UNAVAILABLE if no address of the host can be bound.
  [[nodiscard]] Status Open(const std::string& listen, grpc::ServerBuilder& builder,
                            const PortCredentials& credentials);

  // Starts accepting connections. REQUIRES: the server has started.
  void Start();

  // Accepts no more connections. Those that gRPC closes from now on stay open until the other side
  // closes them too, or until CloseConnections(). Repeating is a no-op.
  void Close();

  // Whether any open connection has received something within `silence`. Also drains those that
  // linger. REQUIRES: Close() was called.
  [[nodiscard]] bool HasLiveConnection(Duration silence = Duration::max());

  // Closes all remaining connections. gRPC would wait for a write in progress, which the remote
  // side can delay indefinitely. REQUIRES: Close() was called.
  void CloseConnections();

  [[nodiscard]] int port() const { return port_; }

  // Changes the connection limit. Does not close connections that are already open.
  void SetMaxConnections(uint32_t most) { max_connections_.store(most); }

 private:
  // A socket that was passed to gRPC. gRPC closes it without notice, after which `fd` may refer to
  // another file. Comparing the inode of `fd` with `inode` detects this.
  struct Connection {
    int fd = -1;
    ino_t inode = 0;
    std::string from;           // The remote address, without the port.
    uint64_t read_bytes = 0;    // By gRPC, as last measured.
    uint64_t recent_bytes = 0;  // Of these, since the FloodMeter last had no backlog.

    // Returns false if gRPC has closed it already. Only a reset wakes a client that is blocked in a
    // write.
    bool Shutdown(bool resets) const;
  };

  void Run();
  void Accept(int listener);
  void Admit(int listener, int fd, const std::string& from);
  void LogWaiting(int error);
  [[nodiscard]] uint32_t Most() const;
  [[nodiscard]] bool HasCapacity(const std::string& from);
  [[nodiscard]] bool HasCapacityNow(const std::string& from) const;
  void ReportIfFull();
  void LogRejected(const std::string& from) const;
  void ForgetClosed();
  void MeasureReads();
  void CloseFloods();

  const Refusals::Port kind_;
  const std::shared_ptr<Refusals> refusals_;  // Shared with connections that outlive `this`.
  const std::function<void(size_t)> on_accepted_;
  const std::function<void()> on_full_;
  FloodMeter* const flood_meter_;
  std::atomic<uint32_t> max_connections_;
  std::vector<int> listeners_;
  int stop_ = -1;  // An eventfd that becomes readable to stop the thread.
  int port_ = 0;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;
  Handover* handover_ = nullptr;  // Matches TLS handshakes to connections. Null without TLS.
  std::thread thread_;

  // The sockets passed to gRPC. Used only by `thread_`, and by the owner after Close().
  std::vector<Connection> connections_;
  Instant checked_at_{};          // When it last looked for closed connections.
  std::clock_t measured_at_ = 0;  // The CPU time of the process when it last looked for floods.
  std::optional<std::string> full_for_;  // The address that last met a limit, while that lasts.
  Instant reported_at_{};
  std::optional<LingeringClose> lingering_;  // From Close() until CloseConnections().
};

}  // namespace kvd::rpc
