// Which faults a seed has, and how much of each. Many are zero: combinations of few strong faults
// find more than all of them weakly at once (Groce et al., ISSTA'12).
//
// Pure values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/random.h"
#include "server/heartbeat/handback.h"
#include "server/node/core/settings.h"
#include "server/partition/sessions.h"

namespace kvd::simulation {

// How often something befalls the cluster, and for how long. `every` zero: never.
struct Plague {
  Duration every{};
  Duration at_most{};

  [[nodiscard]] bool strikes() const { return every > Duration::zero(); }
};

struct Swarm {
  uint32_t nodes = 1;   // That found the cluster.
  uint32_t spares = 0;  // That may join it.
  uint32_t replication = 1;
  uint32_t partitions = 1;
  uint32_t keys = 1;
  uint32_t clients = 1;
  uint32_t max_operations = 600;
  Duration safety_phase{};  // Under faults; then all is healed.

  // How far the machines are from one another, one way. No fault: it stays when all is healed.
  Duration distance{};

  // The network. A frame on a link is never lost alone: losing its packet delays it.
  Duration delay_min{};
  Duration delay_max{};
  uint32_t tail_ppm = 0;  // Messages that take 30 times as long.
  uint32_t loss_ppm = 0;
  uint32_t duplication_ppm = 0;
  uint32_t raft_loss_ppm = 0;  // Messages of consensus that find the queue full.
  Plague cuts = {};
  Plague pair_cuts = {};  // Between two nodes, whom all others go on hearing.
  bool one_way_cuts = false;
  Plague link_breaks = {};
  uint64_t max_queued_bytes = 4U << 20U;
  uint64_t bulk_bytes = 0;  // Other messages may pass one with more data. Zero: none passes.
  Duration link_timeout = std::chrono::seconds(13);

  // The machines.
  Plague crashes = {};
  uint32_t all_crash_ppm = 0;  // Crashes that are a power cut of all nodes.
  Plague pauses = {};
  Plague slowness = {};
  Plague overload = {};
  uint32_t clock_spread_ppm = 0;  // Rates are 1 +- this.
  Plague clock_jumps = {};        // Of a few wall clocks, and how far they are off.

  // The disks.
  Duration write_max{};
  uint32_t slow_write_ppm = 0;  // Writes that take long; the others are quick.
  uint32_t io_error_ppm = 0;
  Plague full_disks = {};
  Plague stalls = {};
  Duration flush_every{};
  Plague damage = {};   // Of blocks, and how long the scrubber takes to find it.
  Duration read_max{};  // Zero: the applier does all reads.
  bool has_slow_disks = false;
  Plague hangs = {};  // Of one applier, of the readers of one shard, or of one shard.
  uint64_t max_unapplied_bytes = node::RequestLimits().max_unapplied_bytes;

  // The nodes. A process has as many shards as it drew when it started.
  uint32_t max_shards = 1;
  bool pauses_heartbeats = false;  // As in a large cluster, however few the nodes are.
  bool scans_snapshots = false;    // Every scan reads a snapshot of a partition.
  bool watches = false;
  bool transacts = false;
  uint32_t bank_operations = 0;     // See Bankers. With any, some watches are atomic.
  bool reads_atomic_pages = false;  // The Bankers do that too. See AtomicPageReaders.
  bool reads_named_keys = false;    // They also do that, and nodes try it without locks.
  bool renews_leases = false;       // The Bankers have keys whose renewal fails no range check.
  bool reserves_ranges = false;     // Some of them take turns at their ranges.
  uint32_t log_operations = 0;      // See LogClients. With any, some watches are of event logs.
  uint32_t engine_operations = 0;   // See EngineClients.
  bool has_parts = false;
  bool stages_parts = false;     // Editors stage changes, and the Redis port also small commits.
  uint64_t draft_ms = 0;         // How long a draft lasts.
  uint32_t late_errand_ppm = 0;  // Steps of transactions that arrive late or twice, and late scans.
  bool stalls_transactions = false;  // Some of them by seconds, and owners pause when they decide.
  uint64_t recent_event_bytes = 32U << 20U;
  bool begins_old = false;  // The founders run the previous release, and are upgraded by restarts.
  heartbeat::Handback::Options handback = {};
  Duration stall_pause{};
  node::ReplicaOptions replicas = {};
  uint64_t max_chunk_bytes = 256U << 10U;

  // With kAmpleBytes here, no log is dropped for lack of room. With kAmpleBytes also in
  // `replicas.small_log_bytes`, no log that a member needs is dropped at all.
  static constexpr uint64_t kAmpleBytes = uint64_t{1} << 40U;
  uint64_t log_budget = kAmpleBytes;

  // Partitions forget a client after so many entries, as those of an old cluster do all the time.
  Index forget_after = partition::Sessions::kForgetAfter;
  [[nodiscard]] bool is_aged() const { return forget_after < partition::Sessions::kForgetAfter; }

  // True if a rule is broken. The run then has only the features that its Workload names.
  bool is_sabotaged = false;

  bool tries_readiness = false;  // See Trials::StopWhenReady().

  // These three stage the rare scenarios of regression tests. swarm.cc explains them.
  Duration first_shard_lag{};
  bool stalls_owner_of_intents = false;
  bool hangs_system_leader = false;

  // Who is where: steps of the oracle, and the time after which it wants something else.
  Plague steps = {};

  // Who is a member: how often the operator does something, and for how long a machine is off.
  // Whoever is silent for longer than `remove_after` is removed by itself; zero: nobody is.
  Plague operations = {};
  Duration remove_after = std::chrono::minutes(5);

  // How often the operator asks every node whether the next disk may be replaced, and replaces it;
  // zero: never.
  Duration disk_changes_every{};

  // How often the operator asks for another number of replicas, zero: never; and the least that he
  // asks for. Below three he loses no disk, because a change in flight may come to depend on it.
  Duration replication_changes_every{};
  uint32_t min_replication = 3;
  Duration preference_changes_every{};  // Zero: never.

  // The clients.
  Duration think_max{};
  Duration budget_max{};
  uint32_t lost_answer_ppm = 0;
  uint32_t named_ppm = 0;       // Operations with a request id.
  uint32_t persistent_ppm = 0;  // Of those: repeated until the outcome is known.
  uint32_t reused_ppm = 0;      // Of those: puts under the id of the operation before.
  uint32_t stale_ppm = 0;       // Reads of any replica.
  uint64_t max_inflight_bytes = 0;
  bool tagged_keys = false;
  uint32_t expiring_ppm = 0;  // Operations on keys that expire.
  Duration ttl_max{};         // Of those that end within the run.
};

enum class NemesisKind : uint8_t {
  kFaults,       // Everybody stays where epoch 1 put them.
  kReconfigure,  // Replicas move all the time.
  kMembers,      // Nodes come and go all the time.
};

// "members".
[[nodiscard]] std::string_view NemesisName(NemesisKind nemesis);

struct SwarmOptions {
  uint64_t seed = 0;
  NemesisKind nemesis = NemesisKind::kFaults;

  // The faults that the seed has in any case, separated by commas; see FaultNames().
  std::string_view fault = {};

  // More nodes, and a life many times as long.
  bool is_long = false;

  // The seed has no fault of the data's disk unless `fault` names it.
  bool spares_data = false;
};

// `random`: of the seed.
[[nodiscard]] Swarm DrawSwarm(Random& random, const SwarmOptions& options);

// Faults that are drawn for themselves, so that one more changes no seed that is without it:
// "pair-cuts", "overload", "distance", "disk-changes", "tags", "expiry", "wrong-clocks",
// "aged", "readiness", "damage", "slow-disks", "hangs", "replication", "preferences".
// A seed has the following only if they are named: "slow-first-shard", "stalled-owner",
// "stuck-system-leader".
[[nodiscard]] std::vector<std::string> FaultNames();

}  // namespace kvd::simulation
