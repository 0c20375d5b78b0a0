#include "tests/simulation/machine/process.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/key_placement.h"
#include "common/sabotage.h"
#include "server/driver/reads.h"
#include "server/node/replicas/replicas.h"
#include "tests/simulation/machine/scan_reader.h"
#include "tests/simulation/rules/sound_copies.h"
#include "tests/simulation/world/recovery.h"

namespace kvd::simulation {
namespace {

constexpr Duration kMeasureEvery = std::chrono::seconds(1);
constexpr uint64_t kDiskBytes = 1ULL << 40U;

// A full, slow or damaged disk is a fault of ours; every other error is the node's.
bool IsExpected(const LogLine& line, const Disk& disk) {
  return line.level != LogLevel::kError || line.message.starts_with("disk is full") ||
         (line.message.starts_with("the data is damaged") &&
          (disk.damage_found_at() != Duration::max() || disk.has_wrong_value())) ||
         line.message.starts_with("the disk is stalled") ||
         line.message.starts_with("peer frame dropped, the disk of the peer is older");
}

bool WasRemoved(const node::Recovery& recovery, const Disk& disk) {
  return recovery.topology && recovery.topology->FindRemoved(disk.node_uuid()) != nullptr;
}

// Each start draws its number of shards anew.
std::vector<partition::StateMachines> DrawShards(const Surroundings& around, Disk& disk) {
  const Swarm& swarm = around.swarm;
  uint32_t count = 1;
  if (swarm.max_shards > 1)
    count += static_cast<uint32_t>(around.world.random().Below(swarm.max_shards));
  disk.SetShards(count);
  std::vector<partition::StateMachines> machines;
  while (machines.size() < count)
    machines.emplace_back(disk.store(), swarm.forget_after, swarm.draft_ms);
  return machines;
}

}  // namespace

Duration LocalClock::Until(Instant instant, Duration world) const {
  const Duration left = instant - At(world);
  if (left <= Duration::zero()) return Duration::zero();
  // Rounded up: a timer never fires early.
  return Duration((left.count() / 1000 + 1) * 1'000'000 / rate_ppm * 1000 + 1000);
}

Process::Process(const Surroundings& around, Options options, Disk& disk)
    : around_(around),
      options_(std::move(options)),
      name_(options_.founding.self.name),
      disk_(disk),
      machines_(DrawShards(around, disk)),
      life_(around.world) {}

std::unique_ptr<Process> Process::Start(const Surroundings& around, Options options, Disk& disk) {
  std::unique_ptr<Process> process(new Process(around, std::move(options), disk));
  if (const Status status = process->Recover(); !status.ok()) {
    const std::string what = process->name_ + " cannot start: " + Message(status);
    around.world.Trace(process->name_, what);
    if (!WasRemoved(process->recovery_, disk)) around.world.Fail(FailureKind::kWrong, what);
    return nullptr;
  }
  around.ledger.Started(process->options_.host, process->name_, disk.binding());
  around.stalled_owners.Started(process->options_.host);
  process->StartThreads();
  return process;
}

Process::~Process() {
  for (auto& [id, call] : std::exchange(calls_, {})) call.done(std::nullopt);
  for (auto& [id, on_update] : std::exchange(watches_, {})) on_update(std::nullopt);
}

Status Process::Recover() {
  KVD_ASSIGN_OR_RETURN(recovery_, RecoverFrom(disk_, machines_, around_.world.random()));
  std::map<PartitionId, Index> applied;
  for (const node::RecoveredReplica& one : recovery_.replicas) {
    applied[one.partition] = one.restored.applied;
    if (one.restored.is_configuration_lost)
      around_.consensus.LostRecord(options_.host, one.partition);
  }
  around_.consensus.Started(options_.host, applied);
  options_.founding.incarnation = disk_.incarnation();
  options_.founding.binding = disk_.binding();
  options_.founding.topology = recovery_.topology;
  options_.founding.fresh_cluster_id = Uuid::Draw(around_.world.random());
  const auto& topology = options_.founding.topology;
  if (!topology) return OkStatus();
  key_tags_ = topology->key_tags;
  if (topology->Find(disk_.node_uuid()) == nullptr) {
    return MakeStatus(StatusCode::kFailedPrecondition, "it is no member of its topology");
  }
  const auto& incarnations = disk_.Kept(storage::KeptRecord::kIncarnations);
  if (incarnations) {
    KVD_ASSIGN_OR_RETURN(incarnations_,
                         topology::IncarnationTable::Decode(*incarnations, topology->cluster_id));
  }
  return topology::CheckTerms(options_.founding.terms, *topology);
}

node::Node::Options Process::NodeOptions() {
  const Swarm& swarm = around_.swarm;
  node::Node::Options options{.founding = options_.founding,
                              .peers = {},
                              .replicas = swarm.replicas,
                              .snapshots = {},
                              .handback = swarm.handback,
                              .system = {},
                              .limits = {.max_inflight_bytes = swarm.max_inflight_bytes,
                                         .max_unapplied_bytes = swarm.max_unapplied_bytes},
                              .recovered = std::move(recovery_.replicas),
                              .tombstones = recovery_.tombstones,
                              .incarnations = std::move(incarnations_),
                              .outvoted = recovery_.outvoted};
  if (swarm.pauses_heartbeats) options.peers.few_members = 0;
  options.recent_event_bytes = swarm.recent_event_bytes;
  for (const auto& shard : machines_) options.recent_changes.push_back(shard.changes());
  if (!swarm.reads_named_keys) options.optimistic_read_tries = 0;
  options.stall_pause = swarm.stall_pause;
  options.system.reconciles = !swarm.steps.strikes();  // The oracle says who is where.
  options.system.removal.remove_after = swarm.remove_after;
  return options;
}

void Process::StartThreads() {
  const auto deliver = std::bind_front(&Process::Deliver, this);
  const auto fatal = std::bind_front(&Process::Fatal, this);
  writer_ =
      std::make_unique<LogWriter>(around_, life_, disk_, LogWriter::Callbacks{deliver, fatal});
  const auto on_flushed = [this] {
    for (const auto& applier : appliers_) applier->ReportFlushed();
  };
  const Applier::Callbacks callbacks{deliver,
                                     on_flushed,
                                     std::bind_front(&Process::NoteFlushed, this),
                                     fatal,
                                     std::bind_front(&Process::Now, this),
                                     std::bind_front(&Process::NoteApplied, this)};
  for (partition::StateMachines& machines : machines_) {
    Hangs& hangs = hangs_.emplace_back(around_.world, life_);
    appliers_.push_back(
        std::make_unique<Applier>(around_, name_, life_, hangs, disk_, machines, callbacks));
  }
  appliers_.front()->FlushLater();
  for (node::Node::Options& options : node::Divide(NodeOptions(), shards())) {
    shards_.push_back({std::make_unique<node::Node>(std::move(options), Now()), {}});
  }
  around_.links.Attach(options_.host, options_.founding.self.peer_address, disk_.node_uuid(),
                       *this);
  for (uint32_t shard = 0; shard < shards(); ++shard) RunAfter(shard, Duration::zero());
  MeasureDisk();
}

void Process::Deliver(const driver::Reports& reports) {
  for (const driver::Report& report : reports) {
    Post(driver::ShardOf(report, shards()), [this, report](node::Node& node, Instant now) {
      const auto* installed = std::get_if<driver::InstallResult>(&report);
      if (installed != nullptr && installed->keys.ok()) NoteInstalled(installed->partition);
      const auto* dropped = std::get_if<driver::DropResult>(&report);
      if (dropped != nullptr) around_.consensus.Dropped(options_.host, dropped->partition);
      driver::Deliver(driver::Report(report), node, now);
    });
  }
}

// Digests are taken of some indexes, the same everywhere, so that there is something to compare.
void Process::NoteApplied(const partition::ApplyJob& job, const partition::Applied& applied) {
  constexpr Index kDigestEvery = 4;
  const PartitionId partition = job.partition;
  around_.truth.Applied(name_, job, applied);
  around_.ledger.Applied(job, applied);
  const Index index = MachinesOf(partition).applied(partition).index;
  around_.consensus.Applied(options_.host, partition, index);
  if (index % kDigestEvery != 0 || disk_.has_wrong_value()) return;
  const auto digest = MachinesOf(partition).Digest(partition);
  if (digest.ok()) around_.truth.Digest(name_, partition, index, *digest);
}

void Process::NoteInstalled(PartitionId partition) {
  const Index index = MachinesOf(partition).applied(partition).index;
  if (index == 0) return;  // It has been dropped meanwhile.
  around_.consensus.Applied(options_.host, partition, index);
  around_.consensus.Flushed(options_.host, partition, index);
  const auto digest = MachinesOf(partition).Digest(partition);
  if (digest.ok()) around_.truth.Digest(name_, partition, index, *digest);
}

void Process::NoteFlushed(std::vector<driver::Flushed> flushed) {
  for (auto& [partition, through, log_bytes] : flushed) {
    around_.consensus.Flushed(options_.host, partition, through);
    if (IsBroken(Rule::kTruncateUnflushed)) through += 10;
  }
  Deliver({flushed.begin(), flushed.end()});
}

void Process::MeasureDisk() {
  const uint64_t used = disk_.log().disk_bytes() + disk_.store().disk_bytes();
  const topology::Disk disk{.used_bytes = used, .capacity_bytes = kDiskBytes};
  headroom_.log_budget = around_.swarm.log_budget;
  PostToAll([this, used, disk, headroom = headroom_](node::Node& node, Instant now) {
    node.OnDisk(used, disk, headroom, now);
    if (!node.shard().is_first()) return;
    if (around_.world.now() >= disk_.damage_found_at()) {
      node.OnDamage(MakeStatus(StatusCode::kDataLoss, "a file is damaged"), now);
    }
    node.SetRestartObstacle(restart_obstacle_);
  });
  life_.After(kMeasureEvery, [this] { MeasureDisk(); });
}

void Process::SetHeadroom(const node::Headroom& headroom) {
  headroom_ = headroom;
}

void Process::StartDraining() {
  PostToAll([](node::Node& node, Instant now) { node.StartDraining(now); });
}

void Process::StopAccepting() {
  PostToAll([](node::Node& node, Instant) { node.StopAccepting(); });
}

void Process::Call(node::Operation operation, Duration budget, CallDone done) {
  const node::CallId id{++last_id_};
  calls_[id].done = std::move(done);
  const uint32_t shard = ShardFor(operation);
  Post(shard, [this, id, operation = std::move(operation), budget](node::Node& node, Instant now) {
    const auto* command = std::get_if<node::Command>(&operation);
    const bool has_own_room = command != nullptr && command->reservation.stamp != 0;
    calls_.at(id).bytes = has_own_room ? 0 : node::SizeOf(operation);
    node.OnCall(id, operation, budget, now);
  });
}

node::WatchId Process::Watch(const node::WatchRequest& request, OnUpdate on_update) {
  const node::WatchId id{++last_id_};
  watches_.emplace(id, std::move(on_update));
  PostToFirst([id, request](node::Node& node, Instant now) { node.OnWatch(id, request, now); });
  return id;
}

void Process::OnWatchSent(node::WatchId id) {
  PostToFirst([id](node::Node& node, Instant now) { node.OnWatchSent(id, now); });
}

void Process::CloseWatch(node::WatchId id) {
  watches_.erase(id);
  PostToFirst([id](node::Node& node, Instant now) { node.OnWatchClosed(id, now); });
}

void Process::SendUpdates(std::vector<node::WatchUpdate> updates) {
  for (node::WatchUpdate& update : updates) {
    const auto watch = watches_.find(update.id);
    if (watch != watches_.end()) OnUpdate(watch->second)(std::move(update));  // It may close.
  }
}

void Process::Hello(const topology::HelloRequest& request, HelloDone done) {
  const topology::HelloId id{++last_id_};
  hellos_.emplace(id, std::move(done));
  PostToFirst([id, request](node::Node& node, Instant now) { node.OnHello(id, request, now); });
}

void Process::HelloAnswer(const std::string& name, const topology::HelloResponse& response) {
  PostToFirst(
      [name, response](node::Node& node, Instant now) { node.OnHelloAnswer(name, response, now); });
}

void Process::TellReports() {
  PostToAll([this](node::Node& node, Instant) {
    if (node.replicas() == nullptr) return;
    for (const auto& report : node.replicas()->Reports()) options_.reconciler.on_report(report);
  });
}

void Process::SendStep(NodeId leader, const node::Step& step) {
  PostToFirst([leader, step](node::Node& node, Instant now) { node.SendStep(leader, step, now); });
}

void Process::OnLinkUp(NodeId peer) {
  around_.world.Trace(name_, fmt::format("link to {} up", peer.value));
  PostToAll([peer](node::Node& node, Instant now) { node.OnLinkUp(peer, now); });
}

void Process::OnLinkDown(NodeId peer) {
  around_.world.Trace(name_, fmt::format("link to {} down", peer.value));
  ++lost_links_[peer];
  PostToAll([peer](node::Node& node, Instant now) { node.OnLinkDown(peer, now); });
}

void Process::OnRefused(NodeId peer) {
  PostToAll([peer](node::Node& node, Instant now) { node.OnRefused(peer, now); });
}

void Process::PostFrame(NodeId peer, const node::Frame& frame) {
  for (const auto& forward : frame.forwards) {
    around_.world.Trace(name_, fmt::format("gets forward {} of {}", forward.id, peer.value));
  }
  for (const auto& reply : frame.replies) {
    around_.world.Trace(name_, fmt::format("gets reply {} of {}", reply.id, peer.value));
  }
  if (shards() == 1) {  // As in the product.
    return Post(node::kFirstShard,
                [peer, frame](node::Node& node, Instant now) { node.OnFrame(peer, frame, now); });
  }
  for (auto& [shard, part] : node::Split(frame, shards())) {
    Post(shard, [peer, part = std::move(part)](node::Node& node, Instant now) {
      node.OnFrame(peer, part, now);
    });
  }
}

void Process::OnNotSent(const std::vector<uint64_t>& forward_ids) {
  if (forward_ids.empty()) return;
  Post(node::ShardOfNumber(forward_ids.front(), shards()),
       [forward_ids](node::Node& node, Instant now) { node.OnNotSent(forward_ids, now); });
}

uint32_t Process::ShardFor(const node::Operation& operation) const {
  if (std::holds_alternative<node::Administer>(operation)) return node::kFirstShard;
  if (const auto* scan = std::get_if<node::Scan>(&operation)) {
    const auto any_turn = static_cast<uint64_t>(Milliseconds(Now().time_since_epoch()));
    return node::ShardOfScan(*scan, any_turn, shards(), around_.swarm.partitions);
  }
  const KeyPlacement placement{.partitions = around_.swarm.partitions, .tags = key_tags_};
  return node::ShardOf(placement.PartitionOf(KeyOf(operation)), shards());
}

uint64_t Process::HeardLogOf(const Uuid& node) const {
  const auto heard = [&](const Shard& shard) { return shard.node->HeardLogOf(node); };
  return heard(*std::ranges::min_element(shards_, {}, heard));
}

bool Process::AllOf(const std::function<bool(const node::Node&)>& holds) const {
  return std::ranges::all_of(shards_, [&](const Shard& shard) { return holds(*shard.node); });
}

bool Process::Permits(Feature feature) const {
  return AllOf([feature](const node::Node& node) {
    return node.topology() != nullptr && node.topology()->Permits(feature);
  });
}

node::ClusterView Process::View() const {
  node::ClusterView view = node().ViewCluster(Now());
  for (size_t i = 1; i < shards_.size(); ++i) {
    node::Merge(view, shards_[i].node->ViewCluster(Now()));
  }
  return view;
}

std::optional<node::RingView> Process::ViewRing() const {
  std::optional<node::RingView> view = node().ViewRing(Now());
  for (uint32_t i = 1; view && i < shards(); ++i) {
    const auto other = shards_[i].node->ViewRing(Now());
    if (other) node::Merge(*view, *other, {.index = i, .count = shards()});
  }
  return view;
}

void Process::PostToAll(const Event& event) {
  for (uint32_t shard = 0; shard < shards(); ++shard) Post(shard, event);
}

void Process::Post(uint32_t shard, Event event) {
  shards_[shard].mailbox.push_back(std::move(event));
  const Duration lag = shard == node::kFirstShard ? lag_ + first_shard_lag_ : lag_;
  RunAfter(shard, lag + around_.world.Between(Duration::zero(), std::chrono::microseconds(100)));
}

void Process::RunAfter(uint32_t shard, Duration delay) {
  const Duration at = around_.world.now() + delay;
  if (at >= shards_[shard].run_at) return;
  shards_[shard].run_at = at;
  hangs_[shard].loop.After(delay, [this, shard, at] {
    if (shards_[shard].run_at == at) Run(shard);  // Else an earlier run took its place.
  });
}

void Process::Run(uint32_t shard) {
  shards_[shard].run_at = Duration::max();
  node::Node& node = *shards_[shard].node;
  const Instant now = Now();
  node.OnWallClock(around_.clocks.Of(name_), now);
  node::ShardUsage others;
  for (const Shard& other : shards_) {
    if (other.node.get() == &node) continue;
    const node::ShardUsage usage = other.node->usage();
    for (const auto amount : node::kAmounts) others.*amount += usage.*amount;
  }
  node.SetUsageOfOtherShards(others);
  for (const Event& event : std::exchange(shards_[shard].mailbox, {})) event(node, now);
  node.Advance(now);
  around_.clocks.NoteVoters(node);
  TakeEffects(node, now);
  around_.stalled_owners.Stepped(options_.host, node, now, machines_[shard], hangs_[shard].applier);
  uint64_t held = 0;
  uint64_t largest = 0;
  for (const auto& [id, call] : calls_) {
    held += call.bytes;
    largest = std::max(largest, call.bytes);
  }
  // An idle node lets one operation in that alone exceeds the limit.
  if (held > around_.swarm.max_inflight_bytes + shards_.size() * largest) {
    around_.world.Fail(FailureKind::kWrong,
                       fmt::format("{} holds {} bytes of requests", name_, held));
  }
  CheckShown();
  if (const Instant wake = node.NextWakeAt(); wake != Instant::max()) {
    RunAfter(shard, lag_ + options_.clock.Until(wake, around_.world.now()));
  }
}

void Process::TakeEffects(node::Node& node, Instant now) {
  const uint32_t shard = node.shard().index;
  const auto answer = [&](const node::ReadJob& job) {
    const auto value = appliers_[shard]->Peek(job);
    if (value) node.OnRead(job.ticket, *value, now);
    return value.has_value();
  };
  node::Effects effects =
      node.TakeEffects([&](node::Node::Reads& reads) { std::erase_if(reads.values, answer); });
  around_.consensus.Stepped(options_.host, node, effects);
  CheckSoundCopies(around_.world, around_.consensus, node, effects);
  around_.catch_up.Stepped(node, effects);
  snapshot_limit_.Stepped(around_.world, effects);
  driver::CarryOut(shard, effects, *this, *this);
}

void Process::Log(const LogLine& line) {
  around_.world.Trace(name_, line.message);
  if (!IsExpected(line, disk_))
    around_.world.Fail(FailureKind::kWrong, name_ + " says " + line.message);
}

void Process::Write(driver::LogJob job) {
  const auto* topology = std::get_if<topology::Topology>(&job);
  if (topology != nullptr) key_tags_ = topology->key_tags;
  if (const auto* truncations = std::get_if<driver::LogTruncations>(&job)) {
    for (const auto& prefix : *truncations) around_.consensus.Truncates(options_.host, prefix);
  }
  writer_->Write(std::move(job));
}

void Process::Scan(node::ScanJob job) {
  const bool is_late = around_.swarm.late_errand_ppm != 0 && !around_.network.is_calm() &&
                       around_.world.random().Chance(around_.swarm.late_errand_ppm);
  const Duration queued = is_late ? 10 * around_.swarm.delay_max : Duration::zero();
  Hang& readers = ReadersFor(job.ticket);
  readers.After(queued + around_.DrawWriteTime(), [this, due = std::move(job)] {
    Deliver({driver::ScanResult{due.ticket,
                                ReadScanJob(around_, disk_.store(), scan_snapshots_, due)}});
  });
}

void Process::Scan(node::EventsJob job) {
  Hang& readers = ReadersFor(job.ticket);
  readers.After(around_.DrawWriteTime(), [this, due = std::move(job)] {
    Deliver({driver::EventsResult{due.ticket,
                                  ReadEventsJob(around_, disk_.store(), disk_.log(), due)}});
  });
}

void Process::Check(node::CheckJob job) {
  life_.After(around_.DrawReadTime(), [this, due = std::move(job)] {
    Deliver({driver::CheckReplica(disk_.store(), due)});
  });
}

void Process::SendToShard(uint32_t shard, node::ShardMessage message) {
  Post(shard, [sent = std::move(message)](node::Node& node, Instant now) {
    node.OnShardMessage(sent, now);
  });
}

void Process::Send(std::vector<std::pair<NodeId, node::Frame>> frames) {
  for (auto& [peer, frame] : frames) {
    frame.log = disk_.LogNow();
    Abstain(frame);
    around_.links.Send(options_.host, peer, std::move(frame));
  }
}

void Process::AnswerHello(topology::HelloId id, topology::HelloResponse response) {
  around_.ledger.SaidBound(options_.host, disk_.node_uuid(), response.bound);
  const auto hello = hellos_.extract(id);
  if (!hello) return around_.world.Fail(FailureKind::kWrong, name_ + " answered a Hello twice");
  hello.mapped()(std::move(response));
}

void Process::AnswerCalls(std::vector<node::CallAnswer> answers) {
  for (auto& [call, answer] : answers) Answer(call, std::move(answer));
}

void Process::Answer(node::CallId id, node::Answer answer) {
  if (IsBroken(Rule::kForgetAnswer) && around_.world.random().Chance(5'000)) return;
  const auto call = calls_.extract(id);
  if (!call) {
    return around_.world.Fail(FailureKind::kWrong,
                              fmt::format("{} answered call {} twice", name_, id.value));
  }
  call.mapped().done(std::move(answer));
}

void Process::CheckShown() {
  const topology::Topology* const topology = node().topology();
  if (topology == nullptr || topology->epoch == shown_) return;
  shown_ = topology->epoch;
  around_.ledger.Shows(options_.host, node().ViewCluster(Now()),
                       topology::EncodeTopology(*topology));
}

void Process::Fatal(const Status& status) {
  around_.world.Trace(name_, "stops at once: " + Message(status));
  if (status.code() == StatusCode::kDataLoss) {
    around_.world.Fail(FailureKind::kWrong, name_ + ": " + Message(status));
  }
  options_.on_fatal();
}

}  // namespace kvd::simulation
