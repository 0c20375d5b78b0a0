#include "server/rpc/transport/connection_limiter.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/machine/listen.h"
#include "config/host_port.h"
#include "server/rpc/transport/file_budget.h"
#include "server/runtime/steady_clock.h"
#include "server/runtime/thread_name.h"

namespace kvd::rpc {
namespace {

// The pause after accept() fails for lack of file descriptors or memory.
constexpr auto kAcceptPause = std::chrono::milliseconds(100);

// How often it looks for closed connections while new ones arrive.
constexpr Duration kRecheckEvery = std::chrono::seconds(1);
constexpr Duration kRecheckAtLimitEvery = std::chrono::milliseconds(10);

constexpr int kFloodCheckMs = 40;

// The time since the socket last received data or an acknowledgement.
Duration SilenceOf(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return Duration::max();
  return std::chrono::milliseconds(std::min(info.tcpi_last_data_recv, info.tcpi_last_ack_recv));
}

// How much this process has read from the socket; 0 if `fd` is none.
uint64_t BytesReadFrom(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  int unread = 0;
  if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return 0;
  if (ioctl(fd, FIONREAD, &unread) != 0) return 0;
  const uint64_t received = info.tcpi_bytes_received;
  return received - std::min(received, static_cast<uint64_t>(unread));
}

}  // namespace

ConnectionLimiter::ConnectionLimiter(Options options)
    : kind_(options.port),
      refusals_(std::move(options.refusals)),
      on_accepted_(std::move(options.on_accepted)),
      on_full_(std::move(options.on_full)),
      flood_meter_(options.flood_meter),
      max_connections_(options.max_connections),
      stop_(eventfd(0, EFD_CLOEXEC)) {
  KVD_CHECK(stop_ >= 0, "an event can be made");
}

ConnectionLimiter::~ConnectionLimiter() {
  Close();
  close(stop_);
}

Status ConnectionLimiter::Open(const std::string& listen, grpc::ServerBuilder& builder,
                               const PortCredentials& credentials) {
  KVD_ASSIGN_OR_RETURN(const config::HostPort at, config::HostPort::Parse(listen));
  listeners_ = machine::ListenOn(at.is_wildcard() ? "" : at.host, at.port);
  if (listeners_.empty()) return MakeStatus(StatusCode::kUnavailable, "cannot listen on " + listen);
  port_ = machine::PortOf(listeners_.front());
  using Type = grpc::ServerBuilder::experimental_type::ExternalConnectionType;
  acceptor_ = builder.experimental().AddExternalConnectionAcceptor(Type::FROM_FD, credentials.grpc);
  handover_ = credentials.handover;
  return OkStatus();
}

void ConnectionLimiter::Start() {
  thread_ = std::thread([this] { Run(); });
}

void ConnectionLimiter::Close() {
  if (thread_.joinable()) {
    (void)eventfd_write(stop_, 1);
    thread_.join();
    std::vector<ino_t> sockets(connections_.size());
    std::ranges::transform(connections_, sockets.begin(), &Connection::inode);
    lingering_.emplace(std::move(sockets));
  }
  for (const int fd : std::exchange(listeners_, {})) close(fd);
}

bool ConnectionLimiter::HasLiveConnection(Duration silence) {
  const auto is_live = [&](int fd) { return SilenceOf(fd) <= silence; };
  // In this order, so that a connection which gRPC closes meanwhile is not missed.
  ForgetClosed();
  const bool is_served = std::ranges::any_of(connections_, is_live, &Connection::fd);
  const bool lingers = lingering_ && std::ranges::any_of(lingering_->Drain(), is_live);
  return is_served || lingers;
}

void ConnectionLimiter::CloseConnections() {
  lingering_.reset();
  for (const Connection& connection : connections_) connection.Shutdown(/*resets=*/false);
}

// Duplicates the descriptor first, because gRPC may close it and its number may be reused.
bool ConnectionLimiter::Connection::Shutdown(bool resets) const {
  const int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return false;
  const bool was_open = InodeOf(copy) == inode && shutdown(copy, SHUT_RDWR) == 0;
  const linger none{.l_onoff = 1, .l_linger = 0};
  if (was_open && resets) setsockopt(copy, SOL_SOCKET, SO_LINGER, &none, sizeof none);
  close(copy);
  return was_open;
}

void ConnectionLimiter::MeasureReads() {
  uint64_t sum = 0;
  for (Connection& connection : connections_) {
    if (!flood_meter_->has_backlog()) connection.recent_bytes = 0;
    const uint64_t read = BytesReadFrom(connection.fd);
    if (read <= connection.read_bytes || InodeOf(connection.fd) != connection.inode) continue;
    const uint64_t bytes = read - std::exchange(connection.read_bytes, read);
    connection.recent_bytes += bytes;
    sum += bytes;
  }
  flood_meter_->OnRead(sum, runtime::SteadyClock().Now());
}

// A flood takes CPU time. Pacing by that keeps the cost low for many idle connections.
void ConnectionLimiter::CloseFloods() {
  constexpr std::clock_t kPausePerConnection = CLOCKS_PER_SEC / 5000;
  const std::clock_t now = std::clock();
  if (now - measured_at_ < kPausePerConnection * std::ssize(connections_)) return;
  measured_at_ = now;
  MeasureReads();
  while (true) {
    Connection& connection = *std::ranges::max_element(connections_, {}, &Connection::recent_bytes);
    if (!flood_meter_->Sheds(connection.recent_bytes)) return;
    const uint64_t bytes = std::exchange(connection.recent_bytes, 0);
    if (!connection.Shutdown(/*resets=*/true)) continue;
    refusals_->Tell("flood " + connection.from,
                    {LogLevel::kWarn,
                     "rpc",
                     fmt::format("a connection was closed, because it sent {} at once; let the "
                                 "client send less, or raise limits.max_inflight_bytes",
                                 FormatBytes(bytes)),
                     {{"from", connection.from}}});
  }
}

void ConnectionLimiter::Run() {
  runtime::NameThread("kvd-accept");
  std::vector<pollfd> waiting = {{.fd = stop_, .events = POLLIN, .revents = 0}};
  for (const int fd : listeners_) waiting.push_back({.fd = fd, .events = POLLIN, .revents = 0});
  while (true) {
    const bool may_flood = flood_meter_ != nullptr && !connections_.empty();
    if (may_flood) CloseFloods();
    ReportIfFull();
    const int timeout_ms = may_flood || full_for_ ? kFloodCheckMs : -1;
    if (poll(waiting.data(), waiting.size(), timeout_ms) < 0) continue;  // Interrupted.
    if (waiting.front().revents != 0) return;
    for (const pollfd& each : waiting) {
      if (each.revents != 0) Accept(each.fd);
    }
  }
}

void ConnectionLimiter::Accept(int listener) {
  sockaddr_storage from{};
  socklen_t size = sizeof from;
  const int fd =
      accept4(listener, reinterpret_cast<sockaddr*>(&from), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0) return Admit(listener, fd, machine::HostOf(from, size));
  const int error = errno;
  if (error != EMFILE && error != ENFILE && error != ENOBUFS && error != ENOMEM) return;
  LogWaiting(error);
  std::this_thread::sleep_for(kAcceptPause);
}

void ConnectionLimiter::LogWaiting(int error) {
  std::string why = std::strerror(error);
  if (error == EMFILE) why += "; " + HowToAllow(2 * FilesAllowed());
  if (error == ENFILE) why += "; raise fs.file-max (sysctl)";
  refusals_->Tell(fmt::format("wait {}", port_),
                  {LogLevel::kWarn,
                   "rpc",
                   "connections cannot be accepted, and wait: " + why,
                   {{"port", port_}, {"open", connections_.size()}}},
                  SIZE_MAX);
}

void ConnectionLimiter::Admit(int listener, int fd, const std::string& from) {
  if (!HasCapacity(from)) {
    close(fd);
    full_for_ = from;
    return LogRejected(from);
  }
  const ino_t inode = InodeOf(fd);
  connections_.push_back({fd, inode, from});
  on_accepted_(connections_.size());
  if (!HasCapacityNow(from)) full_for_ = from;
  grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters given;
  given.listener_fd = listener;
  given.fd = fd;
  const auto give = [&] { acceptor_->HandleNewConnection(&given); };
  if (handover_ == nullptr) return give();
  const auto on_failed = [refusals = refusals_, port = kind_, from](const std::string& why) {
    refusals->TellStranger(port, from, "handshake failed: " + why);
  };
  handover_->Pass(on_failed, give, [&] { return InodeOf(fd) != inode; });
}

void ConnectionLimiter::ReportIfFull() {
  const Instant now = runtime::SteadyClock().Now();
  if (!full_for_ || now < reported_at_ + kRecheckEvery) return;
  reported_at_ = now;
  HasCapacity(*full_for_) ? full_for_.reset() : on_full_();
}

void ConnectionLimiter::LogRejected(const std::string& from) const {
  const uint64_t files = FilesAllowed();
  const uint32_t most = Most();
  std::string why;
  if (most < max_connections_.load()) {
    why = fmt::format("this process may open {} files only; {}", files, HowToAllow(2 * files));
  } else if (connections_.size() < most) {
    why = fmt::format("one address has 7/8 of the {} that may be open", most);
  } else {
    why = fmt::format("{} are open, and no more may be", most);
  }
  if (kind_ == Refusals::Port::kClients) why += " (limits.max_connections)";
  refusals_->Tell(
      fmt::format("full {}", port_),
      {LogLevel::kWarn,
       "rpc",
       "connections are turned away: " + why,
       {{"port", port_},
        {"open", connections_.size()},
        {"from", from},
        {"open_from_there", std::ranges::count(connections_, from, &Connection::from)}}},
      SIZE_MAX);
}

// The connection limit. Rereads the open-file limit, which prlimit(1) can raise at run time.
uint32_t ConnectionLimiter::Most() const {
  return std::min(max_connections_.load(), ConnectionsWithin(FilesAllowed(), kind_));
}

bool ConnectionLimiter::HasCapacityNow(const std::string& from) const {
  const uint32_t most = Most();
  const uint32_t most_of_one = most - most / 8;
  if (connections_.size() < most_of_one) return true;  // No address can be at its limit.
  return connections_.size() < most &&
         std::ranges::count(connections_, from, &Connection::from) < int64_t{most_of_one};
}

// Whether the address `from` may open another connection. Now and then, first stops counting the
// connections that gRPC has closed.
bool ConnectionLimiter::HasCapacity(const std::string& from) {
  const bool has_capacity = HasCapacityNow(from);
  const Instant now = runtime::SteadyClock().Now();
  const Duration pause = has_capacity ? kRecheckEvery : kRecheckAtLimitEvery;
  if (now < checked_at_ + pause) return has_capacity;
  checked_at_ = now;
  ForgetClosed();
  return HasCapacityNow(from);
}

void ConnectionLimiter::ForgetClosed() {
  std::erase_if(connections_, [](const Connection& connection) {
    return InodeOf(connection.fd) != connection.inode;
  });
}

}  // namespace kvd::rpc
