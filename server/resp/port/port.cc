#include "server/resp/port/port.h"

#include <fmt/format.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"
#include "server/observability/metrics_page.h"
#include "server/resp/scripts/sandbox.h"
#include "server/runtime/collect_view.h"
#include "server/runtime/thread_name.h"

namespace kvd::resp {
namespace {

// The ids in epoll: these two, then the connections.
constexpr uint64_t kWakeId = 0;
constexpr uint64_t kListenersId = 1;

constexpr Duration kTickEvery = std::chrono::milliseconds(250);
constexpr uint32_t kTicksUntilReadOn = 3;
constexpr Duration kLingerFor = std::chrono::milliseconds(20);
constexpr Duration kTimeToAuthenticate = std::chrono::seconds(10);

// Unlike the monotonic clock, this one counts a suspend. Nobody can set it.
Duration TimeSinceBoot() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

uint32_t EventsToRead(const PolledSocket& socket) {
  return socket.read_awaits_output() ? EPOLLOUT : EPOLLIN;
}

}  // namespace

bool Port::Connection::wants_input() const {
  if (session == nullptr || (session->wants_input() && backlog.empty())) return true;
  return (stalled_ticks >= kTicksUntilReadOn || probation.wants_input()) && !has_hung_up;
}

void Port::Connection::FeedFromBacklog() {
  if (backlog.empty() || !session->wants_input()) return;
  session->OnInput(backlog.front());
  backlog_bytes -= sizeof(std::string) + backlog.front().size();
  backlog.pop_front();
}

// A pop goes back unless the kernel has taken a byte of its reply, so that write is never deferred.
Socket::Moved Port::Connection::WriteUnsent() {
  const std::string_view unsent = session->BeginSend();
  return session->has_unsent_pops() ? socket.Write(unsent) : socket.WriteSoon(unsent);
}

StatusOr<std::unique_ptr<Port>> Port::Open(Listeners::Addresses at, Options options,
                                           gateway::Gateway& gateway, runtime::Runtime& runtime) {
  std::unique_ptr<Port> port(new Port(std::move(at), std::move(options), gateway, runtime));
  KVD_RETURN_IF_ERROR(port->Listen());
  if (port->availability_.state() != Availability::State::kServing) port->listeners_.Close();
  return port;
}

Port::Port(Listeners::Addresses at, Options options, gateway::Gateway& gateway,
           runtime::Runtime& runtime)
    : options_(std::move(options)),
      runtime_(runtime),
      client_certificates_(gateway.client_certificates()),
      availability_(options_.settings.is_sentinel()),
      listeners_(std::move(at)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      backend_(gateway, runtime, options_.settings, options_.seed, options_.log),
      last_id_(kListenersId),
      buffer_(Socket::kReadBytes),
      awake_at_(TimeSinceBoot()) {
  KVD_CHECK(epoll_ >= 0, "an epoll instance can be made");
  commons_.accounting.emplace(backend_, gateway.fair_queue(), gateway.activity(), gateway.audit(),
                              [this](auto work) { backend_.Post(std::move(work)); });
  commons_.server.measure = [this] { return Measure(); };
  if (options_.certificates) tls_.emplace(*options_.certificates, options_.asks_clients);
  Watch(backend_.wake_fd(), EPOLLIN | EPOLLET, kWakeId);
}

Port::~Port() {
  Stop(Duration::zero());
  close(epoll_);
}

void Port::Start() {
  const auto on_due = [this](std::vector<uint64_t> ids) {
    backend_.Post([this, ids = std::move(ids)] {
      for (const uint64_t id : ids) MarkDue(id);
    });
  };
  for (uint32_t i = 1; i < options_.threads; ++i) {
    socket_threads_.push_back(std::make_unique<SocketThread>(on_due));
  }
  thread_ = std::thread([this] { Run(); });
}

void Port::Drain(Duration grace) {
  backend_.Post([this, grace] {
    stop_at_ = backend_.Now() + grace;
    SendClientsAway();
    const Duration to_put_back = std::min<Duration>(grace / 2, std::chrono::seconds(1));
    backend_.After(grace - to_put_back, [this] {
      for (const auto& [id, session] : commons_.server.sessions) {
        if (session->has_unsent_pops())
          session->Drop("the node stops, and it does not read its pops");
      }
    });
  });
}

void Port::Stop(Duration grace) {
  if (!thread_.joinable()) return;
  Drain(grace);
  thread_.join();
  if (note_file_) CloseNoteFile(options_.notes, *note_file_);
}

void Port::SetSettings(Settings settings) {
  backend_.Post([this, settings = std::move(settings)] { backend_.SetSettings(settings); });
}

void Port::Renew(const security::Certificates& certificates) {
  backend_.Post([this, certificates] { tls_.emplace(certificates, options_.asks_clients); });
}

Duration Port::SinceLastTurn() const {
  return TimeSinceBoot() - awake_at_.load(std::memory_order_relaxed);
}

void Port::OnTopology(const topology::Topology& topology) {
  backend_.OnTopology(topology);
  backend_.Post([this, cluster = Hash64(topology.cluster_id.ToBytes())] {
    if (note_file_) return;
    note_file_ = OpenNoteFile(options_.notes,
                              [this](LogLine line) { options_.log("notes", std::move(line)); });
    commons_.scheduler.settler().Resume(*note_file_, cluster, backend_.Draw());
  });
}

void Port::Run() {
  runtime::NameThread("kvd-resp");
  if (backend_.settings().resp.scripts && !IsLuaFixed()) {
    options_.log("lua", {LogLevel::kWarn,
                         "resp",
                         "the Lua library lacks the fix for CVE-2014-5461, so scripts run only "
                         "with resp.allow_unfixed_lua",
                         {}});
  }
  const auto is_busy = [this] {
    return !connections_.empty() || commons_.scheduler.has_open_pops();
  };
  Tick();
  awake_at_ = TimeSinceBoot();
  std::array<epoll_event, 256> events{};
  while (!stop_at_ || (is_busy() && backend_.Now() < *stop_at_)) {
    const Instant now = backend_.Now();
    const Duration wait = due_.empty() ? std::max(backend_.NextWakeAt(), now) - now : Duration();
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(wait).count();
    const int ready = epoll_wait(epoll_, events.data(), events.size(), static_cast<int>(ms));
    NoticePause();
    for (int i = 0; i < ready; ++i) OnEvent(events[i].data.u64, events[i].events);
    commons_.scheduler.SetHeldByClients(bytes_);
    backend_.Collect();
    backend_.RunDue();
    for (const uint64_t id : std::exchange(due_, {})) Serve(id);
    for (const auto& thread : socket_threads_) thread->Flush();
    backend_.RunDue();
    commons_.server.roster.Update();
    NoticePause();
    backend_.Flush();
    UpdateMetrics();
  }
  backend_.StopWorker();
  for (const auto& [id, connection] : connections_) {
    if (connection->session != nullptr) connection->session->Close();
  }
  connections_.clear();
  socket_threads_.clear();
  commons_.scheduler.Stop();
  UpdateMetrics();
  backend_.Flush();
}

void Port::Watch(int fd, uint32_t events, uint64_t id) const {
  epoll_event event{.events = events, .data = {.u64 = id}};
  epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event);
}

// It is called between all steps of the loop, so that many steps do not look like a pause.
void Port::NoticePause() {
  const Duration now = TimeSinceBoot();
  const Duration pause = now - awake_at_.load(std::memory_order_relaxed);
  awake_at_.store(now, std::memory_order_relaxed);
  if (pause < Probation::kShortestPause) return;
  OnPause(pause);
  awake_at_ = TimeSinceBoot();
}

void Port::OnPause(Duration pause) {
  // With TLS a client sends no command before the handshake.
  for (const Listeners::Listener& listener : listeners_.all()) {
    if (tls_ || listener.is_sentinel_only) continue;
    for (int left = SOMAXCONN; left >= 0 && Accept(listener);) --left;
  }
  for (const auto& [id, connection] : connections_) {
    if (connection->is_sentinel_only) continue;
    connection->probation.Begin(pause, backend_.Now());
    if (connection->session != nullptr) CheckProbation(id, *connection);
    MarkDue(id);
  }
  backend_.RefuseUnsent({.reason = Reason::kOverloaded,
                         .message = "this node was paused; not done",
                         .retry_after = Probation::kHoldFor});
  options_.log("pause", {LogLevel::kWarn,
                         "resp",
                         "this node was paused, and drops the commands of Redis clients that have "
                         "closed their connections",
                         {{"paused_ms", fmt::to_string(Milliseconds(pause))}}});
}

void Port::CheckProbation(uint64_t id, Connection& connection) {
  if (!connection.probation.is_holding()) return;
  if (connection.has_hung_up || connection.socket.HasHungUp()) {
    connection.probation = {};
    connection.backlog.clear();
    connection.backlog_bytes = 0;
    return connection.session->Withdraw();
  }
  connection.probation.OnStillOpen(backend_.Now());
  if (connection.probation.is_holding()) {
    backend_.After(Probation::kHoldFor, [this, id] { MarkDue(id); });
  }
}

void Port::OnEvent(uint64_t id, uint32_t events) {
  NoticePause();
  if (id == kListenersId) {
    for (const Listeners::Listener& listener : listeners_.all()) Accept(listener);
  }
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  Connection& connection = *found->second;
  MarkDue(id);
  events = connection.socket.Translate(events);
  if ((events & EPOLLRDHUP) != 0) {
    connection.has_hung_up = true;
    connection.socket.ProbeOften();
  }
  if (connection.has_hung_up && connection.session != nullptr) connection.session->OnClientHungUp();
  const bool is_readable = (events & EPOLLIN) != 0 || connection.socket.read_awaits_output();
  if (is_readable && connection.wants_input()) {
    return Read(id, connection);
  }
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) Close(id);
}

// Returns false if no connection was waiting.
bool Port::Accept(Listeners::Listener listener) {
  constexpr std::string_view kFull = "-ERR max number of clients reached\r\n";
  sockaddr_storage from{};
  socklen_t size = sizeof from;
  const int fd =
      accept4(listener.fd, reinterpret_cast<sockaddr*>(&from), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  // Without a free file the listener stays readable.
  if (fd < 0 && (errno == EMFILE || errno == ENFILE)) usleep(10'000);
  if (fd < 0) return false;
  const uint64_t id = ++last_id_;
  auto& connection = connections_[id] =
      std::make_unique<Connection>(fd, tls_ ? &*tls_ : nullptr, epoll_, id);
  connection->from = AddressOf(from, size);
  connection->is_sentinel_only = listener.is_sentinel_only;
  connection->welcome_at = backend_.Now();
  open_connections_.Add(1);
  const auto why_not = WhyNotOneMore();
  if (!why_not) return true;
  ++figures_.rejected_connections;
  if (!tls_) (void)connection->socket.Write(kFull);
  Close(id, *why_not);
  return true;
}

uint32_t Port::max_connections() {
  return std::min(backend_.settings().limits.max_connections, options_.connections_allowed());
}

PortFigures Port::Measure() {
  figures_.process = observability::ReadProcessUsage();
  figures_.max_connections = max_connections();
  figures_.blocked_clients = commons_.scheduler.waiters().size();
  return figures_;
}

std::optional<std::string> Port::WhyNotOneMore() {
  const config::LimitSettings& limits = backend_.settings().limits;
  const uint32_t most = max_connections();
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
  const Socket::Moved read = connection.socket.Read(buffer_);
  if (connection.session == nullptr) {
    const Socket& socket = connection.socket.unshared();
    if (read.is_broken && !socket.tls_error().empty()) {
      return Close(id, "handshake failed: " + socket.tls_error());
    }
    if (read.is_broken || read.has_ended) return Close(id);
    if (!socket.is_established()) return;
    OpenSession(id, connection);
  }
  if (read.is_broken) return Close(id);
  figures_.received_bytes += read.bytes;
  Session& session = *connection.session;
  connection.probation.OnInput(read.bytes, backend_.Now());
  if (session.wants_input() && connection.backlog.empty() && !connection.probation.is_holding()) {
    read.has_ended ? session.OnClientLeft() : session.OnInput({buffer_.data(), read.bytes});
  } else if (read.has_ended) {
    connection.has_hung_up = true;  // The end is read again after the backlog.
  } else {
    connection.backlog_bytes += sizeof(std::string) + read.bytes;
    connection.backlog.emplace_back(buffer_.data(), read.bytes);
  }
  KeepBudget(connection);  // Before its tasks begin, and can no longer be dropped.
}

void Port::OpenSession(uint64_t id, Connection& connection) {
  const Socket& socket = connection.socket.unshared();
  Client client{
      .address = connection.from,
      .node_address = listeners_.AddressFor(socket.local_address(), connection.is_sentinel_only),
      .needs_identity = options_.asks_clients,
      .fd = socket.fd()};
  if (connection.is_sentinel_only) client.sentinel_port = socket.local_address().port;
  if (const auto* tls = socket.tls()) {
    if (const auto shown = security::ClientCertificateOf(*tls, backend_.settings().uri_prefix)) {
      client.certified = shown->identity;
      client_certificates_.OnUse(*shown, gateway::CertificateTime());
    }
  }
  connection.session =
      std::make_shared<Session>(std::move(client), commons_, [this, id] { MarkDue(id); });
  connection.probation.OnStillOpen(backend_.Now());
  const auto least_used = std::ranges::min_element(socket_threads_, {}, &SocketThread::sockets);
  if (least_used != socket_threads_.end()) connection.socket.ShareWith(**least_used);
}

void Port::MarkDue(uint64_t id) {
  const auto found = connections_.find(id);
  if (found != connections_.end() && !std::exchange(found->second->is_due, true))
    due_.push_back(id);
}

void Port::Serve(uint64_t id) {
  NoticePause();
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  Connection& connection = *found->second;
  if (connection.socket.has_input() && connection.wants_input()) {
    Read(id, connection);
    if (!connections_.contains(id)) return;
  }
  connection.is_due = false;
  std::optional<uint32_t> events = EventsToRead(connection.socket);
  if (connection.session != nullptr) events = ServeSession(id, connection);
  if (!events || (connection.session == nullptr && !listeners_.is_open())) return Close(id);
  if (!connection.socket.Await(*events)) return Close(id);
  if (connection.socket.has_input() && connection.wants_input()) MarkDue(id);
  if (connection.session != nullptr) KeepBudget(connection);
}

// Returns the events to wait for, or nullopt if the connection is to be closed.
std::optional<uint32_t> Port::ServeSession(uint64_t id, Connection& connection) {
  Session& session = *connection.session;
  CheckProbation(id, connection);
  const bool may_run = !connection.probation.is_holding();
  if (may_run) connection.FeedFromBacklog();
  if (session.spoke_http()) session.Drop("it speaks HTTP or gRPC, and this is resp_listen");
  if (!session.why_dropped().empty()) return std::nullopt;
  if (connection.has_hung_up) session.OnClientHungUp();
  if (may_run) session.Advance();
  ReportWrongDatabase(connection);
  const size_t unsent = session.unsent_bytes();
  const bool was_backed_up = session.is_backed_up();
  const auto written = unsent > 0 ? connection.WriteUnsent() : Socket::Moved();
  session.OnSent(written.bytes);
  figures_.sent_bytes += written.bytes;
  if (written.is_broken || (session.is_over() && connection.socket.Linger())) return std::nullopt;
  if (session.is_over()) backend_.After(kLingerFor, [this, id] { MarkDue(id); });
  if (written.bytes > 0) {
    connection.stalled_ticks = 0;
    if (was_backed_up || !session.wants_input()) MarkDue(id);
  }
  if (may_run && session.wants_input() && !connection.backlog.empty()) MarkDue(id);
  const uint32_t output = written.bytes < unsent ? uint32_t{EPOLLOUT} : 0;
  // Flushes and waiters have to learn that their client has left. EPOLLRDHUP stays set, so it is
  // awaited once.
  const uint32_t hang_up = connection.has_hung_up ? 0 : uint32_t{EPOLLRDHUP};
  return output | (connection.wants_input() ? EventsToRead(connection.socket) : hang_up);
}

// Libraries hide a refused SELECT, so the operator may be the only one who can notice it.
void Port::ReportWrongDatabase(Connection& connection) {
  if (!connection.session->dialogue().wants_other_database()) return;
  if (std::exchange(connection.is_reported, true)) return;
  wrong_databases_.Add();
  options_.log("database " + connection.from.host,
               {LogLevel::kWarn,
                "resp",
                "a client asked for a database that does not exist, and may go on in another; "
                "change its configuration, or see resp.databases",
                {{"from", connection.from.host}}});
}

void Port::KeepBudget(Connection& changed) {
  constexpr size_t kHarmlessBytes = 4096;
  const size_t before =
      std::exchange(changed.bytes, changed.session->bytes() + changed.backlog_bytes);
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
  const bool is_waiting = !backend_.has_seen_cluster() || !listeners_.is_open();
  backend_.After(is_waiting ? kTickEvery / 10 : kTickEvery, [this] { Tick(); });
  backend_.LookAtCluster();
  runtime::CollectView(runtime_, /*with_ring=*/false,
                       [this](std::optional<runtime::CollectedView> seen) {
                         if (seen)
                           backend_.Post([this, view = std::move(seen->cluster)] { OnView(view); });
                       });
  if (backend_.settings().is_sentinel()) PostSentinelReport();
  commons_.server.script_store.Tick();
  commons_.server.broker.Tick();
  commons_.scheduler.notes().Shrink();
  CheckConnections();
}

void Port::UpdateMetrics() {
  const auto& counts = commons_.scheduler.counts();
  const PutBacks& put_backs = commons_.scheduler.put_backs();
  held_bytes_.Set(bytes_ + commons_.running_bytes + commons_.walk_memory.bytes() +
                  commons_.reply_memory.bytes() + put_backs.held_bytes());
  conflicts_.Set(counts.conflicts);
  unchecked_for_size_.Set(counts.unchecked_for_size);
  unchecked_for_conflicts_.Set(counts.unchecked_for_conflicts);
  undone_scripts_.Set(counts.undone_scripts);
  slow_passes_.Set(counts.slow_passes);
  put_back_.Set(put_backs.counts().put_back);
  unsettled_.Set(put_backs.counts().unsettled);
  blocked_.Set(commons_.scheduler.waiters().size());
  topics_.Set(commons_.server.broker.audience().size());
}

void Port::CheckConnections() {
  std::vector<uint64_t> strangers;
  const Instant now = backend_.Now();
  const bool all_are_welcome = !tls_ && backend_.settings().resp.users.empty();
  for (const auto& [id, connection] : connections_) {
    Session* session = connection->session.get();
    if (session != nullptr) session->DropIfStalled();
    if (all_are_welcome || (session != nullptr && session->dialogue().is_authenticated())) {
      connection->welcome_at = now;
    }
    if (now - connection->welcome_at >= kTimeToAuthenticate) strangers.push_back(id);
    const bool is_stalled = session != nullptr && session->is_backed_up();
    if (is_stalled && ++connection->stalled_ticks == kTicksUntilReadOn) MarkDue(id);
  }
  for (const uint64_t id : strangers) Close(id, "it has not authenticated in time");
}

void Port::Close(uint64_t id, std::string_view why_dropped) {
  const std::unique_ptr<Connection> connection = std::move(connections_.extract(id).mapped());
  const std::shared_ptr<Session>& session = connection->session;
  bytes_ -= connection->bytes;
  open_connections_.Subtract(1);
  if (session != nullptr && connection->probation.is_holding()) session->Withdraw();
  if (session != nullptr) session->Close();
  if (why_dropped.empty() && session != nullptr) why_dropped = session->why_dropped();
  if (why_dropped.empty() && session != nullptr &&
      session->dialogue().client().wrong_passwords > 0) {
    why_dropped = "it has given a wrong user or password";
  }
  if (why_dropped.empty()) return;
  dropped_.Add();
  const std::string why(why_dropped);
  options_.log(connection->from.host + why.substr(0, why.find_first_of("0123456789")),
               {LogLevel::kWarn,
                "resp",
                "a connection was closed: " + why,
                {{"from", connection->from.host}}});
}

Status Port::Listen() {
  KVD_RETURN_IF_ERROR(listeners_.Open());
  for (const Listeners::Listener& each : listeners_.all()) Watch(each.fd, EPOLLIN, kListenersId);
  return OkStatus();
}

void Port::AddTo(observability::MetricsPage& page) const {
  page.AddGauge("kvd_resp_connections", "Open connections of Redis clients.",
                open_connections_.value());
  page.AddGauge("kvd_resp_held_bytes", "Memory of their requests and unread replies.",
                held_bytes_.value());
  page.AddGauge("kvd_resp_blocked_clients", "Connections that wait in a blocking command.",
                blocked_.value());
  page.AddGauge("kvd_resp_channels", "Channels and patterns that have subscribers.",
                topics_.value());
  commons_.server.statistics.AddTo(page);
  commons_.server.slow_commands.AddTo(page);
  page.AddCounter("kvd_resp_undone_scripts_total",
                  "Scripts whose writes were undone, at a limit or after an error.",
                  undone_scripts_.value());
  page.AddCounter("kvd_resp_slow_passes_total",
                  "Times that scripts or large commands were run again on the worker thread.",
                  slow_passes_.value());
  page.AddCounter("kvd_resp_put_back_total",
                  "Pops that were undone, because their reply could not be sent.",
                  put_back_.value());
  page.AddCounter("kvd_resp_unsettled_pops_total",
                  "Pops whose elements may be lost. The log has their keys and the reasons.",
                  unsettled_.value());
  page.AddCounter("kvd_resp_conflicts_total",
                  "Times that commands were run again, because a key had changed meanwhile.",
                  conflicts_.value());
  const auto add_unchecked = [&page](const char* reason, const observability::Gauge& commits) {
    page.AddCounter("kvd_resp_unchecked_listings_total",
                    "Scripts and transactions that listed keys, and wrote without a range check.",
                    commits.value(), {{"reason", reason}});
  };
  add_unchecked("size", unchecked_for_size_);
  add_unchecked("conflicts", unchecked_for_conflicts_);
  page.AddCounter("kvd_resp_dropped_connections_total",
                  "Connections that were closed against their will. The log says why.",
                  dropped_.value());
  page.AddCounter("kvd_resp_wrong_database_total",
                  "Connections that asked for a database that does not exist.",
                  wrong_databases_.value());
}

}  // namespace kvd::resp
