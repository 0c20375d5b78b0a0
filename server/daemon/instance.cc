#include "server/daemon/instance.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "common/clock_index.h"
#include "common/release.h"
#include "config/facts.h"
#include "server/daemon/process/log_lines.h"
#include "server/daemon/process/system_random.h"
#include "server/daemon/process/timeout_extender.h"
#include "server/daemon/setup/module_options.h"
#include "server/daemon/setup/ports.h"
#include "server/daemon/setup/reach.h"
#include "server/rpc/transport/file_budget.h"
#include "server/runtime/collect_view.h"

namespace kvd::daemon {
namespace {

// Whether `key` is a TLS or authorization setting that can be reloaded.
bool IsOfAccess(std::string_view key) {
  return key == "tls.ca_file" || key == "tls.cert_file" || key == "tls.key_file" ||
         key.starts_with("auth.") || key.starts_with("resp.users");
}

// How long a stopping node waits to hand over its partitions. An election takes milliseconds.
constexpr Duration kHandOverTime = std::chrono::seconds(2);

// The minimum time that a stopping node gives clients to read responses, even past drain_grace.
constexpr Duration kLastAnswers = std::chrono::seconds(1);

// A generous estimate of how long the final flush of in-memory data takes at shutdown.
constexpr Duration kFlushTime = std::chrono::minutes(1);

// Whether an operator made the node leave. False for a node removed as lost, which may rejoin.
bool IsSentAway(const topology::Topology& topology, const Uuid& node) {
  const auto* removed = topology.FindRemoved(node);
  if (removed == nullptr) return false;
  const auto latest =
      std::find_if(topology.jobs.rbegin(), topology.jobs.rend(),
                   [&](const topology::Job& job) { return job.Concerns(removed->id); });
  return latest != topology.jobs.rend() && latest->kind != topology::JobKind::kRemove;
}

std::string WhatIsAwaited(const node::ClusterView& view) {
  if (!view.waiting_for.empty() || view.leaderless == 0) return view.waiting_for;
  return "waiting for a majority of the nodes";
}

// A node that discarded its damaged data rejoins its old cluster and never founds a new one.
void JoinAgain(const topology::Topology& before, topology::Founding::Options& founding) {
  if (!founding.cluster_id) founding.cluster_id = before.cluster_id;
  for (const topology::Member& member : before.members) {
    const auto& address = member.card.peer_address;
    const bool is_listed = std::ranges::find(founding.peers, address,
                                             &topology::Peer::peer_address) != founding.peers.end();
    if (!is_listed && member.card.name != founding.self.name) founding.join.push_back(address);
  }
}

LogLevel ChangeLogLevel(observability::LineLogger& logger, LogLevel level,
                        const std::string& asked_by) {
  // Switch to kInfo so that this line is always written: it tells readers how detailed the log is.
  const LogLevel before = logger.SetLevel(LogLevel::kInfo);
  logger.Write(InfoLine("log level changed until the next restart or reload",
                        {{"before", std::string(config::NameOf(config::kLogLevels, before))},
                         {"after", std::string(config::NameOf(config::kLogLevels, level))},
                         {"asked_by", asked_by}}));
  (void)logger.SetLevel(level);
  return before;
}

// Replicas apply the same entries, and would all be slowed down by a flush at the same moment. Each
// process therefore flushes somewhat early, at a random pace. That also keeps RocksDB's
// memtable from overflowing into a second, small file.
runtime::FlushEvery DrawFlushEvery(const storage::Sizing& sizing) {
  const auto per_mille = static_cast<uint32_t>(700 + SystemRandom().Below(200));
  return {.interval = runtime::FlushEvery{}.interval * per_mille / 1000,
          .bytes = sizing.write_buffer_bytes * per_mille / 1000};
}

}  // namespace

Instance::~Instance() {
  watchdog_.reset();
  observation_.reset();
  if (resp_ != nullptr) resp_->Stop(Duration::zero());
  if (server_ != nullptr) server_->Stop(Duration::zero());
  if (runtime_ != nullptr) runtime_->Stop();
}

OrFailure<std::unique_ptr<Instance>> Instance::Start(const Setup& setup, ReadSetup read_setup,
                                                     observability::LineLogger& logger,
                                                     const ServiceManager& manager) {
  KVD_ASSIGN_OR_FAIL(const MaybeCertificates certificates, CertificatesOf(setup));
  if (auto taken = WhatIsTaken(setup.node)) return *std::move(taken);
  std::unique_ptr<Instance> instance(new Instance(setup, logger, manager));
  instance->read_setup_ = std::move(read_setup);
  KVD_ASSIGN_OR_FAIL(NodeData::Recovered recovered, instance->data_.Open());
  if (auto failure = instance->Serve(std::move(recovered), certificates)) return *failure;
  return instance;
}

node::Node::Options Instance::NodeOptions(NodeData::Recovered recovered,
                                          const std::string& unreached) const {
  Random random = SystemRandom();
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const storage::NodeIdentity& identity = data_.identity();
  node::Node::Options options{
      .founding = {.self = {.name = setup_.node.name,
                            .uuid = identity.node_uuid,
                            .address = setup_.node.address.ToString(),
                            .peer_address = setup_.node.peer_address.ToString(),
                            .zone = setup_.node.zone},
                   .incarnation = identity.incarnation,
                   .terms = TermsOf(setup_.file),
                   .peers = PeersOf(setup_),
                   .join = JoinOf(setup_),
                   .cluster_id = setup_.file.cluster.id,
                   .binding = {.cluster_id = identity.cluster_id, .founder = identity.founder_uuid},
                   .topology = recovered.node.topology,
                   .fresh_cluster_id = Uuid::Draw(random),
                   .unreached = unreached,
                   .max_feature_level = setup_.max_feature_level,
                   .default_first_index = IndexOfTime(static_cast<UnixMillis>(now.count()))},
      .peers = {.heartbeat_interval = setup_.file.topology.heartbeat_interval,
                .detector = {.connecting = setup_.file.timeouts.peer_connect}},
      .replicas = {},
      .snapshots = {},
      .handback = {.first = setup_.file.topology.handback_after},
      .system = SystemOf(setup_.file),
      .limits = LimitsOf(setup_.file),
      .recovered = std::move(recovered.node.replicas),
      .tombstones = std::move(recovered.node.tombstones),
      .incarnations = std::move(recovered.incarnations),
      .outvoted = std::move(recovered.node.outvoted),
      .was_damaged = data_.on_disk().was_damaged(),
      .crashed_ago = data_.RecordStart()};
  const auto& before = data_.renewal().before();
  if (before && !options.founding.topology) JoinAgain(*before, options.founding);
  return options;
}

void Instance::ExamineFiles() const {
  const auto what = rpc::WhatDoesNotFit(setup_.file.limits.max_connections, rpc::FilesAllowed());
  if (what) logger_.Write(WarningLine(*what));
}

std::optional<ExitError> Instance::Serve(NodeData::Recovered recovered,
                                         const MaybeCertificates& certificates) {
  // A warning if other machines are known to be unable to reach this node, and otherwise empty.
  const std::string unreached = WhyNobodyGetsHere(setup_).value_or("");
  if (!unreached.empty()) logger_.Write(WarningLine(unreached));
  ExamineFiles();
  if (const auto line = DescribeMemory(setup_.file, setup_.memory)) logger_.Write(*line);
  const std::optional<topology::Topology> stored = recovered.node.topology;
  const EffectiveAccess access = StartAccess(stored);
  began_without_cluster_ = !stored;
  runtime_ = std::make_unique<runtime::Runtime>(
      runtime::Runtime::Options{
          .node = NodeOptions(std::move(recovered), unreached),
          .flush_every = DrawFlushEvery(data_.sizing()),
          .measure_disk = std::bind_front(&NodeData::Measure, &data_),
          .on_applied = [this](Duration took) { data_.metrics().NoteApplied(took); },
          .on_fatal = [this](const Status& status) { data_.Fail(status); },
          .on_condemned = [this](const std::string& why) { data_.Condemn(why); },
          .on_removed = [] { kill(getpid(), SIGTERM); },
          .on_renew =
              [this] {
                if (data_.WhyNotRenew(read_setup_()).empty()) data_.TryRenewal();
              },
          .why_not_renew = [this] { return data_.WhyNotRenew(read_setup_()); },
          .on_topology = [this](const topology::Topology& topology) { OnTopology(topology); }},
      data_.log(), data_.dir(), data_.machines(), clock_, logger_);
  Secure(certificates);
  server_ = std::make_unique<rpc::Server>(
      rpc::Server::Options{
          .listen = setup_.node.listen.ToString(),
          .peer_listen = setup_.node.peer_listen.ToString(),
          .self = data_.identity().node_uuid,
          .peer_connect = setup_.file.timeouts.peer_connect,
          .max_connections = setup_.file.limits.max_connections,
          .max_inflight_bytes = setup_.file.limits.max_inflight_bytes,
          .reflection = ServesReflection(setup_),
          .rules = access.rules(),
          .tuning = {.node = setup_.node.name,
                     .set_log_level =
                         [&logger = logger_](LogLevel level, const std::string& asked_by) {
                           return ChangeLogLevel(logger, level, asked_by);
                         },
                     .cache_needs = [this] { return data_.cache_needs(); }},
          .client_loops = setup_.threads.client_loops,
          .link_loops = setup_.threads.link_loops},
      *credentials_, *runtime_, logger_);
  if (auto failure = OpenRespPort(certificates, access.resp_settings())) return failure;
  if (resp_ != nullptr && stored) resp_->OnTopology(*stored);
  if (auto failure = BeObserved()) return failure;
  if (const Status started = server_->Start(); !started.ok()) {
    observation_.reset();  // Otherwise WhatIsTaken() would report our own ports.
    resp_.reset();
    // Another process took a port after the first check, and gRPC does not report which.
    return WhatIsTaken(setup_.node).value_or(ExitError{kPortInUse, Message(started)});
  }
  if (certificate_watch_ != nullptr) certificate_watch_->Start();
  runtime_->Start(*server_);
  TellConfigured(/*reload_failed=*/false);
  if (resp_ != nullptr) resp_->Start();
  LogServing();
  NotifyReady();
  return std::nullopt;
}

void Instance::Secure(const MaybeCertificates& certificates) {
  if (!certificates) {
    credentials_ = std::make_unique<rpc::Credentials>();
    return;
  }
  credentials_ = std::make_unique<rpc::Credentials>(
      rpc::Credentials::Tls{.certificates = *certificates,
                            .uri_prefix = setup_.node.uri_prefix,
                            .asks_clients = setup_.file.tls.mode == config::TlsMode::kMutual});
  certificate_watch_ = std::make_unique<CertificateWatch>(
      CertificateWatch::Options{.files = FilesOf(setup_.node),
                                .uri = UriOf(setup_.node),
                                .in_effect = *certificates,
                                .use =
                                    [this](const security::Certificates& fresh) {
                                      credentials_->Renew(fresh);
                                      if (resp_ != nullptr) resp_->Renew(fresh);
                                    },
                                .on_valid = [this] { NoteValidCertificates(); }},
      logger_);
  if (const auto refused = WhatClientsRefuse(setup_, *certificates)) {
    logger_.Write(WarningLine(*refused));
  }
}

std::optional<ExitError> Instance::OpenRespPort(const MaybeCertificates& certificates,
                                                resp::Settings settings) {
  const auto& at = setup_.node.resp_listen;
  if (!at) return std::nullopt;
  const auto log = [this](const std::string& same, LogLine line) {
    server_->refusals().Tell("resp " + same, std::move(line));
  };
  const char* const notes_folder = std::getenv("KVD_NOTES_DIR");
  auto opened = resp::Port::Open(
      {.redis = *at,
       .advertised = setup_.node.resp_advertise,
       .sentinel = setup_.node.sentinel_listen},
      {.settings = std::move(settings),
       .certificates = certificates,
       .asks_clients = credentials_->asks_clients(),
       .seed = SystemRandom().Next(),
       .threads = setup_.threads.resp_threads,
       .notes = {.folder = notes_folder != nullptr ? notes_folder : "",
                 .node = data_.identity().node_uuid,
                 .starts = data_.identity().incarnation.counter,
                 .fallback_path = data_.dir().pop_notes_path()},
       .connections_allowed =
           [] {
             return rpc::ConnectionsWithin(rpc::FilesAllowed(), rpc::Refusals::Port::kClients) / 4;
           },
       .log = log},
      server_->gateway(), *runtime_);
  if (!opened.ok()) return ExitError{kPortInUse, Message(opened.status())};
  resp_ = *std::move(opened);
  return std::nullopt;
}

std::optional<ExitError> Instance::BeObserved() {
  const auto& at = setup_.node.http_listen;
  if (!at) return std::nullopt;
  auto serving = Observation::Serve(*at, {.runtime = *runtime_,
                                          .server = *server_,
                                          .resp = resp_.get(),
                                          .storage = data_.metrics(),
                                          .store = data_.store(),
                                          .on_disk = data_.on_disk(),
                                          .logger = logger_});
  if (!serving.ok()) {
    resp_.reset();
    return WhatIsTaken(setup_.node)
        .value_or(ExitError{kPortInUse, "http_listen: " + Message(serving.status())});
  }
  observation_ = *std::move(serving);
  return std::nullopt;
}

void Instance::LogServing() const {
  LogLine line =
      InfoLine(fmt::format("kvd {} serves", ReleaseVersion()),
               {{"cluster", setup_.file.cluster.name},
                {"address", setup_.node.listen.ToString()},
                {"peer_address", setup_.node.peer_listen.ToString()},
                {"tls", std::string(config::NameOf(config::kTlsModes, setup_.file.tls.mode))}});
  if (observation_ != nullptr) {
    line.fields.emplace_back("http_address", observation_->address().ToString());
  }
  if (resp_ != nullptr) line.fields.emplace_back("resp_address", resp_->address().ToString());
  line.fields.emplace_back("data_dir", data_.dir().path());
  line.fields.emplace_back("uuid", data_.identity().node_uuid.ToString());
  line.fields.emplace_back("boot", data_.identity().incarnation.counter);
  logger_.Write(line);
}

// Tells the service manager that kvd is ready, even if the node has yet to found or join a cluster.
// That wait has no time limit, so the manager's start timeout must not apply to it.
void Instance::NotifyReady() {
  if (!manager_.listens()) return;
  if (const Status said = manager_.Say({{"READY", "1"}, {"STATUS", "started"}}); !said.ok()) {
    logger_.Write(
        WarningLine("the service manager does not learn that kvd is ready: " + Message(said)));
  }
  std::vector<Watchdog::Part> parts = PartsOf(*runtime_);
  if (resp_ != nullptr) {
    parts.push_back({"the Redis port", [&port = *resp_](Watchdog::Answer answer) {
                       port.InNextTurn([answer = std::move(answer)] { answer({}); });
                     }});
  }
  watchdog_.emplace(std::move(parts)).Start(manager_);
}

void Instance::StartDraining() {
  main_.Check();
  watchdog_.reset();
  const Duration at_most = setup_.file.timeouts.drain_delay + setup_.file.timeouts.drain_grace;
  (void)manager_.Say({{"STOPPING", "1"},
                      {"STATUS", "draining"},
                      {"EXTEND_TIMEOUT_USEC", Microseconds(at_most + kFlushTime)}});
  server_->SetServing(false);
  runtime_->PostToAll([](node::Node& node, Instant now) { node.StartDraining(now); });
}

Status Instance::Stop(Duration grace) {
  main_.Check();
  const Instant deadline = clock_.Now() + grace;
  const auto left = [&] { return std::max(Duration::zero(), deadline - clock_.Now()); };
  const auto idle = [](const node::Node& node) { return node.IsIdle(); };
  // Hand over ownership first. Operations are still served meanwhile, by the old or the new owner.
  (void)runtime_->WaitUntil([](const node::Node& node) { return node.HasHandedOver(); },
                            std::min(left(), kHandOverTime));
  if (resp_ != nullptr) resp_->Drain(left());
  server_->SendClientsAway(left());
  if (resp_ != nullptr) resp_->Stop(left());
  runtime_->PostToAll([](node::Node& node, Instant) { node.StopAccepting(); });
  // Operations that peers forwarded are not client calls here, so wait until the node is idle. It
  // becomes idle before its last replies are dispatched; the second wait returns only after that.
  if (runtime_->WaitUntil(idle, left())) {
    (void)runtime_->WaitUntil(idle, left());
  } else {
    runtime_->PostToAll([](node::Node& node, Instant now) { node.GiveUp(now); });
  }
  server_->Stop(std::max(left(), kLastAnswers));
  observation_.reset();
  // Closing flushes the in-memory data, which can take long.
  const TimeoutExtender extender(manager_, "closing the data", WorkOfProcess);
  runtime_->Stop();
  return data_.Close();
}

bool Instance::WasSentAway() const {
  const auto topology = data_.ReadTopology();
  return topology && IsSentAway(*topology, data_.identity().node_uuid);
}

std::string Instance::AwaitService(Duration limit) {
  const Instant until = clock_.Now() + limit;
  while (true) {
    std::promise<std::optional<runtime::CollectedView>> told;
    auto answer = told.get_future();
    runtime::CollectView(
        *runtime_, /*with_ring=*/false,
        [told = std::move(told)](auto seen) mutable { told.set_value(std::move(seen)); });
    const auto seen = answer.get();
    std::string awaited = seen ? WhatIsAwaited(seen->cluster) : "it is busy";
    // A new cluster already serves, but also wait until its partitions have their preferred owners.
    const bool is_settled = awaited.empty() && seen && !seen->cluster.settling;
    if (is_settled || clock_.Now() >= until) return awaited;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void Instance::LogState() {
  main_.Check();
  runtime_->PostToAll([this](node::Node& node, Instant now) {
    logger_.Write(
        InfoLine("shard, as asked by SIGUSR2",
                 {{"shard", node.shard().index},
                  {"next_wake_ms", (node.NextWakeAt() - now) / std::chrono::milliseconds(1)}}));
  });
  runtime::CollectView(
      *runtime_, /*with_ring=*/false, [this](const std::optional<runtime::CollectedView>& seen) {
        if (!seen) return;
        const node::ClusterView& view = seen->cluster;
        logger_.Write(
            InfoLine(view.waiting_for.empty() ? "state, as asked by SIGUSR2" : view.waiting_for,
                     {{"epoch", view.epoch.value}}));
        for (const node::NodeView& each : view.nodes) {
          logger_.Write(
              InfoLine("node, as seen from here", {{"name", each.card.name},
                                                   {"state", std::string(NameOf(each.state))},
                                                   {"reason", each.silent_reason},
                                                   {"owned", each.owned},
                                                   {"keys", each.load ? each.load->keys : 0}}));
        }
      });
}

void Instance::SetAccess(const Setup& setup) {
  setup_.file.auth = setup.file.auth;
  setup_.file.resp.users = setup.file.resp.users;
  if (certificate_watch_ == nullptr) return;
  setup_.file.tls.ca_file = setup.file.tls.ca_file;
  setup_.file.tls.cert_file = setup.file.tls.cert_file;
  setup_.file.tls.key_file = setup.file.tls.key_file;
  certificate_watch_->SetFiles(FilesOf(setup.node));
}

// A node that has discarded its damaged data still knows whom to refuse.
EffectiveAccess Instance::StartAccess(const std::optional<topology::Topology>& stored) {
  const absl::MutexLock lock(&configured_mu_);
  access_.SetFile(setup_);
  const auto& topology = stored ? stored : data_.renewal().before();
  if (topology) access_.SetCluster(*topology);
  if (const auto line = access_.DescribeIgnored()) logger_.Write(*line);
  return access_;
}

void Instance::ReloadAccess() {
  const absl::MutexLock lock(&configured_mu_);
  access_.SetFile(setup_);
  EnforceAccess();
}

void Instance::OnTopology(const topology::Topology& topology) {
  if (resp_ != nullptr) resp_->OnTopology(topology);
  if (began_without_cluster_ && topology.epoch == topology::kFoundingEpoch &&
      !has_founded_.exchange(true)) {
    logger_.Write(InfoLine(
        "this start has founded a new, empty cluster; if you expected keys, check data_dir",
        {{"cluster", topology.cluster_name}, {"data_dir", AbsoluteDataDir(setup_)}}));
  }
  const absl::MutexLock lock(&configured_mu_);
  if (!access_.SetCluster(topology)) return;
  if (topology.access != topology::HeldAccess()) {
    logger_.Write(InfoLine("access changed", {{"revision", topology.access.revision}}));
  }
  EnforceAccess();
  PostConfigured();
}

void Instance::EnforceAccess() {
  server_->SetRules(access_.rules());
  if (resp_ != nullptr) resp_->SetSettings(access_.resp_settings());
  if (const auto line = access_.DescribeIgnored()) logger_.Write(*line);
}

void Instance::TellConfigured(bool reload_failed) {
  const absl::MutexLock lock(&configured_mu_);
  configured_ = {.reload_failed = reload_failed,
                 .shutdown_scheduled = shutdown_.IsNear(std::chrono::system_clock::now()),
                 .memory_needed_bytes = setup_.memory.needed_bytes,
                 .memory_limit_bytes = setup_.memory.limit_bytes,
                 .started_by = setup_.started_by};
  PostConfigured();
}

void Instance::ReportScheduledShutdown() {
  main_.Check();
  const bool is_near = shutdown_.IsNear(std::chrono::system_clock::now());
  const absl::MutexLock lock(&configured_mu_);
  if (std::exchange(configured_.shutdown_scheduled, is_near) != is_near) PostConfigured();
}

// Reads under the lock, so that a renewal at the same moment has the last word.
void Instance::CheckCertificates(const Setup& setup) {
  const absl::MutexLock lock(&configured_mu_);
  const auto certificates = CertificatesOf(setup);
  const auto* failure = std::get_if<ExitError>(&certificates);
  certificates_failed_ = failure != nullptr;
  if (failure == nullptr) return;
  logger_.Write(
      ErrorLine("certificate not reloaded, and the next start would fail: " + failure->message));
}

void Instance::NoteValidCertificates() {
  const absl::MutexLock lock(&configured_mu_);
  if (std::exchange(certificates_failed_, false)) PostConfigured();
}

void Instance::PostConfigured() {
  node::Configured configured = configured_;
  configured.reload_failed = configured.reload_failed || certificates_failed_;
  access_.AddTo(configured);
  // This thread must not run the node, whose next topology would need the lock.
  for (uint32_t shard = 0; shard < runtime_->shards(); ++shard) {
    runtime_->Enqueue(shard,
                      [configured](node::Node& node, Instant) { node.SetConfigured(configured); });
  }
}

std::vector<std::string> Instance::Reload(const Setup& setup) {
  main_.Check();
  const auto changes = config::Compare(setup_.file, setup.file);
  std::vector<std::string> need_restart;
  // A new tls.mode needs a restart, and a file written for it may have no access rules. Keep the
  // old rules in that case.
  // The same holds for users, if the file is for another address of the port for Redis clients.
  const bool access_applies = setup.file.tls.mode == setup_.file.tls.mode &&
                              !config::WhyRespIsExposed(setup.file, setup_.node);
  for (const config::SettingChange& change : changes) {
    if (change.key == "cluster.replication") {
      logger_.Write(
          WarningLine("configuration not changed: kvctl replicas sets this number",
                      {{"key", change.key}, {"before", change.before}, {"after", change.after}}));
      continue;
    }
    const auto starts_with = [&](std::string_view prefix) {
      return change.key.starts_with(prefix);
    };
    const bool applies = change.key == "log.level" || change.key == "log.slow" ||
                         (starts_with("resp.") && !IsOfAccess(change.key)) ||
                         starts_with("limits.") || starts_with("timeouts.request") ||
                         starts_with("timeouts.drain") ||
                         (access_applies && IsOfAccess(change.key));
    const bool is_first_id = change.key == "cluster.id" && !setup_.file.cluster.id;
    const bool fixed = starts_with("cluster.") && !is_first_id;
    const bool is_secret = change.key.ends_with("password_sha256");
    if (!applies && !fixed) need_restart.push_back(change.key);
    logger_.Write({fixed ? LogLevel::kWarn : LogLevel::kInfo,
                   "daemon",
                   fixed ? "configuration not changed: this is fixed when a cluster is founded; "
                           "put it back, or the next start is refused"
                   : applies ? "configuration changed"
                             : "configuration changed, needs a restart",
                   {{"key", change.key},
                    {"before", is_secret ? "hidden" : change.before},
                    {"after", is_secret ? "hidden" : change.after}}});
  }
  (void)logger_.SetLevel(setup.node.log_level);
  // Store only the applied settings, so that the next reload reports the other changes again.
  config::TimeoutSettings timeouts = setup.file.timeouts;
  timeouts.peer_connect = setup_.file.timeouts.peer_connect;
  const uint32_t before = std::exchange(setup_.file.limits, setup.file.limits).max_connections;
  setup_.file.timeouts = timeouts;
  setup_.file.log.level = setup.file.log.level;
  if (access_applies) SetAccess(setup);
  setup_.file.log.slow = setup.file.log.slow;
  runtime_->PostToAll(
      [in_effect = LimitsOf(setup.file)](node::Node& node, Instant) { node.SetLimits(in_effect); });
  server_->SetMaxConnections(setup_.file.limits.max_connections);
  if (before != setup_.file.limits.max_connections) ExamineFiles();
  server_->SetMaxInflightBytes(setup_.file.limits.max_inflight_bytes);
  setup_.memory = {MemoryNeededBy(setup_.file), setup.memory.limit_bytes};
  if (const auto line = DescribeMemory(setup_.file, setup_.memory)) logger_.Write(*line);
  auto users = std::move(setup_.file.resp.users);  // SetAccess() decides about these.
  setup_.file.resp = setup.file.resp;
  setup_.file.resp.users = std::move(users);
  ReloadAccess();
  CheckCertificates(setup);
  TellConfigured(/*reload_failed=*/false);
  return need_restart;
}

}  // namespace kvd::daemon
