#include "server/resp/port/port.h"

#include <fmt/format.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/machine/listen.h"
#include "server/observability/metrics_page.h"
#include "server/runtime/thread_name.h"

namespace kvd::resp {
namespace {

// The ids in epoll: this one, then the listeners by their place, then the connections.
constexpr uint64_t kWakeId = 0;

constexpr size_t kReadBytes = size_t{64} << 10U;
constexpr Duration kTickEvery = std::chrono::milliseconds(250);
constexpr Duration kLingerFor = std::chrono::milliseconds(20);
constexpr Duration kTimeToAuthenticate = std::chrono::seconds(10);

}  // namespace

StatusOr<std::unique_ptr<Port>> Port::Open(const config::HostPort& at, Options options,
                                           gateway::Gateway& gateway, runtime::Runtime& runtime) {
  std::vector<int> listeners = machine::ListenOn(at.is_wildcard() ? "" : at.host, at.port);
  if (listeners.empty()) {
    return MakeStatus(StatusCode::kUnavailable, "cannot listen on " + at.ToString());
  }
  std::unique_ptr<Port> port(new Port(std::move(options), std::move(listeners), gateway, runtime));
  port->address_ = {at.host, machine::PortOf(port->listeners_.front())};
  return port;
}

Port::Port(Options options, std::vector<int> listeners, gateway::Gateway& gateway,
           runtime::Runtime& runtime)
    : options_(std::move(options)),
      listeners_(std::move(listeners)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      backend_(gateway, runtime, options_.settings, options_.seed),
      last_id_(listeners_.size()),
      buffer_(kReadBytes) {
  KVD_CHECK(epoll_ >= 0, "an epoll instance can be made");
  if (options_.certificates) tls_.emplace(*options_.certificates, options_.asks_clients);
  Watch(EPOLL_CTL_ADD, backend_.wake_fd(), EPOLLIN | EPOLLET, kWakeId);
  for (size_t i = 0; i < listeners_.size(); ++i)
    Watch(EPOLL_CTL_ADD, listeners_[i], EPOLLIN, i + 1);
}

Port::~Port() {
  Stop(Duration::zero());
  CloseListeners();
  close(epoll_);
}

void Port::Start() {
  thread_ = std::thread([this] { Run(); });
}

void Port::Drain(Duration grace) {
  backend_.Post([this, grace] {
    stop_at_ = backend_.Now() + grace;
    CloseListeners();
    for (const auto& [id, connection] : connections_) {
      if (connection->session != nullptr) connection->session->EndInput();
      MarkDue(id);
    }
  });
}

void Port::Stop(Duration grace) {
  if (!thread_.joinable()) return;
  Drain(grace);
  thread_.join();
}

void Port::SetSettings(Settings settings) {
  backend_.Post([this, settings = std::move(settings)] { backend_.SetSettings(settings); });
}

void Port::Renew(const security::Certificates& certificates) {
  backend_.Post([this, certificates] { tls_.emplace(certificates, options_.asks_clients); });
}

void Port::Run() {
  runtime::NameThread("kvd-resp");
  Tick();
  std::array<epoll_event, 256> events{};
  while (!stop_at_ || (!connections_.empty() && backend_.Now() < *stop_at_)) {
    const Instant now = backend_.Now();
    const Duration wait = due_.empty() ? std::max(backend_.NextWakeAt(), now) - now : Duration();
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(wait).count();
    const int ready = epoll_wait(epoll_, events.data(), events.size(), static_cast<int>(ms));
    for (int i = 0; i < ready; ++i) OnEvent(events[i].data.u64, events[i].events);
    backend_.Collect();
    backend_.RunDue();
    for (const uint64_t id : std::exchange(due_, {})) Serve(id);
    backend_.RunDue();
    backend_.Flush();
    commands_.Set(commons_.commands);
  }
  connections_.clear();
  backend_.Flush();
}

void Port::Watch(int operation, int fd, uint32_t events, uint64_t id) const {
  epoll_event event{.events = events, .data = {.u64 = id}};
  epoll_ctl(epoll_, operation, fd, &event);
}

void Port::OnEvent(uint64_t id, uint32_t events) {
  if (id == kWakeId) return;
  if (id <= listeners_.size()) return Accept(listeners_[id - 1]);
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  Connection& connection = *found->second;
  MarkDue(id);
  connection.has_hung_up |= (events & EPOLLRDHUP) != 0;
  const bool is_readable = (events & EPOLLIN) != 0 || connection.socket.read_awaits_output();
  if (is_readable && (connection.session == nullptr || connection.session->wants_input())) {
    return Read(id, connection);
  }
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) Close(id);
}

void Port::Accept(int listener) {
  constexpr std::string_view kFull = "-ERR max number of clients reached\r\n";
  sockaddr_storage from{};
  socklen_t size = sizeof from;
  const int fd =
      accept4(listener, reinterpret_cast<sockaddr*>(&from), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  // Without a free file the listener stays readable.
  if (fd < 0 && (errno == EMFILE || errno == ENFILE)) usleep(10'000);
  if (fd < 0) return;
  const uint64_t id = ++last_id_;
  auto& connection = connections_[id] = std::make_unique<Connection>(fd, tls_ ? &*tls_ : nullptr);
  connection->host = machine::HostOf(from, size);
  connection->welcome_at = backend_.Now();
  connection->events = EPOLLIN;
  Watch(EPOLL_CTL_ADD, fd, EPOLLIN, id);
  open_connections_.Add(1);
  const auto why_not = WhyNotOneMore();
  if (!why_not) return;
  if (!tls_) (void)connection->socket.Write(kFull);
  Close(id, *why_not);
}

std::optional<std::string> Port::WhyNotOneMore() {
  const config::LimitSettings& limits = backend_.settings().limits;
  const uint32_t most = std::min(limits.max_connections, options_.connections_allowed());
  if (connections_.size() > most) {
    return fmt::format(
        "{} are open, and no more may be (limits.max_connections, and an eighth of "
        "the open files)",
        most);
  }
  const uint64_t bytes = commons_.running_bytes;
  if (bytes <= limits.max_inflight_bytes) return std::nullopt;
  return fmt::format("running commands take {} (limits.max_inflight_bytes)", FormatBytes(bytes));
}

void Port::Read(uint64_t id, Connection& connection) {
  Socket& socket = connection.socket;
  const Socket::Moved read = socket.Read(buffer_);
  if (read.is_broken && connection.session == nullptr && !socket.tls_error().empty()) {
    return Close(id, "handshake failed: " + socket.tls_error());
  }
  if (read.is_broken || (read.has_ended && connection.session == nullptr)) return Close(id);
  if (connection.session == nullptr && !socket.is_established()) return;
  if (connection.session == nullptr) OpenSession(id, connection);
  if (read.has_ended) return connection.session->OnClientLeft();
  connection.session->OnInput({buffer_.data(), read.bytes});
  if (connection.session->spoke_http()) {
    return Close(id, "it speaks HTTP or gRPC, and this is resp_listen");
  }
  KeepBudget(connection);  // Before its tasks begin, and can no longer be dropped.
}

void Port::OpenSession(uint64_t id, Connection& connection) {
  Client client{.id = id, .address = connection.host, .needs_identity = options_.asks_clients};
  if (const auto* tls = connection.socket.tls()) {
    client.certified = security::IdentityOf(*tls, backend_.settings().uri_prefix);
  }
  connection.session =
      std::make_shared<Session>(std::move(client), commons_, [this, id] { MarkDue(id); });
}

void Port::MarkDue(uint64_t id) {
  const auto found = connections_.find(id);
  if (found != connections_.end() && !std::exchange(found->second->is_due, true))
    due_.push_back(id);
}

void Port::Serve(uint64_t id) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  Connection& connection = *found->second;
  connection.is_due = false;
  uint32_t events = connection.socket.read_awaits_output() ? EPOLLOUT : EPOLLIN;
  if (Session* session = connection.session.get()) {
    if (connection.has_hung_up) session->OnClientHungUp();
    session->Advance();
    ReportWrongDatabase(connection);
    const size_t unsent = session->unsent_bytes();
    const auto written = unsent > 0 ? connection.socket.Write(session->unsent()) : Socket::Moved();
    session->OnSent(written.bytes);
    if (written.is_broken || (session->is_over() && connection.socket.Linger())) return Close(id);
    if (session->is_over()) backend_.After(kLingerFor, [this, id] { MarkDue(id); });
    if (written.bytes > 0 && (unsent >= Session::kMaxUnsentBytes || !session->wants_input()))
      MarkDue(id);
    // A flush has to learn that its client has left. EPOLLRDHUP stays set, so it is awaited once.
    if (!session->wants_input()) events = connection.has_hung_up ? 0 : uint32_t{EPOLLRDHUP};
    if (written.bytes < unsent) events |= EPOLLOUT;
  } else if (stop_at_) {
    return Close(id);
  }
  if (std::exchange(connection.events, events) != events) {
    Watch(EPOLL_CTL_MOD, connection.socket.fd(), events, id);
  }
  if (connection.session != nullptr) KeepBudget(connection);
}

// Libraries hide a refused SELECT, so the operator may be the only one who can notice it.
void Port::ReportWrongDatabase(Connection& connection) {
  if (!connection.session->dialogue().wants_other_database()) return;
  if (std::exchange(connection.is_reported, true)) return;
  wrong_databases_.Add();
  options_.on_wrong_database(connection.host);
}

void Port::KeepBudget(Connection& changed) {
  constexpr size_t kHarmlessBytes = 4096;
  const size_t before = std::exchange(changed.bytes, changed.session->bytes());
  bytes_ = bytes_ - before + changed.bytes;
  const uint64_t budget = backend_.settings().limits.max_inflight_bytes;
  // A client that is alone may still get the largest reply.
  while (bytes_ + commons_.running_bytes > budget &&
         (connections_.size() > 1 || bytes_ > 2 * Workspace::kMaxWork)) {
    const auto largest = std::ranges::max_element(
        connections_, {}, [](const auto& one) { return one.second->bytes; });
    if (largest->second->bytes <= kHarmlessBytes) return;
    Close(largest->first,
          fmt::format("it holds {} of requests and unread replies, and all together more than {} "
                      "(limits.max_inflight_bytes)",
                      FormatBytes(largest->second->bytes), FormatBytes(budget)));
  }
}

void Port::Tick() {
  const bool knows_cluster = backend_.cluster().partitions > 0;
  backend_.After(knows_cluster ? kTickEvery : kTickEvery / 10, [this] { Tick(); });
  backend_.LookAtCluster();
  held_bytes_.Set(bytes_ + commons_.running_bytes + commons_.walk_memory.bytes() +
                  commons_.reply_memory.bytes());
  conflicts_.Set(commons_.scheduler.conflicts());
  std::vector<uint64_t> strangers;
  const Instant now = backend_.Now();
  const bool all_are_welcome = !tls_ && backend_.settings().resp.users.empty();
  for (const auto& [id, connection] : connections_) {
    const Session* session = connection->session.get();
    if (all_are_welcome || (session != nullptr && session->dialogue().is_authenticated())) {
      connection->welcome_at = now;
    }
    if (now - connection->welcome_at >= kTimeToAuthenticate) strangers.push_back(id);
  }
  for (const uint64_t id : strangers) Close(id, "it has not authenticated in time");
}

void Port::Close(uint64_t id, std::string_view why_dropped) {
  const std::unique_ptr<Connection> connection = std::move(connections_.extract(id).mapped());
  const std::shared_ptr<Session>& session = connection->session;
  bytes_ -= connection->bytes;
  open_connections_.Subtract(1);
  if (session != nullptr) session->Close();
  if (why_dropped.empty() && session != nullptr &&
      session->dialogue().client().wrong_passwords > 0) {
    why_dropped = "it has given a wrong user or password";
  }
  if (why_dropped.empty()) return;
  dropped_.Add();
  options_.on_dropped(connection->host, std::string(why_dropped));
}

void Port::CloseListeners() {
  for (const int fd : std::exchange(listeners_, {})) close(fd);
}

void Port::AddTo(observability::MetricsPage& page) const {
  const auto value = [](const auto& metric) { return static_cast<double>(metric.value()); };
  page.AddGauge("kvd_resp_connections", "Open connections of Redis clients.",
                value(open_connections_));
  page.AddGauge("kvd_resp_held_bytes", "Memory of their requests and unread replies.",
                value(held_bytes_));
  page.AddCounter("kvd_resp_commands_total", "Commands that they have sent.", value(commands_));
  page.AddCounter("kvd_resp_conflicts_total",
                  "Times that commands were run again, because a key had changed meanwhile.",
                  value(conflicts_));
  page.AddCounter("kvd_resp_dropped_connections_total",
                  "Connections that were closed for a limit, HTTP, or failed authentication.",
                  value(dropped_));
  page.AddCounter("kvd_resp_wrong_database_total",
                  "Connections that asked for another database than 0.", value(wrong_databases_));
}

}  // namespace kvd::resp
