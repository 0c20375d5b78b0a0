// Accepts connections on a port and limits their number. gRPC would accept every connection until
// the process cannot open another file, its log included. So kvd listens itself and hands over as
// many connections as there is room for. A connection beyond the limit is closed at once, and the
// client then asks another node.
//
// The limit is lower if the process may not open enough files (file_room.h). An eighth of the
// connections is reserved: one address alone cannot use it.
//
// A connection whose other side acknowledges nothing for 10 s is closed, as gRPC does with the
// connections that it accepts itself. Without that a machine that vanished would occupy its
// connections for a quarter of an hour.
//
// A connection that fails in its TLS handshake is logged and counted.
//
// Owns: its listening sockets and a thread. Threading: Open(), Start(), Close() and what may follow
// are called by one thread, in this order; the rest by any thread.
#pragma once

#include <grpcpp/server_builder.h>
#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/refusals.h"

namespace kvd::rpc {

class ConnectionLimiter {
 public:
  struct Options {
    uint32_t max_connections;
    Refusals::Port port;  // Whose connections.
    std::shared_ptr<Refusals> refusals;
  };

  explicit ConnectionLimiter(Options options);
  ~ConnectionLimiter();
  ConnectionLimiter(const ConnectionLimiter&) = delete;
  ConnectionLimiter& operator=(const ConnectionLimiter&) = delete;

  // Listens on host:port, port 0 for a free one, for the server that `builder` makes. UNAVAILABLE
  // if that is not possible on any address of the host.
  [[nodiscard]] Status Open(const std::string& listen, grpc::ServerBuilder& builder,
                            const PortCredentials& credentials);

  // Begins to accept connections. After the server started.
  void Start();

  // Accepts no more connections. Repeating is a no-op.
  void Close();

  // Whether a connection is still open whose other side sent something within `silence`.
  // REQUIRES: Close() was called.
  [[nodiscard]] bool HasLiveConnection(Duration silence = Duration::max());

  // Closes all connections that are left. gRPC gives up one that it is writing to only when the
  // write ends, which takes as long as the other side likes. REQUIRES: Close() was called.
  void CloseConnections();

  [[nodiscard]] int port() const { return port_; }

  // Open connections stay.
  void SetMaxConnections(uint32_t most) { max_connections_.store(most); }

 private:
  // A socket that gRPC was given, and may have closed since: its number then is no socket's, or
  // another one's.
  struct Connection {
    int fd = -1;
    ino_t inode = 0;
    std::string from;  // An address, without the port.
  };

  void Run();
  void Accept(int listener);
  void Admit(int listener, int fd, const std::string& from);
  void LogWaiting(int error);
  [[nodiscard]] uint32_t Most() const;
  [[nodiscard]] bool HasRoom(const std::string& from);
  [[nodiscard]] bool HasRoomNow(const std::string& from) const;
  void LogRejected(const std::string& from) const;
  void ForgetClosed();

  const Refusals::Port kind_;
  const std::shared_ptr<Refusals> refusals_;  // Connections may outlive the limiter.
  std::atomic<uint32_t> max_connections_;
  std::vector<int> listeners_;
  int stop_ = -1;  // An event: readable when the thread is to end.
  int port_ = 0;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;
  Handover* handover_ = nullptr;  // Null without TLS.
  std::thread thread_;

  // The thread's; the owner's when it has ended.
  std::vector<Connection> connections_;
  Instant recheck_at_{};  // For closed connections.
};

}  // namespace kvd::rpc
