#include "server/observability/http_server.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>
#include <variant>

#include "common/machine/listen.h"

namespace kvd::observability {
namespace {

constexpr int kBacklog = 64;

// How long to stop accepting after the process has run out of descriptors or memory.
constexpr Duration kAcceptPause = std::chrono::milliseconds(100);

// How long to wait for the client to close. If the server closed first, the response could be lost.
constexpr Duration kDrainTimeout = std::chrono::seconds(1);

Instant Now() {
  return Instant(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

// Returns a timeout for poll(), rounded up so that poll() does not return just before `when`.
int MillisecondsUntil(Instant when, Instant now) {
  if (when == Instant::max()) return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(when - now).count();
  return static_cast<int>(std::clamp<int64_t>(left, 0, 60'000));
}

}  // namespace

class HttpServer::Socket {
 public:
  explicit Socket(int fd) : fd_(fd) {}
  ~Socket() {
    if (fd_ >= 0) close(fd_);
  }
  Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Socket& operator=(Socket&&) = delete;

  [[nodiscard]] int get() const { return fd_; }
  [[nodiscard]] bool ok() const { return fd_ >= 0; }

 private:
  int fd_;
};

struct HttpServer::Connection {
  enum class Stage : uint8_t { kReading, kWriting, kDraining, kOver };

  Socket socket;
  Instant deadline;
  Stage stage = Stage::kReading;
  bool ready = false;  // The last poll() reported an event on the socket.
  std::string in = {};
  std::string out = {};
  size_t sent = 0;
};

StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(Options options) {
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(options)));
  KVD_RETURN_IF_ERROR(server->Listen());
  server->thread_ = std::thread([raw = server.get()] { raw->Run(); });
  return server;
}

HttpServer::HttpServer(Options options)
    : options_(std::move(options)),
      port_(options_.port),
      stop_(std::make_unique<Socket>(eventfd(0, EFD_CLOEXEC))) {}

HttpServer::~HttpServer() {
  if (!thread_.joinable()) return;
  (void)eventfd_write(stop_->get(), 1);
  thread_.join();
}

namespace {

// Returns 0 or errno. SO_REUSEPORT is not set, so that binding fails if the port is in use. A
// socket that is bound to [::] also accepts IPv4 connections.
int BindAndListen(int fd, const addrinfo& at) {
  const int on = 1;
  const int off = 0;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (at.ai_family == AF_INET6) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  const bool ok = bind(fd, at.ai_addr, at.ai_addrlen) == 0 && listen(fd, kBacklog) == 0;
  return ok ? 0 : errno;
}

// Lets all addresses of a host name share the port that the kernel chose for the first address.
void SetPort(addrinfo& at, uint16_t port) {
  reinterpret_cast<sockaddr_in6*>(at.ai_addr)->sin6_port = htons(port);
}

}  // namespace

// 0.0.0.0 means all IPv4 and IPv6 addresses, as it does for the other ports of a node.
Status HttpServer::Listen() {
  if (options_.host == "0.0.0.0" && ListenAt("::").ok()) return OkStatus();
  return ListenAt(options_.host);
}

Status HttpServer::ListenAt(const std::string& host) {
  const auto failed = [&](const std::string& why) {
    return MakeStatus(StatusCode::kUnavailable,
                      fmt::format("cannot listen on {} port {}: {}", host, options_.port, why));
  };
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const std::string port = std::to_string(options_.port);
  const int unknown = getaddrinfo(host.c_str(), port.c_str(), &hints, &list);
  if (unknown != 0) return failed(gai_strerror(unknown));
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(list, freeaddrinfo);
  int first_error = 0;
  for (addrinfo* at = list; at != nullptr; at = at->ai_next) {
    Socket socket(::socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    SetPort(*at, port_);
    const int error = socket.ok() ? BindAndListen(socket.get(), *at) : errno;
    if (error == EADDRINUSE) return failed("the port is in use");
    if (error != 0 && first_error == 0) first_error = error;
    if (error != 0) continue;
    port_ = machine::PortOf(socket.get());
    listeners_.push_back(std::move(socket));
  }
  if (listeners_.empty()) return failed(std::generic_category().message(first_error));
  return OkStatus();
}

void HttpServer::Run() {
  (void)pthread_setname_np(pthread_self(), "kvd-http");
  while (true) {
    Await();
    if (stopping_) return;
    for (Connection& connection : connections_) {
      if (connection.ready) Go(connection);
    }
    const Instant now = Now();
    // Closes finished and timed-out connections. One that has just delivered request bytes is kept
    // past its deadline, because a slow handler may have kept the server from reading them earlier.
    std::erase_if(connections_, [now](const Connection& each) {
      const bool asks = each.ready && each.stage == Connection::Stage::kReading;
      return each.stage == Connection::Stage::kOver || (!asks && each.deadline <= now);
    });
    if (accept_at_ > now) continue;
    for (const Socket& listener : listeners_) Accept(listener);
  }
}

void HttpServer::Await() {
  const Instant now = Now();
  std::vector<pollfd> fds = {{stop_->get(), POLLIN, 0}};
  Instant wake_at = Instant::max();
  for (const Connection& each : connections_) {
    const bool writes = each.stage == Connection::Stage::kWriting;
    fds.push_back({each.socket.get(), static_cast<int16_t>(writes ? POLLOUT : POLLIN), 0});
    wake_at = std::min(wake_at, each.deadline);
  }
  if (accept_at_ > now) {
    wake_at = std::min(wake_at, accept_at_);
  } else {
    for (const Socket& listener : listeners_) fds.push_back({listener.get(), POLLIN, 0});
  }
  // If poll() fails, every `revents` stays 0 and no connection is ready.
  (void)poll(fds.data(), fds.size(), MillisecondsUntil(wake_at, now));
  stopping_ = fds.front().revents != 0;
  size_t i = 1;
  for (Connection& each : connections_) each.ready = fds[i++].revents != 0;
}

void HttpServer::Accept(const Socket& listener) {
  // Accept at most `max_connections` per call. Otherwise a burst of new connections would evict one
  // another before any of them has been read.
  for (size_t i = 0; i < options_.max_connections; ++i) {
    Socket socket(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.ok()) {
      if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
        accept_at_ = Now() + kAcceptPause;
      }
      return;
    }
    if (connections_.size() >= options_.max_connections) EvictOne();
    connections_.push_back({.socket = std::move(socket), .deadline = Now() + options_.timeout});
  }
}

void HttpServer::EvictOne() {
  const auto idle =
      std::ranges::find(connections_, Connection::Stage::kReading, &Connection::stage);
  connections_.erase(idle != connections_.end() ? idle : connections_.begin());
}

void HttpServer::Go(Connection& connection) const {
  using Stage = Connection::Stage;
  if (connection.stage == Stage::kReading) Read(connection);
  if (connection.stage == Stage::kWriting) {
    const auto rest = std::string_view(connection.out).substr(connection.sent);
    const ssize_t sent = send(connection.socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) connection.stage = Stage::kOver;
    if (sent > 0) connection.sent += static_cast<size_t>(sent);
    if (connection.sent < connection.out.size()) return;
    shutdown(connection.socket.get(), SHUT_WR);
    connection.stage = Stage::kDraining;
    connection.deadline = std::min(connection.deadline, Now() + kDrainTimeout);
  }
  // Discards further input. Closing with unread input sends a reset, which can lose the response.
  if (connection.stage == Stage::kDraining) {
    std::array<char, 4096> unread{};
    const ssize_t got = recv(connection.socket.get(), unread.data(), unread.size(), 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got <= 0) connection.stage = Stage::kOver;
  }
}

void HttpServer::Read(Connection& connection) const {
  std::array<char, 4096> piece{};
  const ssize_t got = recv(connection.socket.get(), piece.data(), piece.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got <= 0) {
    connection.stage = Connection::Stage::kOver;
    return;
  }
  connection.in.append(piece.data(), static_cast<size_t>(got));
  const auto parsed = ParseRequest(connection.in);
  if (const auto* request = std::get_if<HttpRequest>(&parsed)) {
    Answer(connection, FormatResponse(options_.handler(*request),
                                      request->is_head ? WithBody::kNo : WithBody::kYes));
  } else if (const auto* refused = std::get_if<HttpResponse>(&parsed)) {
    Answer(connection, FormatResponse(*refused));
  }
}

void HttpServer::Answer(Connection& connection, std::string response) const {
  connection.out = std::move(response);
  connection.deadline = Now() + options_.timeout;
  connection.stage = Connection::Stage::kWriting;
}

}  // namespace kvd::observability
