#include "tests/simulation/world/swarm.h"

#include <algorithm>
#include <array>
#include <set>

#include "absl/strings/str_split.h"
#include "common/check.h"
#include "common/hash.h"

namespace kvd::simulation {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

class Draw {
 public:
  explicit Draw(Random& random) : random_(random) {}

  bool Coin() { return random_.Chance(500'000); }
  uint32_t Between(uint32_t low, uint32_t high) {
    return static_cast<uint32_t>(random_.Between(low, high));
  }
  Duration Between(Duration low, Duration high) {
    return Duration(static_cast<int64_t>(
        random_.Between(static_cast<uint64_t>(low.count()), static_cast<uint64_t>(high.count()))));
  }

  // Zero in half of the seeds.
  uint32_t Ppm(uint32_t max) { return Coin() ? Between(0, max) : 0; }
  Plague Strikes(Duration every_min, Duration every_max, Duration at_most) {
    if (Coin()) return {};
    return {Between(every_min, every_max), Between(at_most / 20, at_most)};
  }

 private:
  Random& random_;
};

void DrawNetwork(Draw& draw, Swarm& swarm) {
  swarm.delay_min = draw.Between(microseconds(20), milliseconds(2));
  swarm.delay_max = swarm.delay_min + draw.Between(Duration::zero(), milliseconds(20));
  if (draw.Ppm(1) != 0) swarm.delay_max += draw.Between(Duration::zero(), milliseconds(100));
  swarm.tail_ppm = draw.Ppm(50'000);
  swarm.loss_ppm = draw.Ppm(300'000);
  swarm.duplication_ppm = draw.Ppm(500'000);
  swarm.raft_loss_ppm = draw.Ppm(100'000);
  swarm.cuts = draw.Strikes(seconds(1), seconds(6), seconds(8));
  swarm.one_way_cuts = draw.Coin();
  swarm.link_breaks = draw.Strikes(milliseconds(100), seconds(4), milliseconds(20));
  if (draw.Ppm(3) == 1) swarm.max_queued_bytes = draw.Between(200, 2000);
  swarm.link_timeout = draw.Between(seconds(1), seconds(13));
}

void DrawMachines(Draw& draw, Swarm& swarm) {
  swarm.crashes = draw.Strikes(milliseconds(300), seconds(5), seconds(4));
  swarm.all_crash_ppm = draw.Ppm(300'000);
  swarm.pauses = draw.Strikes(milliseconds(500), seconds(5), seconds(5));
  if (draw.Coin()) swarm.slowness = draw.Strikes(seconds(1), seconds(8), milliseconds(100));
  swarm.clock_spread_ppm = draw.Ppm(100'000);
  swarm.write_max = draw.Coin() ? draw.Between(milliseconds(1), seconds(1)) : milliseconds(2);
  swarm.slow_write_ppm = draw.Ppm(500'000);
  swarm.io_error_ppm = draw.Coin() ? draw.Ppm(20'000) : 0;
  if (draw.Coin()) swarm.full_disks = draw.Strikes(seconds(1), seconds(8), seconds(3));
  if (draw.Coin()) swarm.stalls = draw.Strikes(seconds(2), seconds(8), seconds(5));
  swarm.flush_every = draw.Between(milliseconds(50), seconds(10));
}

// Three replicas are what people have; one, two and five have their own rare paths.
uint32_t DrawReplication(Draw& draw, uint32_t nodes) {
  const uint32_t dice = draw.Between(1, 100);
  const uint32_t requested = dice <= 65 ? 3 : dice <= 80 ? 5 : dice <= 90 ? 2 : 1;
  return std::min(requested, nodes);
}

void DrawClients(Draw& draw, Swarm& swarm) {
  swarm.think_max = draw.Between(milliseconds(2), milliseconds(400));
  swarm.budget_max = draw.Between(milliseconds(50), seconds(4));
  swarm.lost_answer_ppm = draw.Ppm(100'000);
  swarm.named_ppm = draw.Between(0, 1'000'000);
  swarm.persistent_ppm = draw.Coin() ? 1'000'000 : draw.Between(0, 1'000'000);
  swarm.stale_ppm = draw.Ppm(200'000);
  swarm.max_inflight_bytes = draw.Ppm(3) == 1 ? draw.Between(2500, 6000) : 64U << 20U;
}

// Nodes to move to, and few groups: each then changes often.
void DrawSteps(Draw& draw, Swarm& swarm) {
  swarm.nodes = std::max(swarm.nodes, draw.Between(3, 5));
  swarm.partitions = std::min(swarm.partitions, 4U);
  swarm.steps = {draw.Between(milliseconds(30), milliseconds(500)),
                 draw.Between(milliseconds(500), seconds(8))};
}

// Nodes that come and go, hence a long time. What befalls machines comes more seldom, by a factor
// of the seed's own: moving data has to succeed now and then.
void DrawMembers(Draw& draw, Swarm& swarm) {
  swarm.nodes = draw.Between(1, 5);
  swarm.spares = draw.Between(1, 3);
  swarm.replication = DrawReplication(draw, swarm.nodes + swarm.spares);
  swarm.partitions = std::min(swarm.partitions, 4U);
  swarm.safety_phase = draw.Between(seconds(60), seconds(200));
  swarm.operations = {draw.Between(seconds(1), seconds(8)), draw.Between(seconds(20), seconds(80))};
  swarm.remove_after = draw.Coin() ? draw.Between(seconds(30), seconds(40)) : minutes(5);
  swarm.think_max = 20 * swarm.think_max;
  const auto calm = draw.Between(1, 30);
  for (Plague* plague : {&swarm.cuts, &swarm.link_breaks, &swarm.crashes, &swarm.pauses,
                         &swarm.slowness, &swarm.full_disks, &swarm.stalls}) {
    plague->every *= calm;
  }
}

void DrawPairCuts(Draw& draw, Swarm& swarm) {
  swarm.pair_cuts = {draw.Between(seconds(1), seconds(20)), draw.Between(seconds(1), seconds(8))};
}

void DrawOverload(Draw& draw, Swarm& swarm) {
  swarm.overload = {draw.Between(seconds(2), seconds(30)), draw.Between(seconds(1), seconds(6))};
}

// Round trips of 50 to 300 ms.
void DrawDistance(Draw& draw, Swarm& swarm) {
  swarm.distance = draw.Between(milliseconds(25), milliseconds(150));
}

void DrawDiskChanges(Draw& draw, Swarm& swarm) {
  swarm.disk_changes_every = draw.Between(milliseconds(50), seconds(2));
}

// A disk is replaced as soon as all nodes are ready, which they also are while replicas are
// dropped.
void DrawReplicationChanges(Draw& draw, Swarm& swarm) {
  if (!swarm.operations.strikes() || swarm.disk_changes_every > Duration::zero()) return;
  swarm.replication_changes_every = draw.Between(seconds(1), seconds(10));
  if (swarm.replication < 3 || swarm.nodes < 4 || draw.Coin()) swarm.min_replication = 1;
}

void DrawPreferences(Draw& draw, Swarm& swarm) {
  swarm.preference_changes_every = draw.Between(milliseconds(300), swarm.safety_phase / 4);
}

void DrawTags(Draw& /*draw*/, Swarm& swarm) {
  swarm.tagged_keys = true;
}

// Keys may end early by the drift of the clocks, so a large drift would hide every mistake.
void DrawExpiry(Draw& draw, Swarm& swarm) {
  swarm.expiring_ppm = draw.Between(200'000, 800'000);
  swarm.ttl_max = draw.Between(milliseconds(50), seconds(5));
  swarm.clock_spread_ppm /= 50;
}

void DrawWrongClocks(Draw& draw, Swarm& swarm) {
  if (swarm.expiring_ppm == 0) DrawExpiry(draw, swarm);
  const Duration off = draw.Between(1, 4) == 1 ? seconds(10) : std::chrono::days(10);
  swarm.clock_jumps = {draw.Between(milliseconds(500), seconds(10)), off};
}

void DrawAged(Draw& draw, Swarm& swarm) {
  swarm.forget_after = draw.Between(2, 40);
}

void DrawReadiness(Draw& /*draw*/, Swarm& swarm) {
  swarm.tries_readiness = true;
}

// Only three replicas that stay where the ring wants them are repaired without a person.
void DrawDamage(Draw& draw, Swarm& swarm) {
  if (swarm.replication < 3 || swarm.steps.strikes()) return;
  swarm.damage = {draw.Between(milliseconds(200), seconds(4)),
                  draw.Between(seconds(1), seconds(20))};
  swarm.flush_every = std::min<Duration>(swarm.flush_every, seconds(2));
  if (!swarm.operations.strikes()) return;
  swarm.damage.every *= 5;  // The run is longer, and jobs need their turn between the repairs.
  swarm.nodes = std::max(swarm.nodes, 4U);
  swarm.min_replication = 3;
  swarm.disk_changes_every = {};
}

void DrawSlowDisks(Draw& draw, Swarm& swarm) {
  swarm.has_slow_disks = true;
  swarm.read_max = draw.Between(milliseconds(2), milliseconds(draw.Coin() ? 40 : 600));
  if (draw.Between(1, 4) != 1) return;
  swarm.slow_write_ppm = 1'000'000;
  swarm.write_max = draw.Between(milliseconds(20), milliseconds(500));
}

void DrawHangs(Draw& draw, Swarm& swarm) {
  swarm.hangs = {draw.Between(seconds(2), swarm.safety_phase / 2),
                 draw.Between(seconds(4), seconds(swarm.operations.strikes() ? 60 : 15))};
  if (draw.Coin()) swarm.max_unapplied_bytes = draw.Between(1000, 20'000);
}

// A node misses what the logs forget. When it returns, its first shard handles each heartbeat later
// than its other shards do.
void StageSlowFirstShard(Draw& draw, Swarm& swarm) {
  swarm.tries_readiness = true;
  swarm.first_shard_lag = draw.Between(milliseconds(10), milliseconds(40));
  swarm.log_budget = swarm.replicas.small_log_bytes = 0;
  swarm.flush_every = std::min<Duration>(swarm.flush_every, milliseconds(200));
}

// The applier of an owner with open intents hangs. The run lasts until it is the owner again.
void StageStalledOwner(Draw& /*draw*/, Swarm& swarm) {
  swarm.stalls_owner_of_intents = true;
  swarm.stall_pause = swarm.handback.first = seconds(1);
  swarm.safety_phase = std::max<Duration>(swarm.safety_phase, seconds(20));
}

// The first shard of the system group's leader hangs, in a cluster with more nodes than voters.
void StageStuckSystemLeader(Draw& draw, Swarm& swarm) {
  if (!swarm.hangs.strikes()) DrawHangs(draw, swarm);
  swarm.hangs_system_leader = true;
  swarm.nodes = std::max(swarm.nodes, 6U);
  swarm.replication = 3;
}

// Each is drawn from chance of its own, and then with a likelihood of one in four. A new one is a
// line here, a function above, fields of the swarm, and whoever strikes: nemesis.cc, if it strikes
// now and then.
struct Fault {
  std::string_view name;
  void (*draw)(Draw& draw, Swarm& swarm);
  bool is_left_out_of_sabotage = false;

  // True if no seed draws it. A regression test names it, to make its scenario likely.
  bool is_staged = false;
};
constexpr std::array kFaults = {
    Fault{"pair-cuts", DrawPairCuts},
    Fault{"overload", DrawOverload},
    Fault{"distance", DrawDistance},
    Fault{"disk-changes", DrawDiskChanges},
    Fault{"replication", DrawReplicationChanges},
    Fault{"tags", DrawTags},
    Fault{"expiry", DrawExpiry},
    Fault{"wrong-clocks", DrawWrongClocks},
    Fault{"aged", DrawAged},
    Fault{"readiness", DrawReadiness},
    Fault{"damage", DrawDamage, true},
    Fault{"slow-disks", DrawSlowDisks, true},
    Fault{"hangs", DrawHangs, true},
    Fault{"preferences", DrawPreferences, true},
    Fault{.name = "slow-first-shard", .draw = StageSlowFirstShard, .is_staged = true},
    Fault{.name = "stalled-owner", .draw = StageStalledOwner, .is_staged = true},
    Fault{.name = "stuck-system-leader", .draw = StageStuckSystemLeader, .is_staged = true},
};

void DrawFaults(const SwarmOptions& options, Swarm& swarm) {
  const std::set<std::string> named = absl::StrSplit(std::string(options.fault), ',');
  for (const Fault& fault : kFaults) {
    Random random(options.seed ^ Hash64(fault.name));
    Draw draw(random);
    const bool is_drawn = draw.Between(1, 4) == 1 && !fault.is_staged &&
                          !(fault.is_left_out_of_sabotage && options.spares_data);
    if (is_drawn || named.contains(std::string(fault.name))) fault.draw(draw, swarm);
  }
}

void DrawCatchUp(const SwarmOptions& options, Swarm& swarm) {
  Random random(options.seed ^ Hash64("catch-up"));
  Draw draw(random);
  if (options.seed % 3 == 0) swarm.log_budget = draw.Coin() ? 0 : draw.Between(1, 5000);
  swarm.replicas.small_log_bytes = draw.Between(1, 4) == 1 ? Swarm::kAmpleBytes : 0;
  if (draw.Coin()) {
    swarm.replicas.catch_up_window_bytes = draw.Between(4, 40) * swarm.replicas.max_append_bytes;
  }
}

void Prolong(const SwarmOptions& options, Swarm& swarm) {
  Random random(options.seed ^ Hash64("long"));
  Draw draw(random);
  swarm.nodes = draw.Between(5, 9);
  swarm.replication = DrawReplication(draw, swarm.nodes);
  swarm.keys *= 5;
  swarm.max_operations *= 10;
  swarm.safety_phase *= 10;
}

}  // namespace

std::vector<std::string> FaultNames() {
  std::vector<std::string> names;
  for (const Fault& fault : kFaults) names.emplace_back(fault.name);
  return names;
}

Swarm DrawSwarm(Random& random, const SwarmOptions& options) {
  Draw draw(random);
  Swarm swarm{.nodes = draw.Between(1, 10) == 1 ? draw.Between(1, 2) : draw.Between(3, 7),
              .partitions = 1U << draw.Between(0, 4),
              .keys = draw.Between(1, 6),
              .clients = draw.Between(1, 6),
              .safety_phase = draw.Between(seconds(5), seconds(20))};
  swarm.replication = DrawReplication(draw, swarm.nodes);
  DrawNetwork(draw, swarm);
  DrawMachines(draw, swarm);
  swarm.handback.first = draw.Between(milliseconds(200), seconds(10));
  swarm.handback.longest = swarm.handback.first + draw.Between(seconds(1), seconds(10));
  swarm.stall_pause = draw.Between(seconds(1), seconds(10));
  // Small limits make rare paths common.
  if (draw.Coin()) swarm.replicas.max_append_bytes = draw.Between(1, 1000);
  if (draw.Coin()) swarm.replicas.max_inflight_bytes = draw.Between(1, 2000);
  if (draw.Ppm(3) == 1) swarm.replicas.max_uncommitted_bytes = draw.Between(1, 1000);
  if (draw.Coin()) swarm.replicas.cache_bytes = draw.Between(0, 1000);
  swarm.replicas.flushes_kept = 1;
  DrawCatchUp(options, swarm);
  if (draw.Coin()) swarm.max_chunk_bytes = draw.Between(1, 500);
  DrawClients(draw, swarm);
  if (options.nemesis == NemesisKind::kReconfigure) DrawSteps(draw, swarm);
  if (options.nemesis == NemesisKind::kMembers) DrawMembers(draw, swarm);
  if (options.is_long) Prolong(options, swarm);
  if (!options.spares_data) swarm.read_max = milliseconds(1);
  DrawFaults(options, swarm);
  return swarm;
}

std::string_view NemesisName(NemesisKind nemesis) {
  switch (nemesis) {
    case NemesisKind::kFaults:
      return "faults";
    case NemesisKind::kReconfigure:
      return "reconfigure";
    case NemesisKind::kMembers:
      return "members";
  }
  KVD_UNREACHABLE("every nemesis has a name");
}

}  // namespace kvd::simulation
