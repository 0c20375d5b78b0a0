// One run of a node on a machine: the product's Node, or several as its shards, with the driver
// around them, which does what runtime and daemon do, in the same order: per shard a mailbox, a
// loop that handles what is in it and carries out the effects, and an applier; one log writer; and
// recovery before all that.
//
// Threading: one world, one thread.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/features.h"
#include "server/driver/host.h"
#include "server/node/node.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/reads/scan_snapshots.h"
#include "tests/simulation/machine/applier.h"
#include "tests/simulation/machine/hang.h"
#include "tests/simulation/machine/log_writer.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/rules/catch_up.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/life.h"

namespace kvd::simulation {

// A machine's monotonic clock: starts anywhere, and runs a little fast or slow.
struct LocalClock {
  Duration offset{};
  int64_t rate_ppm = 1'000'000;

  [[nodiscard]] Instant At(Duration world) const {
    return Instant(offset + Duration(world.count() / 1000 * rate_ppm / 1000));
  }
  // Until this clock shows `instant`, in the world's time.
  [[nodiscard]] Duration Until(Instant instant, Duration world) const;
};

// How a client's call ended: answered, or the connection was reset (nullopt).
using CallDone = std::function<void(std::optional<node::Answer>)>;

// Gets the updates of a watch; nullopt: the connection was reset.
using OnUpdate = std::function<void(std::optional<node::WatchUpdate>)>;

// Sends a Hello to a node, by name.
using HelloSender = std::function<void(const topology::FoundingEffects::Hello&)>;

// Whoever is told of groups and asks for steps.
struct Reconciler {
  std::function<void(const node::GroupReport&)> on_report;
  std::function<void(const node::StepAnswer&)> on_answer;
};

class Process final : public LinkUser, private driver::Host, private driver::Transport {
 public:
  struct Options {
    HostId host;
    LocalClock clock;
    topology::Founding::Options founding;  // As the cluster file says; the rest is on the disk.
    HelloSender send_hello;
    Reconciler reconciler;
    bool keeps_level = false;            // It runs the previous release, or may return to it.
    std::function<void()> on_fatal;      // The process cannot go on.
    std::function<void()> on_condemned;  // Its disk is older than what it has said.
    std::function<void()> on_removed;    // It has to stop: its node is no member any more.
    std::function<void()> on_renew;      // It is damaged, and may start empty.
  };
  using HelloDone = std::function<void(topology::HelloResponse)>;

  // Recovers what is on `disk` and starts. nullptr if it cannot: it was removed from its cluster,
  // and knows; or the world is told.
  [[nodiscard]] static std::unique_ptr<Process> Start(const Surroundings& around, Options options,
                                                      Disk& disk);

  // It is killed: who waits for an answer is reset.
  ~Process() override;

  void Call(node::Operation operation, Duration budget, CallDone done);
  [[nodiscard]] node::WatchId Watch(const node::WatchRequest& request, OnUpdate on_update);
  void OnWatchSent(node::WatchId id);
  void CloseWatch(node::WatchId id);
  void Hello(const topology::HelloRequest& request, HelloDone done);
  void HelloAnswer(const std::string& name, const topology::HelloResponse& response);
  void TellReports();  // Of the groups led here, to the reconciler.
  void SendStep(NodeId leader, const node::Step& step);
  void SetHeadroom(const node::Headroom& headroom);
  void StallDisk(Duration time);
  void EndStalls();

  // A part of any shard hangs. Returns which: a node's only loop never does, which would be a
  // pause.
  node::Stall HangAnyPart(Duration time);
  node::Stall HangPart(uint32_t shard, node::Stall part, Duration time);
  [[nodiscard]] bool IsFirstShardStuck() const { return hangs_.front().loop.lasts(); }
  void StartDraining();
  void StopAccepting();

  void SetRestartObstacle(std::string why) { restart_obstacle_ = std::move(why); }

  // Its loop takes this much longer for everything.
  void SlowDown(Duration lag) { lag_ = lag; }
  void SlowDownFirstShard(Duration lag) { first_shard_lag_ = lag; }

  // Whether every peer has sent a heartbeat that gives a shorter round trip than the distance
  // allows. That happens if a peer with a faster clock has held a timestamp through an outage.
  [[nodiscard]] bool AreAllRoundTripsUnderstated() const;

  [[nodiscard]] Life& life() { return life_; }
  // The shard that speaks for all of them; the one that holds a partition; and whether something is
  // so of each.
  [[nodiscard]] const node::Node& node() const { return *shards_.front().node; }
  [[nodiscard]] const node::Node& NodeOf(PartitionId partition) const {
    return *shards_[node::ShardOf(partition, shards())].node;
  }
  // How many batches of the log of `node` every shard has heard of.
  [[nodiscard]] uint64_t HeardLogOf(const Uuid& node) const;

  [[nodiscard]] bool AllOf(const std::function<bool(const node::Node&)>& holds) const;

  // Whether all shards know that the cluster permits `feature`.
  [[nodiscard]] bool Permits(Feature feature) const;

  // What the node shows: of all its shards together.
  [[nodiscard]] node::ClusterView View() const;
  [[nodiscard]] std::optional<node::RingView> ViewRing() const;  // nullopt before the founding.
  [[nodiscard]] uint32_t shards() const { return static_cast<uint32_t>(machines_.size()); }
  [[nodiscard]] const partition::StateMachines& MachinesOf(PartitionId partition) const {
    return machines_[node::ShardOf(partition, shards())];
  }
  [[nodiscard]] Instant Now() const { return options_.clock.At(around_.world.now()); }
  [[nodiscard]] bool has_calls() const { return !calls_.empty(); }

  [[nodiscard]] bool IsPaused() const override { return life_.is_paused(); }
  void OnLinkUp(NodeId peer) override;
  void OnLinkDown(NodeId peer) override;
  void OnRefused(NodeId peer) override;
  void OnFrame(NodeId peer, const node::Frame& frame) override;
  void OnNotSent(const std::vector<uint64_t>& forward_ids) override;

 private:
  using Event = std::function<void(node::Node&, Instant)>;

  struct Shard {
    std::unique_ptr<node::Node> node;
    std::vector<Event> mailbox;
    Duration run_at = Duration::max();
  };

  struct PendingCall {
    uint64_t bytes = 0;  // That the node holds for it.
    CallDone done;
  };

  Process(const Surroundings& around, Options options, Disk& disk);

  [[nodiscard]] Status Recover();
  void StartThreads();
  [[nodiscard]] node::Node::Options NodeOptions();
  void NoteApplied(const partition::ApplyJob& job, const partition::Applied& applied);
  void NoteInstalled(PartitionId partition);
  void NoteFlushed(std::vector<driver::Flushed> flushed);
  void MeasureDisk();

  void OnFrameForAnyone(NodeId peer, node::Frame frame);
  void DelayErrands(NodeId peer, node::Frame& frame);
  void NoteRoundTrip(NodeId peer, const node::Heartbeat& heartbeat);
  void TrustOwnClock(node::Heartbeat& heartbeat) const;
  void Abstain(node::Frame& frame) const;
  void PostFrame(NodeId peer, const node::Frame& frame);
  void Post(uint32_t shard, Event event);
  void PostToFirst(Event event) { Post(node::kFirstShard, std::move(event)); }
  void PostToAll(const Event& event);
  [[nodiscard]] uint32_t ShardFor(const node::Operation& operation) const;
  void RunAfter(uint32_t shard, Duration delay);
  void Run(uint32_t shard);
  void TakeEffects(node::Node& node, Instant now);
  [[nodiscard]] Hang& ReadersFor(node::Ticket ticket) {
    return hangs_[node::ShardOfNumber(ticket.value, shards())].readers;
  }
  void Deliver(const driver::Reports& reports);
  void Answer(node::CallId id, node::Answer answer);
  void CheckShown();
  void Fatal(const Status& status);

  void Log(const LogLine& line) override;
  void Write(driver::LogJob job) override;
  void Work(uint32_t shard, node::DiskJobs&& jobs) override {
    appliers_[shard]->Do(std::move(jobs));
  }
  void Scan(node::ScanJob job) override;
  void Scan(node::EventsJob job) override;
  void Check(node::CheckJob job) override;
  void SendToShard(uint32_t shard, node::ShardMessage message) override;
  void OnCondemned(const std::string& /*why*/) override { options_.on_condemned(); }
  void OnRemoved() override { options_.on_removed(); }
  void OnRenew() override { options_.on_renew(); }
  void OnStepAnswer(const node::StepAnswer& answer) override {
    options_.reconciler.on_answer(answer);
  }

  void SetLinks(node::LinkSet links) override { around_.links.SetTargets(options_.host, links); }
  void Send(std::vector<std::pair<NodeId, node::Frame>> frames) override;
  void SendHello(topology::FoundingEffects::Hello hello) override { options_.send_hello(hello); }
  void AnswerHello(topology::HelloId id, topology::HelloResponse response) override;
  void AnswerCalls(std::vector<node::CallAnswer> answers) override;
  void SendUpdates(std::vector<node::WatchUpdate> updates) override;

  const Surroundings& around_;
  Options options_;
  const std::string name_;
  Disk& disk_;
  std::vector<partition::StateMachines> machines_;  // By shard, like `appliers_`.
  partition::ScanSnapshots scan_snapshots_{disk_.store(), disk_.log()};
  node::Recovery recovery_;
  std::optional<topology::IncarnationTable> incarnations_;
  std::vector<Shard> shards_;
  SnapshotLimit snapshot_limit_;
  bool key_tags_ = false;  // Known as early as the runtime knows it.
  Duration lag_{};
  Duration first_shard_lag_{};
  std::set<NodeId> understated_peers_;
  Duration stalled_until_{};  // As its node may see it.
  node::Headroom headroom_ = {};
  std::string restart_obstacle_;
  Epoch shown_{};  // The last one that was.
  uint64_t last_id_ = 0;
  std::map<NodeId, uint32_t> lost_links_;
  std::map<node::CallId, PendingCall> calls_;
  std::map<node::WatchId, OnUpdate> watches_;
  std::map<topology::HelloId, HelloDone> hellos_;

  Life life_;
  std::deque<Hangs> hangs_;  // By shard.
  std::unique_ptr<LogWriter> writer_;
  std::vector<std::unique_ptr<Applier>> appliers_;
};

}  // namespace kvd::simulation
