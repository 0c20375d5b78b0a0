#include "tests/simulation/actors/trials.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <variant>

#include "common/sabotage.h"
#include "server/node/readiness.h"
#include "server/node/replicas/replicas.h"

namespace kvd::simulation {
namespace {

// Far more than an operation takes among neighbours, and less than a client would wait.
constexpr Duration kPromptly = std::chrono::milliseconds(500);

void TakeLags(const node::ClusterView& from, node::ClusterView& to) {
  for (size_t i = 0; i < from.nodes.size(); ++i) {
    if (from.nodes[i].load && to.nodes[i].load) to.nodes[i].load->lag = from.nodes[i].load->lag;
  }
}

bool VotesInSystemGroup(const Machine* machine) {
  const raft::Replica* replica = machine->FindReplica(topology::kSystemPartition);
  return replica != nullptr && replica->configuration().IsVoter(replica->self().id);
}

}  // namespace

// What takes `near` among neighbours, and some round trips more where they are far apart.
Duration Trials::Allow(Duration near) const {
  constexpr int kRoundTrips = 8;
  return near + 2 * kRoundTrips * around_.swarm.distance;
}

std::vector<Machine*> Trials::Running() const {
  std::vector<Machine*> running;
  for (const auto& machine : machines_) {
    if (machine->runs()) running.push_back(machine.get());
  }
  return running;
}

Machine* Trials::FindSystemLeader() const {
  for (Machine* machine : Running()) {
    const raft::Replica* replica = machine->FindReplica(topology::kSystemPartition);
    if (replica != nullptr && replica->IsServing()) return machine;
  }
  return nullptr;
}

bool Trials::HasGroupOf(size_t voters) const {
  const auto has = [&](PartitionId partition) {
    return std::ranges::any_of(machines_, [&](const auto& machine) {
      const raft::Replica* replica = machine->FindReplica(partition);
      return replica != nullptr && replica->IsServing() &&
             replica->configuration().voters.size() == voters;
    });
  };
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    if (has(PartitionId{p})) return true;
  }
  return has(topology::kSystemPartition);
}

bool Trials::CutPair() {
  if (!around_.swarm.pair_cuts.strikes() || Running().size() < 3) return false;
  if (HasGroupOf(2)) return false;  // Both have to hear each other.
  CutAnyPair();
  ExpectServedEverywhere(Allow(kPromptly), "a third node hears both");
  around_.network.Heal();
  return true;
}

// Until both have noticed, and what was asked before has gone another way.
void Trials::CutAnyPair() {
  constexpr Duration kNoticed = std::chrono::seconds(2);
  const std::vector<Machine*> running = Running();
  World& world = around_.world;
  const size_t a = world.random().Below(running.size());
  const size_t b = (a + 1 + world.random().Below(running.size() - 1)) % running.size();
  const bool one_way = around_.swarm.one_way_cuts && world.random().Chance(500'000);
  world.Trace("trial", fmt::format("{} is {}not heard by {}", running[a]->name(),
                                   one_way ? "" : "deaf to, and ", running[b]->name()));
  around_.network.Cut(running[a]->host(), running[b]->host());
  if (!one_way) around_.network.Cut(running[b]->host(), running[a]->host());
  world.RunFor(Allow(kNoticed));
}

bool Trials::StopWhenReady() {
  constexpr Duration kLookEvery = std::chrono::milliseconds(5);
  constexpr Duration kCutFor = std::chrono::seconds(3);
  constexpr Duration kStoppedFor = std::chrono::seconds(5);
  if (!around_.swarm.tries_readiness || HasGroupOf(1) || HasGroupOf(2)) return false;
  if (around_.swarm.steps.strikes()) return false;  // Replicas are not where the ring wants them.
  World& world = around_.world;
  if (around_.swarm.first_shard_lag > Duration::zero() || world.random().Chance(500'000)) {
    LetOneFallBehind();
  } else {
    CutAnyPair();
    world.After(kCutFor, [this] { around_.network.Heal(); });
    world.RunFor(std::chrono::milliseconds(500));  // A cut has to last before it counts.
  }

  const Duration give_up_at = world.now() + std::chrono::minutes(1);
  while (!AreAllReady() && !world.failure()) {
    if (world.now() > give_up_at) world.Fail(FailureKind::kNoProgress, "a node is never ready");
    if (around_.network.IsWhole() && !WhyNotReady().empty() &&
        AreAllReady(/*by_lag_of_first_shard=*/true)) {
      ++around_.tally[Count::kLagUnknownToFirstShard];
    }
    world.RunFor(kLookEvery);
  }
  if (const std::string why = WhyNotReady(); !why.empty()) {
    world.Fail(FailureKind::kWrong, "all nodes say that they are ready, and " + why);
  }
  if (world.failure()) return true;

  Running()[world.random().Below(Running().size())]->Crash(kStoppedFor);
  Machine& asked = *Running().front();
  for (const OpKind kind : {OpKind::kGet, OpKind::kPut}) {
    for (const std::string& key : clients_.registers()) {
      ExpectDone(asked, key, kind, Allow(3 * kPromptly), "all nodes were ready");
    }
  }
  world.RunFor(kStoppedFor);
  return true;
}

bool Trials::DamageSeveral() {
  if (!rot_.is_possible()) return false;
  if (around_.world.random().Chance(500'000)) {
    rot_.LeaveOneSoundReplica();
    return true;
  }
  for (Machine* machine : Running()) machine->process()->SetRestartObstacle("it is on trial");
  rot_.DamageOwners();
  around_.world.RunFor(around_.world.Between(Duration::zero(), std::chrono::seconds(3)));
  ExpectServedEverywhere(2 * Allow(kPromptly), "a majority of the replicas is sound");
  for (Machine* machine : Running()) machine->process()->SetRestartObstacle("");
  return true;
}

void Trials::LetOneFallBehind() {
  World& world = around_.world;
  Machine& away = *Running()[world.random().Below(Running().size())];
  away.TurnOff();
  world.RunFor(Allow(std::chrono::seconds(1)));
  for (const std::string& key : clients_.registers()) {
    clients_.Ask(*Running().front(), key, OpKind::kPut, std::chrono::seconds(2));
    clients_.Await();
  }
  world.RunFor(std::min<Duration>(4 * around_.swarm.flush_every, std::chrono::seconds(10)));
  away.TurnOn();
  away.Start();
  if (away.runs()) away.process()->SlowDownFirstShard(around_.swarm.first_shard_lag);
}

bool Trials::AreAllReady(bool by_lag_of_first_shard) const {
  const auto is_ready = [&](const Machine* machine) {
    const Process& process = *machine->process();
    node::ClusterView view = process.View();
    if (by_lag_of_first_shard) TakeLags(process.node().ViewCluster(process.Now()), view);
    if (IsBroken(Rule::kReadyWithCutLink)) view.cut_links.clear();
    return std::ranges::all_of(node::CheckReadiness(view),
                               [](const node::Check& check) { return check.wrong.empty(); });
  };
  return std::ranges::all_of(Running(), is_ready);
}

// By what the simulator sees. Empty: they are.
std::string Trials::WhyNotReady() const {
  if (!around_.network.IsWhole()) return "a link is cut";
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    Index first = 0;
    for (const Machine* machine : Running()) {
      const raft::Replica* replica = machine->FindReplica(PartitionId{p});
      if (replica != nullptr && replica->IsServing()) first = replica->first();
    }
    for (const Machine* machine : Running()) {
      const raft::Replica* replica = machine->FindReplica(PartitionId{p});
      if (replica == nullptr || replica->last() + 1 >= first) continue;
      return fmt::format("{} needs a snapshot of partition {}", machine->name(), p);
    }
  }
  return "";
}

bool Trials::LoseOwner() {
  const bool is_overloaded = around_.swarm.overload.strikes();
  const bool is_far = around_.swarm.distance > Duration::zero();
  if (!(is_overloaded || is_far) || HasGroupOf(1) || HasGroupOf(2)) return false;
  const Duration soon = Allow(std::chrono::milliseconds(800));
  constexpr Duration kLookEvery = std::chrono::milliseconds(10);
  constexpr Duration kLostFor = std::chrono::seconds(5);
  World& world = around_.world;
  if (is_far) ExpectDistanceKnown();
  if (is_overloaded) WriteUnderPressure();
  Machine& lost = *Running()[world.random().Below(Running().size())];
  world.random().Chance(500'000) ? lost.Crash(kLostFor) : lost.Pause(kLostFor);
  const Duration lost_at = world.now();
  std::set<PartitionId> without;
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) without.insert(PartitionId{p});
  // Each counts as soon as it is served: others are handed back to preferred nodes meanwhile.
  const auto all_were_served = [&] {
    std::erase_if(without, [&](PartitionId one) { return IsServedWithout(lost, one); });
    return without.empty();
  };
  while (!all_were_served() && !world.failure()) {
    if (world.now() - lost_at > soon) {
      world.Fail(FailureKind::kNoProgress,
                 fmt::format("{} after {} was lost partition {} has had no owner", ForPeople(soon),
                             lost.name(), without.begin()->value));
    }
    world.RunFor(kLookEvery);
  }
  world.RunFor(kLostFor);
  return true;
}

// Elections that do not allow for the distance are only slower, which few histories show.
void Trials::ExpectDistanceKnown() {
  const auto knows = [this](const Machine* machine) {
    const node::Replicas* replicas = machine->process()->node().replicas();
    return replicas != nullptr && replicas->longest_round_trip() >= around_.swarm.distance;
  };
  if (std::ranges::any_of(Running(), knows)) return;
  around_.world.Fail(FailureKind::kWrong, "no node knows how far away the others are");
}

// It is over when the writes are answered, but not forgotten.
void Trials::WriteUnderPressure() {
  World& world = around_.world;
  const std::vector<Machine*> running = Running();
  const auto& keys = clients_.registers();
  const Duration until = world.now() + std::chrono::seconds(3);
  overload_.Begin(std::chrono::seconds(3));
  while (world.now() < until && !world.failure()) {
    clients_.Ask(*running[world.random().Below(running.size())],
                 keys[world.random().Below(keys.size())], OpKind::kPut, std::chrono::seconds(2));
    world.RunFor(std::chrono::milliseconds(50));
  }
  clients_.Await();
  world.RunFor(std::chrono::seconds(1));
}

bool Trials::IsServedWithout(const Machine& lost, PartitionId partition) const {
  return std::ranges::any_of(machines_, [&](const auto& machine) {
    const raft::Replica* replica =
        machine.get() == &lost ? nullptr : machine->FindReplica(partition);
    return replica != nullptr && replica->IsServing();
  });
}

bool Trials::HangOnePart() {
  if (!around_.swarm.hangs.strikes() || HasGroupOf(1) || HasGroupOf(2)) return false;
  around_.world.RunFor(std::chrono::seconds(10));  // Earlier delays would excuse this one.
  std::vector<Machine*> others = Running();
  Machine* const system_leader = FindSystemLeader();
  const bool is_staged = around_.swarm.hangs_system_leader && system_leader != nullptr &&
                         system_leader->process()->shards() > 1;
  Machine& hung = is_staged ? *system_leader : *others[around_.world.random().Below(others.size())];
  std::erase(others, &hung);
  constexpr Duration kUntilResumed = std::chrono::hours(1);
  const node::Stall part =
      is_staged ? hung.process()->HangPart(node::kFirstShard, node::Stall::kShard, kUntilResumed)
                : hung.process()->HangAnyPart(kUntilResumed);
  if (&hung == system_leader && hung.process()->IsFirstShardStuck() &&
      !std::ranges::all_of(others, VotesInSystemGroup)) {
    ++around_.tally[Count::kSystemLeaderStuck];
  }
  const bool has_met_work = !UseEveryKey(*others.front());
  around_.world.RunFor(Allow(std::chrono::seconds(5)));
  // A stuck shard answers no client, and stuck reads may fill a small limits.max_inflight_bytes.
  if (part == node::Stall::kApplier) others.push_back(&hung);
  for (Machine* machine : others) ExpectServedAt(*machine, Allow(kPromptly), "a majority works");
  if (has_met_work || part == node::Stall::kShard) ExpectStallKnown(hung, part);
  hung.Resume();
  return true;
}

// Returns whether all operations were answered in time.
bool Trials::UseEveryKey(Machine& machine) {
  const Duration budget = Allow(std::chrono::seconds(2));
  bool are_all_in_time = true;
  const auto use = [&](const std::vector<std::string>& keys, OpKind kind) {
    for (const std::string& key : keys) {
      const Duration asked_at = around_.world.now();
      clients_.Ask(machine, key, kind, budget);
      clients_.Await();
      are_all_in_time = are_all_in_time && around_.world.now() - asked_at < budget * 3 / 4;
    }
  };
  use(clients_.registers(), OpKind::kGet);
  use(clients_.registers(), OpKind::kPut);
  use(clients_.counters(), OpKind::kIncrement);
  return are_all_in_time;
}

void Trials::ExpectStallKnown(Machine& stalled, node::Stall part) {
  // Shards that pause their heartbeats are heard too seldom to tell within the time of a trial.
  if (part == node::Stall::kShard && around_.swarm.pauses_heartbeats) return;
  for (Machine* machine : Running()) {
    if (machine == &stalled && part == node::Stall::kShard) continue;
    for (const node::NodeView& node : machine->process()->View().nodes) {
      if (node.card.name != stalled.name() || (node.load && node.load->disk_stalled)) continue;
      around_.world.Fail(FailureKind::kWrong,
                         fmt::format("{} does not know of {} that {}", machine->name(),
                                     stalled.name(), DescribeStall(part)));
    }
  }
}

void Trials::ExpectServedEverywhere(Duration within, std::string_view though) {
  for (Machine* machine : Running()) ExpectServedAt(*machine, within, though);
}

void Trials::ExpectServedAt(Machine& machine, Duration within, std::string_view though) {
  const auto expect = [&](const std::vector<std::string>& keys, OpKind kind) {
    for (const std::string& key : keys) ExpectDone(machine, key, kind, within, though);
  };
  expect(clients_.registers(), OpKind::kPut);
  expect(clients_.registers(), OpKind::kGet);
  expect(clients_.counters(), OpKind::kIncrement);
  ExpectJobs(machine, within, though);
}

void Trials::ExpectDone(Machine& machine, const std::string& key, OpKind kind, Duration within,
                        std::string_view though) {
  if (around_.world.failure()) return;
  const auto ask = [&](OpKind asked) {
    const size_t at = clients_.history().size();
    clients_.Ask(machine, key, asked, within);
    clients_.Await();
    return clients_.history()[at];
  };
  Op op = ask(kind);
  const auto says = [this](const char* words) {
    return clients_.last_refusal().find(words) != std::string::npos;
  };
  // Until a new owner has committed an entry, it may have no room for a write. A get waits for
  // that. The outcome of a write whose owner has halted is unknown then, and also if its request id
  // is missing or forgotten.
  const bool lacks_room = op.state == OpState::kRefused && says("not committed yet");
  if (lacks_room ||
      (op.state == OpState::kOpen && (says("lost its replica") || says("owner was lost")))) {
    ask(OpKind::kGet);
    op = ask(kind);
  }
  if (op.state == OpState::kDone) return;
  around_.world.Fail(FailureKind::kNoProgress, fmt::format("though {}, {}: {}", though,
                                                           Describe(op), clients_.last_refusal()));
}

void Trials::ExpectJobs(Machine& machine, Duration within, std::string_view though) {
  if (around_.world.failure()) return;
  // The call may end after this function: when a world that failed is taken down.
  struct Told {
    bool ended = false;
    bool jobs = false;
  };
  const auto told = std::make_shared<Told>();
  machine.process()->Call(
      node::Administer{node::ListJobs{}}, within,
      [told](const std::optional<node::Answer>& answer) {
        *told = {.ended = true,
                 .jobs = answer && std::holds_alternative<node::Jobs>(answer->result)};
      });
  while (!told->ended && around_.world.Step()) {
  }
  if (told->jobs) return;
  around_.world.Fail(
      FailureKind::kNoProgress,
      fmt::format("though {}, {} does not tell what jobs there are", though, machine.name()));
}

}  // namespace kvd::simulation
