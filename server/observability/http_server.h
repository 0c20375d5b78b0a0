// Serves the GET and HEAD requests of probes and scrapers on one thread. Slow or idle clients do
// not delay other clients, and the number of connections is bounded.
//
// It is written by hand because libmicrohttpd 0.9.75 and CivetWeb 1.15 do not drop an idle
// connection for a new one: with 64 slots and 64 idle clients, a probe waits 5 s instead of 1 ms.
// libmicrohttpd avoids that under a poll loop of our own, but then saves only about 60 of 290
// lines, sends no 400 for a malformed request line, and adds 10 shared libraries and 2.7 MB of RSS.
//
// Owns: its thread and its sockets. Threading: thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/observability/http_message.h"

namespace kvd::observability {

class HttpServer {
 public:
  // Called on the server's thread, for one request at a time. Other requests wait meanwhile.
  using Handler = std::function<HttpResponse(const HttpRequest&)>;

  struct Options {
    std::string host;   // An address, or a name, which stands for all its addresses.
    uint16_t port = 0;  // 0: any free port.
    Handler handler;

    // At this limit, a new connection replaces the oldest one that has not sent a full request,
    // or else the oldest of all.
    size_t max_connections = 64;

    // The time that a client has to send its request, and again to read the response.
    Duration timeout = std::chrono::seconds(5);
  };

  // Listens and serves. Returns UNAVAILABLE if the port is in use or the address is not local.
  [[nodiscard]] static StatusOr<std::unique_ptr<HttpServer>> Start(Options options);

  // Waits for a running handler, then closes all sockets. Requests in progress are dropped.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  [[nodiscard]] uint16_t port() const { return port_; }

 private:
  class Socket;
  struct Connection;

  explicit HttpServer(Options options);

  [[nodiscard]] Status Listen();
  [[nodiscard]] Status ListenAt(const std::string& host);
  void Run();
  void Await();
  void Accept(const Socket& listener);
  void EvictOne();
  void Go(Connection& connection) const;
  void Read(Connection& connection) const;
  void Answer(Connection& connection, std::string response) const;

  const Options options_;
  uint16_t port_ = 0;
  std::vector<Socket> listeners_;
  std::unique_ptr<Socket> stop_;       // An eventfd that the destructor signals to end `thread_`.
  bool stopping_ = false;              // Whether `stop_` was signalled. Used only by `thread_`.
  std::list<Connection> connections_;  // Oldest first. Used only by `thread_`.
  Instant accept_at_{};                // No accept() before this time. Used only by `thread_`.
  std::thread thread_;
};

}  // namespace kvd::observability
