#include "tests/simulation/simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/hash.h"
#include "server/resp/codec/message.h"
#include "tests/simulation/actors/bankers.h"
#include "tests/simulation/actors/clients.h"
#include "tests/simulation/actors/editors.h"
#include "tests/simulation/actors/engine_clients.h"
#include "tests/simulation/actors/fewer_replicas.h"
#include "tests/simulation/actors/nemesis.h"
#include "tests/simulation/actors/operator.h"
#include "tests/simulation/actors/overload.h"
#include "tests/simulation/actors/preferences.h"
#include "tests/simulation/actors/promoter.h"
#include "tests/simulation/actors/revoker.h"
#include "tests/simulation/actors/scanner.h"
#include "tests/simulation/actors/silent_corruption.h"
#include "tests/simulation/actors/time_travel.h"
#include "tests/simulation/actors/transactors.h"
#include "tests/simulation/actors/trials.h"
#include "tests/simulation/actors/watchers.h"
#include "tests/simulation/broken_rule.h"
#include "tests/simulation/event_logs/log_clients.h"
#include "tests/simulation/leftovers.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/redis/clients.h"
#include "tests/simulation/wholeness.h"

namespace kvd::simulation {
namespace {

constexpr Duration kMustRecoverWithin = std::chrono::seconds(60);
constexpr Duration kMembersMustRecoverWithin = std::chrono::minutes(4);
constexpr Duration kMustStayWholeFor = std::chrono::seconds(4);
constexpr Duration kFinalBudget = std::chrono::seconds(2);

std::string NameOf(uint32_t i) {
  return fmt::format("n{}", i + 1);
}

std::string PeerAddressOf(const std::string& name) {
  return name + ".test:7401";
}

Workload WorkloadOf(const RunOptions& options) {
  return options.sabotage != nullptr ? options.sabotage->workload : Workload();
}

bool HasRedis(const RunOptions& options) {
  return options.has_redis || WorkloadOf(options).redis;
}

// The rules of ranges and appends matter when many requests meet, so no fault may hold them all up
// for long.
void LetRequestsMeet(Swarm& swarm) {
  swarm.partitions = std::clamp(swarm.partitions, 2U, 4U);
  swarm.cuts = swarm.crashes = swarm.link_breaks = swarm.slowness = swarm.overload = {};
  swarm.full_disks = swarm.stalls = {};
  swarm.loss_ppm = swarm.raft_loss_ppm = swarm.io_error_ppm = 0;
  swarm.distance = {};
  swarm.delay_max = std::min<Duration>(swarm.delay_max, std::chrono::milliseconds(4));
  swarm.write_max = std::min<Duration>(swarm.write_max, std::chrono::milliseconds(20));
  swarm.max_inflight_bytes = swarm.max_queued_bytes = Swarm::kAmpleBytes;
}

// These are not drawn with the rest, which is as it was before there were any: so that seeds stay.
Swarm SwarmFor(const RunOptions& options, Random& random) {
  const Workload needs = WorkloadOf(options);
  const bool draws_all = options.sabotage == nullptr;
  Swarm swarm = DrawSwarm(random, {.seed = options.seed,
                                   .nemesis = options.nemesis,
                                   .fault = needs.fault.empty() ? options.fault : needs.fault,
                                   .is_long = options.is_long,
                                   .spares_data = !draws_all});
  swarm.is_sabotaged = !draws_all;
  if (options.seed % 4 == 0) swarm.max_shards = options.seed % 8 == 0 ? 8 : 3;
  if (options.max_shards != 0) swarm.max_shards = options.max_shards;
  swarm.scans_snapshots = (draws_all && options.seed % 11 >= 9) || needs.snapshot_scans;
  swarm.pauses_heartbeats = draws_all && options.seed % 7 == 0;
  if (draws_all && options.seed % 19 < 6) swarm.bulk_bytes = 8U << (options.seed % 19);
  swarm.watches = (draws_all && options.seed % 3 != 2) || needs.watches;
  if (swarm.watches && options.seed % 9 < 3) swarm.recent_event_bytes = 2000;
  swarm.transacts = draws_all || needs.transactions;
  swarm.has_parts = (draws_all && options.seed % 13 >= 6) || needs.parts;
  swarm.stages_parts = draws_all && options.seed % 3 == 1;
  swarm.draft_ms = 100U << (options.seed % 17 % 7);
  if (draws_all && options.has_bank) swarm.bank_operations = options.is_long ? 600 : 60;
  if (needs.ranges) swarm.bank_operations = 600;
  const bool draws_bank = draws_all && options.has_bank;
  swarm.renews_leases = (draws_bank && options.seed % 19 < 10) || needs.leases;
  swarm.reserves_ranges = draws_bank && options.seed % 23 < 10;
  if (draws_bank && options.seed % 7 < 5) swarm.log_operations = options.is_long ? 600 : 80;
  if (needs.appends) swarm.log_operations = 400;
  if (draws_bank && options.seed % 29 < 24) swarm.engine_operations = options.is_long ? 900 : 90;
  if (needs.engines) swarm.engine_operations = 600;
  if (needs.ranges || needs.appends) LetRequestsMeet(swarm);
  swarm.reads_atomic_pages = draws_all || needs.atomic_pages;
  swarm.reads_named_keys = draws_all || needs.named_keys;
  if ((draws_all && options.seed % 2 == 1) || needs.transactions || needs.parts || needs.ranges ||
      needs.appends) {
    swarm.late_errand_ppm = options.seed % 4 == 3 ? 200'000 : 500'000;
    swarm.stalls_transactions = options.seed % 8 < 4;
  }
  swarm.begins_old = options.seed % 5 == 1 && !needs.appends;
  swarm.reused_ppm = swarm.is_aged() ? 0 : 100'000;  // A forgotten id may be used again.
  if (HasRedis(options)) {
    // These actors expect only their own keys.
    swarm.watches = swarm.transacts = swarm.has_parts = false;
    swarm.bank_operations = swarm.log_operations = swarm.engine_operations = 0;
    // A put-back is tried until it succeeds, so its draft must outlast a slow write.
    if (swarm.stages_parts) swarm.draft_ms = std::max<uint64_t>(swarm.draft_ms, 1600);
    // Some outages have to last longer than a round waits for its commit.
    if (options.seed % 3 == 0) {
      swarm.safety_phase *= 2;
      swarm.cuts.at_most *= 4;
      swarm.stalls.at_most *= 4;
    }
  }
  return swarm;
}

class Simulation {
 public:
  explicit Simulation(const RunOptions& options)
      : options_(options),
        world_(options.seed, options.prints_trace, options.now_ns),
        swarm_(SwarmFor(options, world_.random())),
        network_(world_, swarm_),
        links_(world_, network_, swarm_) {
    world_.LimitSteps(options.is_long ? 50 * options.max_steps : options.max_steps);
    for (uint32_t i = 0; i < swarm_.nodes + swarm_.spares; ++i) AddMachine(i);
    std::vector<std::string> names;
    for (const auto& machine : machines_) names.push_back(machine->name());
    clocks_.ChooseWrong(names);
  }

  RunReport Run() {
    UnderFaults();
    Recover();
    // The steps below need a quiet cluster, and a port goes on writing its list of subscribers.
    if (HasRedis(options_)) {
      redis_.Finish();
      return Judge();
    }
    ReadEverything();
    engines_.Judge();
    if (transactors_.Finish()) Recover();
    if (bankers_.Finish()) Recover();
    if (logs_.Finish()) Recover();
    logs_.Judge();
    editors_.Finish();
    scanner_.Mirror();
    watchers_.Finish();
    if (WorkloadOf(options_).ranges || WorkloadOf(options_).appends) return Judge();
    UnderTrial();
    TimeTravel(around_, machines_, options_.seed, [this] { Recover(); }).Run();
    Revoker(around_, machines_, options_.seed).Run([this] { Recover(); });
    Promoter(around_, machines_, options_.seed).Run([this] { Recover(); });
    SilentCorruption(around_, machines_, rot_).Run([this] { Recover(); });
    if (FewerReplicas(around_, machines_, rot_).Run()) Recover();
    return Judge();
  }

 private:
  void AddMachine(uint32_t i) {
    const std::string name = NameOf(i);
    topology::ClusterTerms terms{.name = "sim",
                                 .partitions = swarm_.partitions,
                                 .replication = swarm_.replication,
                                 .node_names = {}};
    const bool is_spare = i >= swarm_.nodes;
    for (uint32_t each = 0; each < swarm_.nodes; ++each) terms.node_names.push_back(NameOf(each));
    if (is_spare) terms.node_names = {name};
    Machine::Options machine{
        .host = HostId{i},
        .founding = {.self = {.name = name,
                              .uuid = Uuid::Draw(world_.random()),
                              .address = name + ".test:7400",
                              .peer_address = PeerAddressOf(name),
                              .zone = {}},
                     .incarnation = {},
                     .terms = std::move(terms),
                     .peers = {},
                     .join = {},
                     .cluster_id = std::nullopt,
                     .binding = {},
                     .topology = std::nullopt,
                     .fresh_cluster_id = {}},
        .others = [this](const Machine& one) { return operator_.OthersOf(one); },
        .on_start = [this](const Machine& one) { operator_.NoteStart(one); },
        .on_renew = [this](Machine& one) { rot_.Renew(one); },
        .send_hello = [this, i](const auto& hello) { Carry(*machines_[i], hello); },
        .reconciler = {.on_report = [this](const auto& report) { oracle_.Hear(report); },
                       .on_answer = [this](const auto& answer) { oracle_.Hear(answer); }},
        .clock = {.offset = world_.Between(Duration::zero(), std::chrono::hours(1)),
                  .rate_ppm = DrawRate()},
        .is_off = is_spare,
        .is_old = swarm_.begins_old && !is_spare};
    machines_.push_back(std::make_unique<Machine>(around_, std::move(machine)));
    world_.After(world_.Between(Duration::zero(), std::chrono::seconds(1)),
                 [machine = machines_.back().get()] { machine->Start(); });
  }

  int64_t DrawRate() {
    const auto spread =
        static_cast<int64_t>(world_.random().Between(0, 2 * swarm_.clock_spread_ppm));
    return 1'000'000 - swarm_.clock_spread_ppm + spread;
  }

  // A Hello and its answer, each on its way like any message.
  void Carry(Machine& from, const topology::FoundingEffects::Hello& hello) {
    for (const auto& machine : machines_) {
      if (machine->peer_address() != hello.address) continue;
      Machine& to = *machine;
      network_.Carry(from.host(), to.host(), [=, this, &from, &to, run = from.run()] {
        if (to.process() == nullptr) return;
        to.process()->Hello(hello.request, [=, this, &from, &to](auto response) {
          network_.Carry(to.host(), from.host(), [=, &from, response = std::move(response)] {
            const bool there = from.process() != nullptr && from.run() == run;
            if (there) from.process()->HelloAnswer(hello.name, response);
          });
        });
      });
    }
  }

  void UnderFaults() {
    nemesis_.Start();
    oracle_.Start();
    operator_.Start();
    preferences_.Start();
    clients_.Start();
    HasRedis(options_) ? redis_.Start() : scanner_.Start();
    watchers_.Start();
    transactors_.Start();
    bankers_.Start();
    logs_.Start();
    editors_.Start();
    engines_.Start();
    world_.RunFor(swarm_.safety_phase);
    clients_.Stop();
    redis_.Stop();
    scanner_.Stop();
    transactors_.Stop();
    bankers_.Stop();
    logs_.Stop();
    editors_.Stop();
    engines_.Stop();
    oracle_.Stop();
    operator_.Stop();
    preferences_.Stop();
    nemesis_.Heal();
  }

  // Whole once is not enough: what was under way when the faults ended may still disturb.
  void Recover() {
    constexpr Duration kLookEvery = std::chrono::milliseconds(250);
    Duration within = swarm_.operations.strikes() || swarm_.damage.strikes()
                          ? kMembersMustRecoverWithin
                          : kMustRecoverWithin;
    if (HasRedis(options_)) within += resp::kMessagesLastFor;  // Their expiry is waited for.
    const Duration deadline = world_.now() + within;
    Duration whole_since = world_.now();
    std::string missing;
    while (!world_.failure()) {
      if (std::string found = WhatIsMissing(); !found.empty()) {
        missing = std::move(found);
        whole_since = world_.now();
      }
      if (world_.now() - whole_since >= kMustStayWholeFor) return CountUnderstatedRoundTrips();
      if (world_.now() >= deadline) {
        wholeness_.TraceAll();
        return world_.Fail(FailureKind::kNoProgress,
                           fmt::format("{} after healing: {}", ForPeople(within), missing));
      }
      world_.RunFor(kLookEvery);
    }
  }

  void CountUnderstatedRoundTrips() {
    for (const auto& machine : machines_) {
      if (machine->runs() && machine->process()->AreAllRoundTripsUnderstated()) {
        ++tally_[Count::kRoundTripsUnderstated];
      }
    }
  }

  // Until the cluster is whole; empty if it is.
  std::string WhatIsMissing() {
    if (clients_.waiting() > 0) return "a client waits for an answer: " + clients_.last_refusal();
    if (transactors_.is_waiting() || bankers_.is_waiting())
      return "a transaction waits for an answer";
    if (logs_.is_waiting()) return "a client of an event log waits for an answer";
    if (editors_.is_waiting()) return "an editor of parts waits for an answer";
    if (engines_.is_waiting()) return "a call of a client's engine has not ended";
    std::string missing = wholeness_.WhatIsMissing();
    for (const auto& machine : machines_) {
      if (missing.empty()) missing = FindLeftover(around_, *machine);
    }
    return missing;
  }

  // A write and reads of every key: all must be served.
  void ReadEverything() {
    if (world_.failure()) return;
    const size_t before = clients_.history().size();
    ReadAll();
    for (const std::string& key : clients_.registers()) WriteOnce(key, OpKind::kPut);
    for (const std::string& key : clients_.counters()) WriteOnce(key, OpKind::kIncrement);
    ReadAll();
    if (world_.failure()) return;
    for (size_t i = before; i < clients_.history().size(); ++i) {
      const Op& op = clients_.history()[i];
      if (op.state == OpState::kDone) continue;
      return world_.Fail(FailureKind::kNoProgress,
                         "after healing " + Describe(op) + ": " + clients_.last_refusal());
    }
  }

  void WriteOnce(const std::string& key, OpKind kind) {
    std::vector<Machine*> running;
    for (const auto& machine : machines_) {
      if (machine->process() != nullptr) running.push_back(machine.get());
    }
    // An entry of the node's own may fill the small limit on uncommitted bytes that a seed draws.
    clients_.Ask(*running[world_.random().Below(running.size())], key, kind, kFinalBudget,
                 /*waits_once=*/true);
    clients_.Await();
  }

  void ReadAll() {
    for (const auto& machine : machines_) {
      if (machine->process() == nullptr) continue;
      for (const auto* keys : {&clients_.registers(), &clients_.counters(), &clients_.expiring()}) {
        for (const std::string& key : *keys) {
          clients_.Ask(*machine, key, OpKind::kGet, kFinalBudget);
          clients_.Await();  // One at a time: limits of few bytes must not refuse them.
        }
      }
    }
  }

  // Behind each the cluster has to be whole again.
  void UnderTrial() {
    for (const auto trial : {&Trials::CutPair, &Trials::LoseOwner, &Trials::StopWhenReady,
                             &Trials::DamageSeveral, &Trials::HangOnePart}) {
      if (!world_.failure() && (trials_.*trial)()) Recover();
    }
  }

  RunReport Judge() {
    if (!world_.failure()) {
      const CheckResult result = CheckHistory(clients_.history());
      tally_[Count::kTooHard] = result.too_hard + engines_.too_hard();
      if (result.wrong) world_.Fail(FailureKind::kWrong, *result.wrong);
      JudgeCounters();
    }
    for (const auto& machine : machines_) {
      tally_[Count::kProcesses] += machine->run();
      TraceDisk(*machine);
    }
    for (const Op& op : clients_.history()) {
      tally_[Count::kDone] += op.state == OpState::kDone ? 1 : 0;
      tally_[Count::kOpen] += op.state == OpState::kOpen ? 1 : 0;
      tally_[Count::kRefused] += op.state == OpState::kRefused ? 1 : 0;
    }
    tally_[Count::kTransactions] = transactors_.done();
    tally_[Count::kRanges] = bankers_.done();
    tally_[Count::kStates] = watchers_.states();
    tally_[Count::kParts] = editors_.parts_read();
    tally_[Count::kEvents] = watchers_.events();
    tally_[Count::kLogEvents] = logs_.events();
    tally_[Count::kEngineCalls] = engines_.answered();
    tally_[Count::kJobs] = redis_.popped();
    tally_[Count::kMoves] = oracle_.steps();
    tally_[Count::kReplicationChanges] = ledger_.replication_changes();
    tally_[Count::kSteps] = world_.steps();
    tally_[Count::kRuns] = 1;
    return {.failure = world_.failure(), .digest = world_.digest(), .tally = tally_};
  }

  void JudgeCounters() {
    for (const std::string& key : clients_.counters()) {
      const int64_t value = truth_.NumberAt(ledger_.key_placement().PartitionOf(key), key);
      const auto wrong = JudgeCount(clients_.history(), key, value);
      if (wrong) world_.Fail(FailureKind::kWrong, *wrong);
    }
  }

  void TraceDisk(Machine& machine) {
    const auto groups = machine.disk().log().Groups();
    if (!groups.ok()) return;
    for (const storage::GroupExtent& extent : *groups) {
      std::string content;
      if (extent.first <= extent.last) {
        const auto entries =
            machine.disk().log().Read(extent.group, extent.first, extent.last, ~0ULL);
        if (!entries.ok()) return;
        for (const storage::LogEntry& entry : *entries) content += entry.payload;
      }
      const PartitionId partition = PartitionOf(extent.group);
      const auto values = machine.disk().store().Scan(partition, 1, "", 1000);
      if (!values.ok()) return;
      for (const storage::StoredKey& key : *values) content += key.key + key.value.value;
      world_.Trace(machine.name(),
                   fmt::format("group {} holds {} to {}, content {:016x}", extent.group.value,
                               extent.first, extent.last, Hash64(content)));
    }
  }

  const RunOptions options_;
  World world_;
  const Swarm swarm_;
  Network network_;
  Links links_;
  WallClocks clocks_{world_, swarm_};
  Truth truth_{world_, clocks_, swarm_.draft_ms};
  Consensus consensus_{world_, truth_};
  CatchUpRules catch_up_{world_, swarm_, consensus_};
  Ledger ledger_{world_, consensus_};
  Tally tally_;
  StalledOwners stalled_owners_{world_, swarm_, network_, tally_};
  Surroundings around_{world_,     swarm_,  network_,  links_, ledger_,        truth_,
                       consensus_, clocks_, catch_up_, tally_, stalled_owners_};
  std::vector<std::unique_ptr<Machine>> machines_;
  Clients clients_{around_, machines_};
  Scanner scanner_{around_, machines_, options_.seed};
  Watchers watchers_{around_, machines_, options_.seed};
  Transactors transactors_{around_, machines_, options_.seed};
  Bankers bankers_{around_, machines_, options_.seed};
  LogClients logs_{around_, machines_, options_.seed};
  Preferences preferences_{around_, machines_, options_.seed};
  Editors editors_{around_, machines_, options_.seed};
  EngineClients engines_{around_, machines_, options_.seed};
  RedisClients redis_{around_, machines_, options_.seed};
  Overload overload_{around_, machines_};
  BitRot rot_{around_, machines_};
  Nemesis nemesis_{around_, machines_, overload_, rot_};
  Oracle oracle_{around_, machines_};
  Operator operator_{around_, machines_};
  Wholeness wholeness_{around_, machines_};
  Trials trials_{around_, machines_, clients_, overload_, rot_};
};

}  // namespace

RunReport Run(const RunOptions& options) {
  const BrokenRule broken(options.sabotage != nullptr ? std::optional(options.sabotage->rule)
                                                      : std::nullopt);
  return Simulation(options).Run();
}

}  // namespace kvd::simulation
